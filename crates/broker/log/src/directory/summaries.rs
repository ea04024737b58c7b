//! Summaries of the logs of a log directory, which a clean stop writes into one file.
//!
//! Opening a log reads its directory and five small files. With a hundred thousand logs that are not in the page cache, that
//! takes half a minute. With its summary, a log needs only the attributes of its directory and its segments.
//!
//! The file is a cache: without it, or for a log without a valid summary, the start reads the log's files.
//!
//! | A summary is not used when | which detects |
//! |---|---|
//! | the clean-shutdown marker is missing, or has another broker epoch | a crash; another process, also Kafka |
//! | the log's directory has another ctime | files that were added, removed or replaced; a copy, also one that keeps modification times |
//! | the last segment has another size, or the recovery point another offset | a log that was extended or truncated |

use std::path::Path;

use crate::directory::log_dir::{LogDir, PartitionDir};
use crate::directory::side_by_side::{self, OnThreads};
use crate::disk::EntryKind;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{names_of, read_file, write_file};
use crate::format::file_name::{FileName, Suffix};
use crate::format::log_summaries::{self, BYTES_MAX, FILE_NAME, LogSummaries, LogSummary};
use crate::format::partition_dir_name::live_name;
use crate::log::Log;

impl LogDir {
    /// The summaries of the clean stop with this broker epoch. The file of any other stop is removed.
    pub fn summaries(&self, broker_epoch: Option<i64>) -> Result<LogSummaries, LogFault> {
        if let Some((_, found)) = self.read_summaries().filter(|(epoch, _)| Some(*epoch) == broker_epoch) {
            return Ok(found);
        }
        let path = self.path().join(FILE_NAME);
        if self.disk().stat(&path).is_ok() {
            self.disk().remove_file(&path).map_err(|source| DiskFault::new(DiskOp::Remove, path, source))?;
        }
        Ok(LogSummaries::default())
    }

    /// Sets the topic id of a directory of [`LogDir::partition_names`]. Returns its summary, unless the directory has
    /// changed.
    pub fn identify(
        &self,
        dir: &mut PartitionDir,
        summaries: &LogSummaries,
    ) -> Result<Option<LogSummary>, LogFault> {
        let is_current =
            |summary: &LogSummary| self.changed_ms(&self.path().join(&dir.name)) == Some(summary.changed_ms);
        let summary = summaries.get(&dir.name).filter(is_current);
        dir.topic_id = match &summary {
            Some(summary) => Some(summary.topic_id),
            None => self.topic_id_of(&dir.name)?,
        };
        Ok(summary)
    }

    /// Writes the summaries of closed logs, after the clean-shutdown marker. The file is not synced, because its checksum
    /// shows whether it is complete.
    pub fn write_summaries<'a>(
        &self,
        broker_epoch: i64,
        logs: impl Iterator<Item = &'a Log>,
        threads: OnThreads<'_>,
    ) -> Result<(), LogFault> {
        let (_, before) = self.read_summaries().unwrap_or_default();
        let summaries = side_by_side::map(logs.collect(), threads, |log| self.summarize(log, &before));
        let bytes = log_summaries::encode(broker_epoch, summaries.into_iter().flatten());
        Ok(write_file(&**self.disk(), &self.path().join(FILE_NAME), &bytes, false)?)
    }

    fn read_summaries(&self) -> Option<(i64, LogSummaries)> {
        let bytes = read_file(&**self.disk(), &self.path().join(FILE_NAME), BYTES_MAX).ok()??;
        log_summaries::decode(bytes.into())
    }

    /// A directory that has not changed since the stop `before` is not listed again.
    fn summarize(&self, log: &Log, before: &LogSummaries) -> Option<(String, LogSummary)> {
        let name = live_name(log.topic_partition());
        let dir = self.path().join(&name);
        let changed_ms = self.changed_ms(&dir)?;
        let files = match before.get(&name).filter(|before| before.changed_ms == changed_ms) {
            Some(before) => before.files,
            None => self.final_files(&dir)?,
        };
        Some((name, log.summary(changed_ms, files)?))
    }

    /// `None` when the next start has to remove or rename some files.
    fn final_files(&self, dir: &Path) -> Option<Vec<FileName>> {
        let names = names_of(&**self.disk(), dir, EntryKind::File, |_| true).ok()?;
        let are_final = names.iter().all(|name| Suffix::of(name).is_none());
        are_final.then(|| names.iter().filter_map(|name| FileName::parse(name)).collect())
    }

    fn changed_ms(&self, dir: &Path) -> Option<i64> {
        self.disk().stat(dir).ok().map(|stat| stat.changed_ms)
    }
}
