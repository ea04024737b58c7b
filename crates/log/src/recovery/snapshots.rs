//! Producer state on the way: as far as recovery has come.

use klamm_records::BatchView;

use super::Loading;
use crate::fault::LogFault;
use crate::files::log_files::read_file;
use crate::format::forgotten_batches;
use crate::format::transaction_index::AbortedTxn;
use crate::log::producer_load::{self, ProducerLoad};

impl Loading {
    /// Brings the producer state to `end`.
    pub(super) fn load_producers(&mut self, end: i64) -> Result<(), LogFault> {
        self.report.bad_snapshots += self.producer_load().load(end)?;
        Ok(())
    }

    /// Reads the batches of forgotten producers, if their file is among `names`.
    pub(super) fn load_forgotten(&mut self, names: &[String]) -> Result<(), LogFault> {
        if !names.iter().any(|name| name == forgotten_batches::FILE_NAME) {
            return Ok(());
        }
        let path = self.home.dir().join(forgotten_batches::FILE_NAME);
        let batches = match read_file(&**self.home.disk(), &path, forgotten_batches::BYTES_MAX) {
            Ok(bytes) => forgotten_batches::decode(&bytes.unwrap_or_default()),
            Err(LogFault::Malformed { why, .. }) => Err(why),
            Err(fault) => return Err(fault),
        };
        match batches {
            Ok(batches) => self.producers.forgotten.load(batches),
            Err(_damage) => {
                self.report.bad_snapshots += 1;
                self.producers.forgotten.set_changed();
            }
        }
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
}
