//! The table of APIs that this node serves.

use std::sync::Arc;

use klamm_node_admin::{cluster, config, partition, security, telemetry};
use klamm_node_coordinators::api::{group, share, streams, transaction};
use klamm_node_data::api as data;
use klamm_node_host::api::{BoxedOutcome, Call, Handler, Row};
use klamm_node_host::request::ListenerRole;
use klamm_node_queues::api as queues;
use klamm_node_quorum::api as controller;
use klamm_wire::ApiKey;

use super::{connection, envelope, extensions};
use crate::broker::{Broker, Part};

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

/// All rows, by key. An API without a row is neither served nor advertised. An API that the controller's listener serves
/// in another way than the broker's has two rows.
pub static TABLE: &[&AnyApi] = &[
    &data::produce::API,
    &data::fetch::API,
    &controller::fetch_metadata::API,
    &data::list_offsets::API,
    &cluster::metadata::API,
    &group::offset_commit::API,
    &group::offset_fetch::API,
    &group::find_coordinator::API,
    &group::join_group::API,
    &group::heartbeat::API,
    &group::leave_group::API,
    &group::sync_group::API,
    &group::describe_groups::API,
    &group::list_groups::API,
    &connection::sasl_handshake::API,
    &connection::api_versions::API,
    &controller::create_topics::API,
    &controller::delete_topics::API,
    &partition::delete_records::API,
    &transaction::init_producer_id::API,
    &data::offset_for_leader_epoch::API,
    &transaction::add_partitions_to_txn::API,
    &transaction::add_offsets_to_txn::API,
    &transaction::end_txn::API,
    &transaction::write_txn_markers::API,
    &group::txn_offset_commit::API,
    &security::describe_acls::API,
    &security::create_acls::API,
    &security::delete_acls::API,
    &config::describe_configs::API,
    &config::alter_configs::API,
    &extensions::ALTER_REPLICA_LOG_DIRS,
    &extensions::DESCRIBE_LOG_DIRS,
    &connection::sasl_authenticate::API,
    &controller::create_partitions::API,
    &security::create_delegation_token::API,
    &security::renew_delegation_token::API,
    &security::expire_delegation_token::API,
    &security::describe_delegation_token::API,
    &group::delete_groups::API,
    &controller::elect_leaders::API,
    &config::incremental_alter_configs::API,
    &extensions::ALTER_PARTITION_REASSIGNMENTS,
    &controller::list_partition_reassignments::API,
    &group::offset_delete::API,
    &config::describe_client_quotas::API,
    &config::alter_client_quotas::API,
    &security::describe_user_scram_credentials::API,
    &security::alter_user_scram_credentials::API,
    &controller::vote::API,
    &controller::begin_quorum_epoch::API,
    &controller::end_quorum_epoch::API,
    &extensions::DESCRIBE_QUORUM,
    &controller::alter_partition::API,
    &controller::update_features::API,
    &envelope::API,
    &controller::fetch_snapshot::API,
    &cluster::describe_cluster::API,
    &cluster::describe_cluster::CONTROLLER_API,
    &extensions::DESCRIBE_PRODUCERS,
    &controller::broker_registration::API,
    &controller::broker_heartbeat::API,
    &controller::unregister_broker::API,
    &transaction::describe_transactions::API,
    &transaction::list_transactions::API,
    &controller::allocate_producer_ids::API,
    &group::consumer_group_heartbeat::API,
    &group::consumer_group_describe::API,
    &controller::controller_registration::API,
    &telemetry::get_telemetry_subscriptions::API,
    &telemetry::push_telemetry::API,
    &controller::assign_replicas_to_dirs::API,
    &config::list_config_resources::API,
    &cluster::describe_topic_partitions::API,
    &share::share_group_heartbeat::API,
    &share::share_group_describe::API,
    &queues::share_fetch::API,
    &extensions::SHARE_ACKNOWLEDGE,
    &controller::add_raft_voter::API,
    &controller::remove_raft_voter::API,
    &controller::update_raft_voter::API,
    &share::state::INITIALIZE,
    &share::state::READ,
    &share::state::WRITE,
    &share::state::DELETE,
    &share::state::SUMMARIZE,
    &streams::streams_group_heartbeat::API,
    &streams::streams_group_describe::API,
    &queues::describe_share_group_offsets::API,
    &share::alter_share_group_offsets::API,
    &share::delete_share_group_offsets::API,
    &streams::streams_group_topology_description_update::API,
    &controller::unregister_controller::API,
];

/// The row of an API on a listener.
#[inline]
pub fn find(key: ApiKey, role: ListenerRole) -> Option<&'static AnyApi> {
    TABLE.iter().copied().find(|api| api.key == key && api.listeners.serve(role))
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
