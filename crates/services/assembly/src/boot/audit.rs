//! Starts the audit log of a node, and warns if other users of the machine can read the node's secrets.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use klamm_audit::LOG_SETTING;
use klamm_process::audit::{AuditWriter, file_of};
use klamm_settings::Settings;
use tracing::warn;

use super::LOGGER;
use crate::fault::ServerFault;

const METADATA_DIR: &str = "__cluster_metadata-0";
/// The permissions of users who are neither the owner nor in the group.
const OTHERS_READ: u32 = 0o004;
const OTHERS_ENTER: u32 = 0o001;

/// Why the audit log cannot be opened, as far as that shows without creating it.
pub fn check_audit(settings: &Settings) -> Option<String> {
    let target = Some(&settings.observing.audit_log).filter(|target| !target.is_empty())?;
    let file = match file_of(target) {
        Ok(file) => file?,
        Err(error) => return Some(format!("{LOG_SETTING}: cannot write {target}: {error}")),
    };
    let log_dirs = settings.log.dirs.iter().chain([&settings.metadata.log_dir]);
    let mut log_dirs = log_dirs.flat_map(|dir| fs::canonicalize(dir).or_else(|_| std::path::absolute(dir)));
    let dir = log_dirs.find(|dir| file.starts_with(dir))?;
    Some(format!(
        "{LOG_SETTING}: {target} is in the log directory {}, which is only for partitions; choose another folder",
        dir.display()
    ))
}

pub fn start(settings: &Settings) -> Result<AuditWriter, ServerFault> {
    if let Some(line) = check_audit(settings) {
        return Err(ServerFault::Security(line));
    }
    let target = &settings.observing.audit_log;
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
