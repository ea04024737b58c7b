//! Producer state on the way: as far as recovery has come.

use klamm_records::BatchView;

use super::Loading;
use crate::fault::LogFault;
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
}
