//! Loads a log from its summary instead of its files: see [`summaries`](crate::directory::summaries).

use super::Loading;
use crate::epochs::EpochCache;
use crate::fault::LogFault;
use crate::format::log_summaries::LogSummary;
use crate::segment::index::{EntryCounts, IndexState};

impl Loading {
    /// Returns the log's end offset; `None` when the summary does not match the log, whose files must be read then.
    pub(super) fn load_summary(&mut self, summary: LogSummary) -> Result<Option<i64>, LogFault> {
        let LogSummary { end, size, offset_index, time_index, .. } = summary;
        self.find_segments(summary.files)?;
        let matches = self.open.clean
            && end == self.open.recovery_point
            && end >= self.open.log_start
            && size == self.segments.last().map_or(0, |last| last.size());
        if !matches {
            self.segments.clear();
            return Ok(None);
        }
        if let Some(last) = self.segments.last().filter(|_| size > 0) {
            let counts = EntryCounts { offset: offset_index.0, time: time_index.0 };
            last.set_index(IndexState::from_files(last.base_offset(), counts, offset_index.1, time_index.1));
            self.first_timestamp = Some((last.base_offset(), summary.first_timestamp));
        }
        self.epochs = EpochCache::new(summary.epochs);
        self.epochs_on_disk = summary.has_exact_epochs.then(|| self.epochs.clone());
        self.epochs.truncate_from_start(self.open.log_start);
        self.report.bad_snapshots += self.producer_load().load_with(end, Some(&summary.producers))?;
        Ok(Some(end))
    }
}
