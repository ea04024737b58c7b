//! The summary of a closed log: see [`summaries`](crate::directory::summaries).

use super::Log;
use super::removals::RemovalState;
use crate::epochs::EpochEntry;
use crate::format::file_name::FileName;
use crate::format::leader_epoch_checkpoint;
use crate::format::log_summaries::LogSummary;

impl Log {
    /// `changed_ms` and `files` are those of the log's directory. `None` when the index files lack entries, and when
    /// the next start has to read the file of removals or that of forgotten producers.
    pub(crate) fn summary(&self, changed_ms: i64, files: Vec<FileName>) -> Option<LogSummary> {
        if self.removal_state != RemovalState::default() || !self.producers.forgotten.is_empty() {
            return None;
        }
        let end = self.ends.assigned.offset;
        let size = self.active.size;
        let indexes = self.split_segments().0.with_index(|state| {
            let is_written = size == 0 || (state.is_exact() && !state.has_tail());
            is_written.then(|| (state.counts(), state.last_entries()))
        });
        let (counts, (last_offset, last_time)) = indexes.ok()??;
        let mut epochs = self.epochs.clone();
        epochs.truncate_from_end(end);
        Some(LogSummary {
            topic_id: self.topic_id?,
            changed_ms,
            files,
            end,
            size,
            first_timestamp: self.active.first_timestamp.unwrap_or(klamm_records::NO_TIMESTAMP),
            offset_index: (counts.offset, last_offset),
            time_index: (counts.time, last_time),
            has_exact_epochs: self.has_only(epochs.entries()),
            epochs: epochs.entries().to_vec(),
            producers: self.producers.snapshot_bytes().into(),
        })
    }

    /// Whether the checkpoint ends with these epochs. It may have one more, in which a leader has appended nothing.
    fn has_only(&self, epochs: &[EpochEntry]) -> bool {
        let home = self.log_queue.home();
        match home.disk().stat(&home.dir().join(leader_epoch_checkpoint::FILE_NAME)) {
            Ok(stat) => stat.len == leader_epoch_checkpoint::encode(epochs).len() as u64,
            Err(error) => error.kind() == std::io::ErrorKind::NotFound && epochs.is_empty(),
        }
    }
}
