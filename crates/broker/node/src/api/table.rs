//! The table of APIs that this node serves.

use std::ops::Deref;
use std::sync::Arc;

use klamm_node_admin::{cluster, config, partition, security, telemetry};
use klamm_node_coordinators::api::{group, share, streams, transaction};
use klamm_node_data::api as data;
use klamm_node_host::api::{BoxedOutcome, Call, Describe, Handler, Row};
use klamm_node_host::request::ListenerRole;
use klamm_node_queues::api as queues;
use klamm_node_quorum::api as controller;
use klamm_wire::ApiKey;

use super::changes::{groups, nodes, reassignments, rights, settings, topics};
use super::{connection, envelope, extensions};
use crate::broker::{Broker, Part};
use Audited::{Change, Denials, Logins, Records};

/// The row of any API.
pub type AnyApi = Row<dyn AnyHandler>;

/// A [`Handler`] for any part of the [`Broker`].
pub trait AnyHandler: Sync {
    fn begin<'a>(&self, broker: &'a Arc<Broker>, call: Call<'a>) -> BoxedOutcome<'a>;
}

impl<S: Part> AnyHandler for Handler<S> {
    fn begin<'a>(&self, broker: &'a Arc<Broker>, call: Call<'a>) -> BoxedOutcome<'a> {
        (self.0)(S::of(broker), call)
    }
}

/// What the audit log records of an API. Its denials are always recorded.
#[derive(Clone, Copy)]
pub enum Audited {
    /// Nothing else. The API only asks, or it is the routine of a client or a node.
    Denials,
    /// The result of the login that it is a step of.
    Logins,
    /// The use of the topics in `klamm.audit.topics`. The handler reports it for each partition.
    Records,
    /// Each request for a change, with its results.
    Change(&'static dyn Describe),
}

/// A row of the table.
pub struct Served {
    api: &'static AnyApi,
    pub audited: Audited,
}

const fn served(api: &'static AnyApi, audited: Audited) -> Served {
    Served { api, audited }
}

impl Deref for Served {
    type Target = AnyApi;

    #[inline]
    fn deref(&self) -> &AnyApi {
        self.api
    }
}

/// All rows, by key. An API without a row is neither served nor advertised. An API that the controller's listener serves
/// in another way than the broker's has two rows.
pub static TABLE: &[Served] = &[
    served(&data::produce::API, Records),
    served(&data::fetch::API, Records),
    served(&controller::fetch_metadata::API, Denials),
    served(&data::list_offsets::API, Denials),
    served(&cluster::metadata::API, Denials),
    served(&group::offset_commit::API, Change(&groups::COMMIT_OFFSETS)),
    served(&group::offset_fetch::API, Denials),
    served(&group::find_coordinator::API, Denials),
    served(&group::join_group::API, Denials),
    served(&group::heartbeat::API, Denials),
    served(&group::leave_group::API, Change(&groups::REMOVE_MEMBERS)),
    served(&group::sync_group::API, Denials),
    served(&group::describe_groups::API, Denials),
    served(&group::list_groups::API, Denials),
    served(&connection::sasl_handshake::API, Logins),
    served(&connection::api_versions::API, Denials),
    served(&controller::create_topics::API, Change(&controller::create_topics::AUDIT)),
    served(&controller::delete_topics::API, Change(&topics::DELETE)),
    served(&partition::delete_records::API, Change(&topics::DELETE_RECORDS)),
    served(&transaction::init_producer_id::API, Denials),
    served(&data::offset_for_leader_epoch::API, Denials),
    served(&transaction::add_partitions_to_txn::API, Denials),
    served(&transaction::add_offsets_to_txn::API, Denials),
    served(&transaction::end_txn::API, Denials),
    served(&transaction::write_txn_markers::API, Change(&topics::WRITE_MARKERS)),
    served(&group::txn_offset_commit::API, Change(&groups::COMMIT_IN_TRANSACTION)),
    served(&security::describe_acls::API, Denials),
    served(&security::create_acls::API, Change(&rights::CREATE_ACLS)),
    served(&security::delete_acls::API, Change(&rights::DELETE_ACLS)),
    served(&config::describe_configs::API, Denials),
    served(&config::alter_configs::API, Change(&settings::REPLACE)),
    served(&extensions::ALTER_REPLICA_LOG_DIRS, Change(&topics::ALTER_LOG_DIRS)),
    served(&extensions::DESCRIBE_LOG_DIRS, Denials),
    served(&connection::sasl_authenticate::API, Logins),
    served(&controller::create_partitions::API, Change(&topics::CREATE_PARTITIONS)),
    served(&security::create_delegation_token::API, Change(&rights::CREATE_TOKEN)),
    served(&security::renew_delegation_token::API, Change(&rights::RENEW_TOKEN)),
    served(&security::expire_delegation_token::API, Change(&rights::EXPIRE_TOKEN)),
    served(&security::describe_delegation_token::API, Denials),
    served(&group::delete_groups::API, Change(&groups::DELETE)),
    served(&controller::elect_leaders::API, Change(&topics::ELECT_LEADERS)),
    served(&config::incremental_alter_configs::API, Change(&settings::ALTER)),
    served(&extensions::ALTER_PARTITION_REASSIGNMENTS, Change(&reassignments::ALTER)),
    served(&controller::list_partition_reassignments::API, Denials),
    served(&group::offset_delete::API, Change(&groups::DELETE_OFFSETS)),
    served(&config::describe_client_quotas::API, Denials),
    served(&config::alter_client_quotas::API, Change(&settings::ALTER_QUOTAS)),
    served(&security::describe_user_scram_credentials::API, Denials),
    served(&security::alter_user_scram_credentials::API, Change(&rights::ALTER_USERS)),
    served(&controller::vote::API, Denials),
    served(&controller::begin_quorum_epoch::API, Denials),
    served(&controller::end_quorum_epoch::API, Denials),
    served(&extensions::DESCRIBE_QUORUM, Denials),
    served(&controller::alter_partition::API, Denials),
    served(&controller::update_features::API, Change(&nodes::UPDATE_FEATURES)),
    served(&envelope::API, Denials),
    served(&controller::fetch_snapshot::API, Denials),
    served(&cluster::describe_cluster::API, Denials),
    served(&cluster::describe_cluster::CONTROLLER_API, Denials),
    served(&extensions::DESCRIBE_PRODUCERS, Denials),
    served(&controller::broker_registration::API, Denials),
    served(&controller::broker_heartbeat::API, Denials),
    served(&controller::unregister_broker::API, Change(&nodes::UNREGISTER_BROKER)),
    served(&transaction::describe_transactions::API, Denials),
    served(&transaction::list_transactions::API, Denials),
    served(&controller::allocate_producer_ids::API, Denials),
    served(&group::consumer_group_heartbeat::API, Denials),
    served(&group::consumer_group_describe::API, Denials),
    served(&controller::controller_registration::API, Denials),
    served(&telemetry::get_telemetry_subscriptions::API, Denials),
    served(&telemetry::push_telemetry::API, Denials),
    served(&controller::assign_replicas_to_dirs::API, Denials),
    served(&config::list_config_resources::API, Denials),
    served(&cluster::describe_topic_partitions::API, Denials),
    served(&share::share_group_heartbeat::API, Denials),
    served(&share::share_group_describe::API, Denials),
    served(&queues::share_fetch::API, Records),
    served(&extensions::SHARE_ACKNOWLEDGE, Change(&groups::ACT_ON_JOBS)),
    served(&controller::add_raft_voter::API, Change(&nodes::ADD_VOTER)),
    served(&controller::remove_raft_voter::API, Change(&nodes::REMOVE_VOTER)),
    served(&controller::update_raft_voter::API, Denials),
    served(&share::state::INITIALIZE, Denials),
    served(&share::state::READ, Denials),
    served(&share::state::WRITE, Denials),
    served(&share::state::DELETE, Denials),
    served(&share::state::SUMMARIZE, Denials),
    served(&streams::streams_group_heartbeat::API, Denials),
    served(&streams::streams_group_describe::API, Denials),
    served(&queues::describe_share_group_offsets::API, Denials),
    served(&share::alter_share_group_offsets::API, Change(&groups::ALTER_SHARE_OFFSETS)),
    served(&share::delete_share_group_offsets::API, Change(&groups::DELETE_SHARE_OFFSETS)),
    served(&streams::streams_group_topology_description_update::API, Denials),
    served(&controller::unregister_controller::API, Change(&nodes::UNREGISTER_CONTROLLER)),
];

/// The row of an API on a listener.
#[inline]
pub fn find(key: ApiKey, role: ListenerRole) -> Option<&'static Served> {
    TABLE.iter().find(|api| api.key == key && api.listeners.serve(role))
}

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_base::codec::Listener;
    use klamm_node_host::api::Owner;

    #[test]
    fn rows_are_sorted_and_within_the_protocol() {
        assert!(TABLE.is_sorted_by_key(|api| api.key.key()));
        for api in TABLE {
            let all = api.key.stable_versions();
            assert!(all.min <= *api.versions.start() && *api.versions.end() <= all.max, "{}", api.key);
            assert!(!api.listeners.broker || api.key.is_served_on(Listener::Broker), "{}", api.key);
            assert!(!api.listeners.controller || api.key.is_served_on(Listener::Controller), "{}", api.key);
        }
    }

    #[test]
    fn each_listener_serves_an_api_by_one_row() {
        for role in [ListenerRole::Broker, ListenerRole::Controller] {
            let served = || TABLE.iter().filter(|api| api.listeners.serve(role));
            for api in served() {
                assert_eq!(served().filter(|other| other.key == api.key).count(), 1, "{}", api.key);
            }
        }
    }

    /// The controller refuses an Envelope with any other API.
    #[test]
    fn brokers_forward_only_what_an_envelope_may_contain() {
        for api in TABLE.iter().filter(|api| api.listeners.broker) {
            let is_forwarded = matches!(api.owner, Owner::Controller | Owner::ControllerAfterBroker);
            assert!(!is_forwarded || api.key.is_forwardable(), "{}", api.key);
        }
    }
}
