//! Producer state on the way: as far as recovery has come, and its snapshots.

use klamm_records::BatchView;

use super::Loading;
use crate::fault::LogFault;
use crate::files::log_files::write_file;
use crate::format::file_name::{FileKind, FileName};
use crate::format::transaction_index::AbortedTxn;
use crate::log::producer_load::{self, ProducerLoad};

impl Loading {
    /// Brings the producer state to `end`.
    pub(super) fn load_producers(&mut self, end: i64) -> Result<(), LogFault> {
        self.report.bad_snapshots += self.producer_load().load(end)?;
        Ok(())
    }

    pub(super) fn producer_load(&mut self) -> ProducerLoad<'_> {
        ProducerLoad {
            producers: &mut self.producers,
            log_queue: &self.log_queue,
            segments: &self.segments,
            log_start: self.open.log_start,
            now_ms: self.open.now_ms,
            expiration_ms: self.open.config.producer_id_expiration_ms,
            producers_max: self.open.config.producers_max,
            clean: self.open.clean,
        }
    }

    /// Takes note of one batch; returns what it aborts.
    pub(super) fn take_producer(&mut self, view: &BatchView<'_>) -> Option<AbortedTxn> {
        let aborted = producer_load::take_batch(&mut self.producers, view);
        self.producers.keep(self.open.config.producers_max);
        aborted
    }

    /// Writes a snapshot at the producer state's end, unless one exists. It is not synced, because its checksum shows
    /// whether it has survived a crash.
    pub(super) fn write_snapshot(&mut self) -> Result<(), LogFault> {
        let Some((offset, bytes)) = self.producers.take_snapshot() else { return Ok(()) };
        let name = FileName::new(offset, FileKind::ProducerSnapshot);
        // If a file of an earlier history were overwritten instead, a power cut could bring its content back.
        self.home.remove_file(&name.to_string())?;
        write_file(&**self.home.disk(), &self.home.dir().join(name.to_string()), &bytes, false)?;
        self.log_queue.snapshot_is_new(offset);
        self.log_queue.names_changed();
        Ok(())
    }
}
