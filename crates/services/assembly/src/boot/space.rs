//! A node cannot start without any free space. It waits for some, instead of ending and being restarted again and again.

use std::path::Path;
use std::time::Duration;

use klamm_log::Disk;
use klamm_log::disk::real::RealDisk;
use klamm_settings::Settings;
use tracing::warn;

/// Free space for the vote, the first records of the metadata log, and checkpoints.
const START_BYTES: u64 = 128 << 10;
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Returns when the directories without which the node cannot run have space.
pub async fn wait_for_space(settings: &Settings) {
    let only = settings.log.dirs.first().filter(|_| settings.log.dirs.len() == 1);
    for dir in only.into_iter().chain([&settings.metadata.log_dir]) {
        if is_exhausted(dir) {
            let dir = dir.display();
            warn!(
                target: "kafka.log.LogManager",
                "waiting to start: log directory {dir} has less than {START_BYTES} bytes free; free space on its file system"
            );
        }
        while is_exhausted(dir) {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }
}

/// Other faults of the directory are reported when it is opened.
fn is_exhausted(dir: &Path) -> bool {
    RealDisk.space(dir).is_ok_and(|space| space.total > 0 && space.usable < START_BYTES)
}
