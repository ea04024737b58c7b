//! What this node tells the active controller about itself: registrations, heartbeats, directories of replicas.
//!
//! A request counts only when the controller, also that of this node, has responded after the commit.

use klamm_base::{ErrorCode, Now, TopicIdPartition};
use klamm_node_host::peers::{Channel, PeerResponse, REQUEST_TIMEOUT_MS, Recipient};
use klamm_wire::{
    AssignReplicasToDirsRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    ControllerRegistrationRequest,
};

use super::Node;
use crate::lifecycle::hand_over::Replica;
use crate::lifecycle::registration::{LifecycleRequest, Phase, requests};

impl Node {
    /// Delivers the responses to requests that did not leave this node. Two atomic reads when there are none.
    pub(super) fn deliver_own_responses(&self, now: Now) {
        while self.broker.common.controller_channel.next_due() <= now.mono {
            for (recipient, response) in self.broker.common.controller_channel.take_responses(now.mono) {
                self.deliver(recipient, response, now);
            }
        }
    }

    pub(super) fn deliver_to_lifecycle(&self, response: PeerResponse, now: Now) {
        let mut lifecycle = self.lifecycle.lock();
        let request = lifecycle.in_flight();
        match request {
            Some(LifecycleRequest::Registration { .. }) => {
                match self
                    .broker
                    .common
                    .host
                    .events
                    .read::<BrokerRegistrationRequest>(response, |it| it.error_code)
                {
                    Ok(response) => lifecycle.apply_registration(&response, now.mono),
                    Err(_) => lifecycle.request_failed(now.mono),
                }
            }
            Some(LifecycleRequest::Heartbeat { .. }) => {
                match self
                    .broker
                    .common
                    .host
                    .events
                    .read::<BrokerHeartbeatRequest>(response, |it| it.error_code)
                {
                    Ok(response) => {
                        lifecycle.apply_heartbeat(&response, now.mono);
                        let balancer = &self.broker.replicas.balancer;
                        let common = &self.broker.common;
                        if lifecycle.phase() == Phase::Running
                            && balancer.responded(response.klamm_balance, &common.settings())
                        {
                            lifecycle.heartbeat_at_once(now.mono);
                        }
                    }
                    Err(_) => lifecycle.request_failed(now.mono),
                }
            }
            None => {}
        }
        drop(lifecycle);
        self.phase_changed();
        if matches!(request, Some(LifecycleRequest::Registration { .. })) {
            // The image may have arrived before the response.
            self.report_image();
        }
    }

    /// Sends the registration or heartbeat that is due.
    pub(super) fn lifecycle_turn(&self, now: Now) {
        let mut lifecycle = self.lifecycle.lock();
        let Some(request) = lifecycle.next_request(now.mono) else { return };
        let broker = &self.broker;
        let incarnation = lifecycle.incarnation;
        let settings = &self.broker.common.static_settings;
        let interval_ms = settings.lifecycle.heartbeat_interval_ms.unsigned_abs();
        let channel = &broker.common.controller_channel;
        let recipient = Recipient::Lifecycle;
        match request {
            LifecycleRequest::Registration { previous_epoch } => {
                let mut request =
                    requests::broker_registration(broker, settings, &incarnation, previous_epoch);
                if let Some(starting) = &*self.starting.lock() {
                    request.klamm_durable_topics.clone_from(&starting.durable_topics);
                }
                broker.metadata.controller.end_previous_session(&request);
                // A request to this node's controller cannot get lost, but the commit may have to wait for a slow disk.
                let timeout_ms =
                    if broker.metadata.controller.is_active() { REQUEST_TIMEOUT_MS } else { interval_ms };
                channel.send(Channel::Lifecycle, timeout_ms, request, recipient, now);
            }
            LifecycleRequest::Heartbeat { broker_epoch, requested } => {
                let request =
                    requests::heartbeat(broker, &incarnation, broker_epoch, lifecycle.phase(), requested);
                channel.send(Channel::Lifecycle, interval_ms, request, recipient, now);
            }
        }
    }

    /// Registers the broker again after an upgrade of metadata.version that adds the directories of brokers (Kafka:
    /// `BrokerRegistrationTracker`).
    pub(super) fn refresh_registration(&self, now: Now) {
        let image = self.broker.common.image.get();
        let mut lifecycle = self.lifecycle.lock();
        let incarnation = lifecycle.incarnation;
        let own = image.cluster.broker(incarnation.node_id);
        let own = own.filter(|registered| registered.incarnation_id == incarnation.id);
        if image.record_options().metadata_version.is_directory_assignment_supported()
            && own.is_some_and(|registered| registered.directories.is_empty())
        {
            lifecycle.register_again(now.mono);
        }
    }

    /// Looks for the registration of this node's controller in a new image.
    pub(super) fn follow_controller_registration(&self) {
        if !self.broker.common.static_settings.identity.is_controller {
            return;
        }
        let image = self.broker.common.image.get();
        let incarnation = self.lifecycle.lock().incarnation;
        let own = image.cluster.controller(incarnation.node_id);
        let is_registered = own.is_some_and(|registered| registered.incarnation_id == incarnation.id);
        let metadata_version = image.record_options().metadata_version;
        let is_missing = metadata_version.is_controller_registration_supported() && !is_registered;
        self.controller_registration.follow_image(is_missing);
    }

    /// Registers the controller of this node if that is due. One atomic read when it is not.
    pub(super) fn controller_registration_turn(&self, now: Now) {
        let registration = &self.controller_registration;
        let channel = &self.broker.common.controller_channel;
        if registration.next_due() > now.mono {
            return;
        }
        if !channel.is_known() {
            return registration.postpone(now.mono);
        }
        registration.begin();
        let incarnation = self.lifecycle.lock().incarnation;
        let request = requests::controller_registration(&self.broker.common.static_settings, &incarnation);
        let recipient = Recipient::ControllerRegistration;
        channel.send(Channel::Lifecycle, REQUEST_TIMEOUT_MS, request, recipient, now);
    }

    pub(super) fn deliver_controller_registration(&self, response: PeerResponse, now: Now) {
        let response = self
            .broker
            .common
            .host
            .events
            .read::<ControllerRegistrationRequest>(response, |it| it.error_code);
        let is_confirmed = response.is_ok_and(|response| response.error_code == ErrorCode::None.code());
        self.controller_registration.answered(is_confirmed, now.mono);
    }

    /// Sends the directories of replicas that the controller does not know. One atomic read when there are none.
    pub(super) fn assignments_turn(&self, now: Now) {
        if self.assignments.next_due() > now.mono {
            return;
        }
        let broker = &self.broker;
        if !broker.common.controller_channel.is_known() {
            return self.assignments.postpone(now.mono);
        }
        let image = broker.common.image.get();
        // The replica may have been deleted or moved since it was reported, and an earlier request may have been
        // committed although its response was lost.
        let is_current = |id: TopicIdPartition, directory| {
            let registration = image.topics.partition(id.topic_id, id.partition);
            let partition = broker.replicas.partitions.by_id(id.topic_id, id.partition);
            partition.zip(registration).is_some_and(|(partition, registration)| {
                Replica { node_id: broker.common.node_id, partition: &partition, registration }
                    .is_current(directory)
            })
        };
        let request =
            self.assignments.next_request(broker.common.node_id, broker.common.epoch(), is_current, now.mono);
        if let Some(request) = request {
            let recipient = Recipient::Assignments;
            let channel = Channel::Lifecycle;
            let timeout_ms = REQUEST_TIMEOUT_MS;
            broker.common.controller_channel.send(channel, timeout_ms, request, recipient, now);
        }
    }

    pub(super) fn deliver_assignments(&self, response: PeerResponse, now: Now) {
        self.assignments.answered(
            self.broker
                .common
                .host
                .events
                .read::<AssignReplicasToDirsRequest>(response, |it| it.error_code)
                .ok()
                .as_ref(),
            now.mono,
        );
        self.assignments_turn(now);
    }
}
