//! Steps of the start that read the disk (Kafka: `KafkaRaftServer`, `SharedServer`, `BrokerServer.startup`).
//!
//! ```text
//! lock directories ─► load metadata ─► remove clean-shutdown markers ─► register ─► open logs ─► be unfenced
//! ```
//! `lifecycle` has the phases from the registration on.
//!
//! * [`directories`] – locks, `meta.properties`, which directories can be used
//! * [`markers`] – the clean-shutdown markers
//! * [`partitions`] – the logs of all partitions; `losses` – which of them lack records

pub mod directories;
mod losses;
pub mod markers;
pub mod partitions;

use std::path::Path;
use std::sync::Arc;

use klamm_base::Now;
use klamm_base::rng::random_uuid;
use klamm_log::{DirKind, LogFault};
use klamm_node_data::partitions::Directory;
use klamm_node_host::fault::{LoadFault, StartFault};
use klamm_node_host::random::SharedRng;
use klamm_node_quorum::raft_client::load::{self, Load};
use klamm_node_quorum::raft_client::metadata_log::metadata_partition;
use klamm_settings::Settings;

use directories::Directories;

/// Loads the metadata from snapshot, log and quorum-state.
pub fn load_metadata(
    directories: &Directories,
    settings: &Arc<Settings>,
    rng: &mut SharedRng,
    now: Now,
) -> Result<load::Loaded, StartFault> {
    let directory = &directories.metadata;
    finish_recovery(directory, rng).map_err(|fault| start_fault(directory.path(), fault))?;
    let loaded =
        load::load(&Load { directory, settings, now }).map_err(|fault| metadata_fault(directory, fault))?;
    // The voters of a dynamic quorum are lost with the log.
    let is_alone = loaded.raft.has_vote()
        || (settings.identity.is_controller && settings.names_only_this_controller(None));
    let is_only_voter = settings.identity.is_controller && is_alone && loaded.raft.other_voters().is_empty();
    // It would begin a new cluster, in which all partitions are unknown.
    if is_only_voter && loaded.images.latest().provenance.last_contained_offset < 0 {
        for data in directories.data() {
            let found = data.log_dir.partition_names().map_err(|fault| start_fault(data.path(), fault))?;
            if found.iter().any(|it| it.kind == DirKind::Live && it.topic_partition != metadata_partition()) {
                return Err(metadata_fault(directory, LoadFault::Missing));
            }
        }
    }
    Ok(loaded)
}

/// Completes a `klamm quorum recover` that was interrupted.
fn finish_recovery(directory: &Directory, rng: &mut SharedRng) -> Result<(), LogFault> {
    if directory.log_dir.has_metadata_replacement()? {
        directory.log_dir.finish_metadata_replacement(random_uuid(rng))?;
    }
    Ok(())
}

pub fn metadata_fault(directory: &Directory, fault: LoadFault) -> StartFault {
    let dir = directory.path().to_path_buf();
    match fault {
        LoadFault::Log(fault) => StartFault::Unreadable { dir, fault },
        fault => StartFault::Metadata { dir, fault },
    }
}

fn start_fault(dir: &Path, fault: LogFault) -> StartFault {
    let dir = dir.to_path_buf();
    match fault {
        LogFault::Locked { .. } => StartFault::Locked { dir },
        fault => StartFault::Unreadable { dir, fault },
    }
}
