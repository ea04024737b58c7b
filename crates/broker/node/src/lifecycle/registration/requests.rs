//! Registrations and heartbeats that a node sends to the controller (Kafka: `BrokerLifecycleManager`,
//! `ControllerRegistrationManager`).

use std::sync::Arc;

use klamm_base::Uuid;
use klamm_metadata::durability::broker_features;
use klamm_metadata::feature::{LINKS, supported_features};
use klamm_metadata::letter_case::IGNORES_CASE;
use klamm_node_data::ReplicaManager;
use klamm_node_data::partitions::Directory;
use klamm_settings::Settings;
use klamm_wire::broker_registration::{Feature, Listener};
use klamm_wire::{
    BrokerHeartbeatRequest, BrokerRegistrationRequest, ControllerRegistrationRequest, controller_registration,
};

use super::{Incarnation, Phase, RequestedState};
use crate::broker::Broker;

/// Builds the ControllerRegistration of this node.
pub fn controller_registration(
    settings: &Settings,
    incarnation: &Incarnation,
) -> ControllerRegistrationRequest {
    let listeners = settings.listeners.advertised_controller.iter();
    let listeners = listeners.map(|endpoint| controller_registration::Listener {
        name: endpoint.name.clone(),
        host: endpoint.host.clone(),
        port: endpoint.port,
        security_protocol: endpoint.protocol as i16,
    });
    let mut features = supported_features();
    features.insert(LINKS, (0, 1));
    let features = features.iter().map(|(name, (min, max))| controller_registration::Feature {
        name: (*name).to_owned(),
        min_supported_version: *min,
        max_supported_version: *max,
    });
    ControllerRegistrationRequest {
        controller_id: incarnation.node_id,
        incarnation_id: incarnation.id,
        zk_migration_ready: false,
        listeners: listeners.collect(),
        features: features.collect(),
    }
}

/// Builds the BrokerRegistration, with the ids of the log directories. `previous_epoch` is the broker epoch in the
/// clean-shutdown markers. -1, without markers, tells the controller that unsynced records may be lost (KIP-966).
pub fn broker_registration(
    broker: &Broker,
    settings: &Settings,
    incarnation: &Incarnation,
    previous_epoch: i64,
) -> BrokerRegistrationRequest {
    let listeners = settings.listeners.advertised.iter().map(|endpoint| Listener {
        name: endpoint.name.clone(),
        host: endpoint.host.clone(),
        port: endpoint.port,
        security_protocol: endpoint.protocol as i16,
    });
    let mut features = supported_features();
    features.insert(LINKS, (0, 1));
    features.extend(broker_features(settings));
    if broker.replicas.directories.iter().any(|directory| directory.log_dir.ignores_case()) {
        features.insert(IGNORES_CASE, (0, 1));
    }
    let features = features.iter().map(|(name, (min, max))| Feature {
        name: (*name).to_owned(),
        min_supported_version: *min,
        max_supported_version: *max,
    });
    BrokerRegistrationRequest {
        broker_id: incarnation.node_id,
        cluster_id: broker.common.cluster_id.clone(),
        incarnation_id: incarnation.id,
        listeners: listeners.collect(),
        features: features.collect(),
        rack: settings.identity.rack.clone(),
        is_migrating_zk_broker: false,
        log_dirs: sorted_ids(broker.replicas.directories.iter()),
        previous_broker_epoch: previous_epoch,
        klamm_durable_topics: Vec::new(),
    }
}

/// Builds a BrokerHeartbeat with the state that the broker requests in this phase.
pub fn heartbeat(
    broker: &Broker,
    incarnation: &Incarnation,
    broker_epoch: i64,
    phase: Phase,
    requested: RequestedState,
) -> BrokerHeartbeatRequest {
    let settings = broker.common.settings();
    let has_cordons =
        broker.common.image.get().record_options().metadata_version.is_cordoned_log_dirs_supported();
    let ReplicaManager { log_states, partitions, .. } = &*broker.replicas;
    let offline = broker.replicas.directories.iter().filter(|directory| directory.is_offline());
    let cordoned = broker.replicas.directories.iter().filter(|directory| is_cordoned(directory, &settings));
    BrokerHeartbeatRequest {
        broker_id: incarnation.node_id,
        broker_epoch,
        current_metadata_offset: broker.metadata.loader.published_offset(),
        want_fence: requested == RequestedState::Fenced,
        want_shut_down: requested == RequestedState::ShutDown,
        // All directories that have failed since the start; each heartbeat repeats them (KIP-858).
        offline_log_dirs: sorted_ids(offline),
        // Directories in which the controller must place no new replicas (KIP-1066). Unknown until the broker has the
        // newest settings, and to a controller before Kafka 4.3.
        cordoned_log_dirs: (phase >= Phase::Recovery && has_cordons).then(|| sorted_ids(cordoned)),
        klamm_logs: Some(match requested {
            RequestedState::Unfenced => log_states.reports(
                partitions,
                &broker.common.image.get(),
                incarnation.node_id,
                phase >= Phase::Running,
            ),
            RequestedState::Fenced | RequestedState::ShutDown => Vec::new(),
        }),
        klamm_usage: Vec::from_iter(broker.replicas.balancer.next_part()),
    }
}

fn is_cordoned(directory: &Directory, settings: &Settings) -> bool {
    settings.log.cordoned_dirs.iter().any(|dir| dir == directory.path())
}

/// Ids of directories in Kafka's order, which compares the halves of an id as signed numbers.
fn sorted_ids<'a>(directories: impl Iterator<Item = &'a Arc<Directory>>) -> Vec<Uuid> {
    let mut ids: Vec<Uuid> = directories.map(|directory| directory.id).collect();
    ids.sort_by_cached_key(|id| {
        let (most, least) = id.halves();
        (most.cast_signed(), least.cast_signed())
    });
    ids
}
