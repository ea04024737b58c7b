//! Starts the audit log of a node, and warns if other users of the machine can read the node's secrets.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use klamm_audit::LOG_SETTING;
use klamm_process::audit::{AuditWriter, is_standard_output};
use klamm_settings::Settings;
use tracing::warn;

use super::LOGGER;
use crate::fault::ServerFault;

const METADATA_DIR: &str = "__cluster_metadata-0";
/// The permissions of users who are neither the owner nor in the group.
const OTHERS_READ: u32 = 0o004;
const OTHERS_ENTER: u32 = 0o001;

/// The directories of `settings` must be absolute.
pub fn start(settings: &Settings) -> Result<AuditWriter, ServerFault> {
    let target = &settings.observing.audit_log;
    let file = std::path::absolute(target).ok().filter(|_| !is_standard_output(target));
    let mut log_dirs = settings.log.dirs.iter().chain([&settings.metadata.log_dir]);
    if let Some(dir) = log_dirs.find(|dir| file.as_ref().is_some_and(|file| file.starts_with(dir))) {
        return Err(ServerFault::Security(format!(
            "{LOG_SETTING}: {target} is in the log directory {}, which is only for partitions; choose another folder",
            dir.display()
        )));
    }
    let name = format!("node-{}", settings.identity.node_id);
    AuditWriter::start(target, settings.observing.audit_topics.clone(), &name).map_err(ServerFault::Security)
}

pub fn warn_of_open_metadata(settings: &Settings) {
    let dir = settings.metadata.log_dir.join(METADATA_DIR);
    if is_open_to_everyone(&dir) {
        warn!(
            target: LOGGER,
            "every user of this machine can read the metadata log, which has credentials and secret settings; run \
             chmod o-rwx {}",
            dir.display()
        );
    }
}

/// Whether everyone can reach the directory, and read one of its files.
fn is_open_to_everyone(dir: &Path) -> bool {
    let allows =
        |path: &Path, right: u32| fs::metadata(path).is_ok_and(|it| it.permissions().mode() & right != 0);
    let Ok(dir) = fs::canonicalize(dir) else { return false };
    dir.ancestors().all(|folder| allows(folder, OTHERS_ENTER))
        && fs::read_dir(&dir).into_iter().flatten().flatten().any(|file| allows(&file.path(), OTHERS_READ))
}
