//! Producer state on the way: as far as recovery has come.

use klamm_records::BatchView;

use super::Loading;
use crate::fault::LogFault;
use crate::files::log_files::read_file;
use crate::format::forgotten_batches::{self, ForgottenList, spill_name, spill_number};
use crate::format::transaction_index::AbortedTxn;
use crate::log::producer_load::{self, ProducerLoad};
use crate::producer::ProducerState;

impl Loading {
    /// Brings the producer state to `end`.
    pub(super) fn load_producers(&mut self, end: i64) -> Result<(), LogFault> {
        self.report.bad_snapshots += self.producer_load().load(end)?;
        Ok(())
    }

    /// Reads the batches of forgotten producers. `names` are the files of the directory.
    pub(super) fn load_forgotten(&mut self, names: &[String]) -> Result<(), LogFault> {
        let list = match names.iter().any(|name| name == forgotten_batches::FILE_NAME) {
            true => self.read_forgotten()?,
            false => Some(ForgottenList::default()),
        };
        let is_damaged = list.is_none();
        let mut list = list.unwrap_or_default();
        let on_disk: Vec<u64> = names.iter().filter_map(|name| spill_number(name)).collect();
        let named: Vec<u64> = list.spills.iter().map(|spill| spill.number).collect();
        // Such a file may be incomplete. Its producers are still in the last snapshot, or in the batches after it.
        for number in on_disk.iter().filter(|number| !named.contains(number)) {
            self.home.remove_file(&spill_name(*number))?;
        }
        list.spills.retain(|spill| on_disk.contains(&spill.number));
        let lacks_spills = list.spills.len() < named.len();
        let next_spill = on_disk.iter().chain(&named).max().map_or(0, |number| number.saturating_add(1));
        self.producers.forgotten.load(list, next_spill);
        if is_damaged || lacks_spills {
            self.rebuild_forgotten()?;
        }
        Ok(())
    }

    /// The content of the main file; `None` if it is damaged.
    fn read_forgotten(&self) -> Result<Option<ForgottenList>, LogFault> {
        let path = self.home.dir().join(forgotten_batches::FILE_NAME);
        match read_file(&**self.home.disk(), &path, forgotten_batches::BYTES_MAX) {
            Ok(bytes) => Ok(forgotten_batches::decode(&bytes.unwrap_or_default()).ok()),
            Err(LogFault::Malformed { .. }) => Ok(None),
            Err(fault) => Err(fault),
        }
    }

    /// Lists the last batches of all producers in the segments, because it is unknown which of them were forgotten.
    fn rebuild_forgotten(&mut self) -> Result<(), LogFault> {
        self.report.rebuilt_forgotten = true;
        let mut all = ProducerState::default();
        std::mem::swap(&mut all.forgotten, &mut self.producers.forgotten);
        for segment in &self.segments {
            let walked = segment.walk(0, segment.size(), |head| {
                producer_load::take_head(&mut all, segment, head, self.open.config.producers_max)?;
                Ok(true)
            });
            match walked {
                // Recovery decides about a bad batch.
                Err(LogFault::Malformed { .. }) => {}
                walked => walked?,
            }
        }
        all.forget_all();
        self.producers.forgotten = all.forgotten;
        self.producers.forgotten.set_changed();
        self.log_queue.write_forgotten(self.producers.forgotten.take_change())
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
