//! Requests to the active controller, one method each.

use klamm_base::rng::Rng;
use klamm_base::{ErrorCode, Mono};
use klamm_wire::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, AlterClientQuotasRequest,
    AlterClientQuotasResponse, AlterPartitionRequest, AlterPartitionResponse,
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse, BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest,
    BrokerRegistrationResponse, ControllerRegistrationRequest, ControllerRegistrationResponse,
    CreateAclsRequest, CreateAclsResponse, CreatePartitionsRequest, CreatePartitionsResponse,
    CreateTopicsRequest, CreateTopicsResponse, DeleteAclsRequest, DeleteAclsResponse, DeleteTopicsRequest,
    DeleteTopicsResponse, UnregisterBrokerRequest, UnregisterBrokerResponse, UnregisterControllerRequest,
    UnregisterControllerResponse, UpdateFeaturesRequest,
};

use super::decision::{ApiError, Decision};
use super::features::{Features, FeaturesUpdated};
use super::heartbeat::{self, Heartbeat};
use super::rights::TopicRights;
use super::security::{acls, client_quotas, scram};
use super::{
    Controller, alter_partition, broker_registration, controller_registration, create_partitions,
    create_topics, delete_topics, directory_assignment, features, fencing, producer_ids, view_of,
};

impl Controller {
    /// CreateTopics. `Err` is the response for all topics of the request.
    pub fn create_topics(
        &self,
        rights: &TopicRights<'_>,
        request: &CreateTopicsRequest,
        rng: &mut dyn Rng,
    ) -> Result<Decision<CreateTopicsResponse>, ApiError> {
        create_topics::decide(&self.view(), rights, request, rng)
    }

    /// DeleteTopics in `version`. `Err` is the response for all topics of the request.
    pub fn delete_topics(
        &self,
        rights: &TopicRights<'_>,
        request: &DeleteTopicsRequest,
        version: i16,
        rng: &mut dyn Rng,
    ) -> Result<Decision<DeleteTopicsResponse>, ApiError> {
        delete_topics::decide(&self.view(), &self.committed.topics, rights, request, version, rng)
    }

    /// ControllerRegistration.
    pub fn register_controller(
        &self,
        request: &ControllerRegistrationRequest,
    ) -> Result<Decision<ControllerRegistrationResponse>, ApiError> {
        controller_registration::decide(&self.view(), request)
    }

    /// BrokerRegistration.
    pub fn register_broker(
        &mut self,
        request: &BrokerRegistrationRequest,
        now: Mono,
    ) -> Result<Decision<BrokerRegistrationResponse>, ApiError> {
        let view = self.view();
        let existing = view.image.cluster.broker(request.broker_id);
        let registration = broker_registration::Registration {
            cluster_id: &self.options.cluster_id,
            new_epoch: self.next_offset(),
            has_valid_session: existing.is_some_and(|broker| self.heartbeats.has_valid_session(broker, now)),
            kraft_version: self.kraft_version,
        };
        let decision = broker_registration::decide(&view, &registration, request)?;
        let is_new = existing.is_none_or(|broker| broker.incarnation_id != request.incarnation_id);
        // The registration is the last record.
        let offset = self.next_offset() + decision.records.len() as i64 - 1;
        self.registration_offsets.insert(request.broker_id, offset);
        if is_new {
            self.heartbeats.end(request.broker_id);
        }
        Ok(decision)
    }

    /// BrokerHeartbeat.
    pub fn heartbeat(
        &mut self,
        request: &BrokerHeartbeatRequest,
        now: Mono,
    ) -> Result<Decision<BrokerHeartbeatResponse>, ApiError> {
        heartbeat::check_broker_epoch(&self.view(), request.broker_id, request.broker_epoch)?;
        let heartbeat = Heartbeat {
            now,
            is_first: self.log_reports.note(request, now),
            registration_offset: self
                .registration_offsets
                .get(&request.broker_id)
                .copied()
                .unwrap_or(i64::MAX),
            next_offset: self.next_offset(),
        };
        let view = view_of(&self.latest, &self.settings, &self.log_reports);
        let mut decision = heartbeat::decide(&view, &mut self.heartbeats, &heartbeat, request)?;
        decision.response.klamm_balance = self.balancing.heartbeat(&self.latest, request, now);
        Ok(decision)
    }

    /// AllocateProducerIds.
    pub fn allocate_producer_ids(
        &self,
        request: &AllocateProducerIdsRequest,
    ) -> Result<Decision<AllocateProducerIdsResponse>, ApiError> {
        producer_ids::decide(&self.view(), request)
    }

    /// AlterPartition.
    pub fn alter_partition(
        &self,
        request: &AlterPartitionRequest,
    ) -> Result<Decision<AlterPartitionResponse>, ApiError> {
        alter_partition::decide(&self.view(), request)
    }

    /// AlterClientQuotas. `Err` is the response for all entities of the request.
    pub fn alter_client_quotas(
        &self,
        request: &AlterClientQuotasRequest,
    ) -> Result<Decision<AlterClientQuotasResponse>, ApiError> {
        client_quotas::decide(&self.view(), request)
    }

    /// AlterUserScramCredentials. `Err` is the response for all users of the request.
    pub fn alter_user_scram_credentials(
        &self,
        request: &AlterUserScramCredentialsRequest,
    ) -> Result<Decision<AlterUserScramCredentialsResponse>, ApiError> {
        scram::decide(&self.view(), request)
    }

    /// CreateAcls. `Err` is the response for all ACLs of the request.
    pub fn create_acls(
        &self,
        request: &CreateAclsRequest,
        rng: &mut dyn Rng,
    ) -> Result<Decision<CreateAclsResponse>, ApiError> {
        acls::create(&self.view(), request, rng)
    }

    /// DeleteAcls. `Err` is the response for all filters of the request.
    pub fn delete_acls(&self, request: &DeleteAclsRequest) -> Result<Decision<DeleteAclsResponse>, ApiError> {
        acls::delete(&self.view(), request)
    }

    /// CreatePartitions. `Err` is the response for all topics of the request.
    pub fn create_partitions(
        &self,
        rights: &TopicRights<'_>,
        request: &CreatePartitionsRequest,
        rng: &mut dyn Rng,
    ) -> Result<Decision<CreatePartitionsResponse>, ApiError> {
        create_partitions::decide(&self.view(), rights, request, rng)
    }

    /// AssignReplicasToDirs.
    pub fn assign_replicas_to_dirs(
        &self,
        request: &AssignReplicasToDirsRequest,
    ) -> Result<Decision<AssignReplicasToDirsResponse>, ApiError> {
        directory_assignment::decide(&self.view(), request)
    }

    /// UnregisterBroker. A running broker is removed too, and its heartbeats are refused from then on.
    pub fn unregister_broker(
        &mut self,
        request: &UnregisterBrokerRequest,
    ) -> Result<Decision<UnregisterBrokerResponse>, ApiError> {
        let view = view_of(&self.latest, &self.settings, &self.log_reports);
        let id = request.broker_id;
        let broker = view.image.cluster.broker(id).ok_or_else(|| {
            let message = format!("Broker ID {id} is not currently registered");
            ApiError::new(ErrorCode::BrokerIdNotRegistered, message)
        })?;
        self.heartbeats.end(id);
        Ok(Decision::sequence(fencing::unregister(&view, broker), UnregisterBrokerResponse::default()))
    }

    /// UnregisterController.
    pub fn unregister_controller(
        &self,
        request: &UnregisterControllerRequest,
    ) -> Result<Decision<UnregisterControllerResponse>, ApiError> {
        let own = self.options.settings.identity.node_id;
        controller_registration::unregister(&self.view(), own, request)
    }

    /// UpdateFeatures. The owner lets the quorum write a new kraft.version before it appends the records, and calls
    /// [`Controller::set_kraft_version`].
    pub fn update_features(
        &self,
        request: &UpdateFeaturesRequest,
    ) -> Result<Decision<FeaturesUpdated>, ApiError> {
        let options = &self.options;
        let features = Features {
            node_id: options.settings.identity.node_id,
            static_voters: options.settings.quorum.voters.iter().map(|voter| voter.id).collect(),
            kraft_version: self.kraft_version,
            min_insync_replicas: options.settings.topic_defaults.min_insync_replicas,
        };
        features::decide(&self.view(), &features, request)
    }
}
