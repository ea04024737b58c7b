//! The clean-shutdown markers (Kafka: `CleanShutdownFileHandler`, `LogManager.readBrokerEpochFromCleanShutdownFiles`,
//! KIP-966).
//!
//! A marker is valid only with the epoch with which this broker is registered. Otherwise a later process has used the logs,
//! and a power cut has restored the marker.

use klamm_log::Shutdown;
use klamm_node_host::fault::StartFault;

use super::directories::Directories;
use super::start_fault;

/// State of the data directories after the last process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Markers {
    /// Whether each data directory in use has a valid marker.
    pub clean: Vec<bool>,
    /// Broker epoch in the markers if all configured directories have a valid one, otherwise -1.
    pub previous_broker_epoch: i64,
}

/// Reads the markers, removes them and syncs the removal, so that the next start recovers the logs after a crash.
/// `registered` is the epoch of this broker in the metadata, if it is registered.
pub fn take(directories: &Directories, registered: Option<i64>) -> Result<Markers, StartFault> {
    let mut epochs = Vec::with_capacity(directories.data);
    for directory in directories.data() {
        let taken = directory.log_dir.take_clean_shutdown();
        epochs.push(match taken.map_err(|fault| start_fault(directory.path(), fault))? {
            Shutdown::Clean { broker_epoch } => broker_epoch,
            Shutdown::Unclean => None,
        });
    }
    Ok(judge(&epochs, registered, !directories.unusable.is_empty()))
}

fn judge(epochs: &[Option<i64>], registered: Option<i64>, some_unusable: bool) -> Markers {
    let clean: Vec<bool> = epochs.iter().map(|epoch| epoch.is_some() && *epoch == registered).collect();
    let all_clean = !some_unusable && clean.iter().all(|clean| *clean);
    let previous_broker_epoch = registered.filter(|_| all_clean).unwrap_or(-1);
    Markers { clean, previous_broker_epoch }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_counts_with_the_registered_epoch_only() {
        let judged = |epochs: &[Option<i64>], some_unusable| {
            let Markers { clean, previous_broker_epoch } = judge(epochs, Some(7), some_unusable);
            (clean, previous_broker_epoch)
        };
        assert_eq!(judged(&[Some(7), Some(7)], false), (vec![true, true], 7));
        assert_eq!(judged(&[Some(7), None], false), (vec![true, false], -1));
        assert_eq!(judged(&[Some(7), Some(5)], false), (vec![true, false], -1));
        assert_eq!(judged(&[Some(7)], true), (vec![true], -1));
        assert_eq!(judge(&[Some(7)], None, false).clean, [false]);
        assert_eq!(judge(&[None], None, false).clean, [false]);
    }
}
