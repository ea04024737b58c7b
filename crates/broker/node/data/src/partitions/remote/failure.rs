//! Turns a failure of tiered storage or the backup into its entry in the node's health.

use std::fmt::Display;

use klamm_node_host::events::{BackupEvent, RemoteEvent, RemoteFault, RemoteWork};
use klamm_node_host::health::{Failure, GRACE_MS, Level};

const STORE_REMEDY: &str = "The broker keeps trying. On its machine, `klamm serve FILE --check` tests the store with its \
                            settings and credentials.";
/// The other causes end with what to do.
const OWN_REMEDY: &str = "Take the steps that are named with the cause.";

pub fn failure_of(subject: impl Display, event: &RemoteEvent) -> Failure {
    let fault = match event {
        RemoteEvent::Failed { fault, .. } | RemoteEvent::Backup(BackupEvent::Failed(fault)) => Some(fault),
        _ => None,
    };
    let remedy = if matches!(fault, Some(RemoteFault::Store(_))) { STORE_REMEDY } else { OWN_REMEDY };
    let stops_consumers =
        matches!(event, RemoteEvent::Gap { .. } | RemoteEvent::Failed { work: RemoteWork::Read, .. });
    let level = match event {
        _ if stops_consumers => Level::Critical,
        // A rolling restart that changes the secret waits for a healthy cluster after each broker.
        RemoteEvent::Backup(BackupEvent::OtherSecret { .. }) => Level::Notice,
        // These events are in the past, so no action ends them. They affect only restores.
        RemoteEvent::Backup(
            BackupEvent::Diverged { .. } | BackupEvent::NoFinalHead { .. } | BackupEvent::DamagedPack(_),
        ) => Level::Notice,
        _ => Level::Warning,
    };
    // The client of the store has repeated its request for some time already, so its faults get no grace.
    let grace_ms = if fault.is_some_and(RemoteFault::is_usual) { GRACE_MS } else { 0 };
    Failure::new(subject, event, remedy).at_level(level).after_ms(grace_ms)
}
