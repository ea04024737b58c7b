//! The [spill files](crate::format::forgotten_batches) of a log, which take the batches of forgotten producers when
//! memory is full.
//!
//! A file is written at once, but synced only before the main file names it. A start removes the files that the main file
//! does not name, and finds their batches again in the log.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::disk::{DiskFile, OpenMode};
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{LogFiles, write_file};
use crate::format::forgotten_batches::{self, ForgottenBatch, Spill, spill_name};

#[derive(Default)]
pub(super) struct Spills {
    /// `None` in a producer state that only computes a snapshot.
    pub home: Option<Arc<LogFiles>>,
    /// Oldest first.
    pub files: Vec<Spill>,
    pub next_number: u64,
    /// Files that were written or dropped since the last change of the main file.
    pub added: Vec<u64>,
    pub dropped: Vec<u64>,
}

impl fmt::Debug for Spills {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.files.fmt(f)
    }
}

impl Spills {
    /// Writes batches that are sorted by producer to a new file.
    pub fn write(&mut self, batches: &[ForgottenBatch]) -> Result<(), DiskFault> {
        let Some(home) = self.home.as_ref().filter(|home| !home.is_removed()) else { return Ok(()) };
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else { return Ok(()) };
        let number = self.next_number;
        let path = home.dir().join(spill_name(number));
        write_file(&**home.disk(), &path, &forgotten_batches::encode_spill(batches), false)?;
        self.next_number += 1;
        self.added.push(number);
        self.files.push(Spill {
            number,
            batch_count: batches.len() as u32,
            lowest_producer_id: first.producer_id,
            highest_producer_id: last.producer_id,
            end_offset: batches.iter().fold(0, |end, batch| end.max(batch.last_offset + 1)),
            since_s: 0,
        });
        Ok(())
    }

    /// Drops the files that `keeps` refuses. Returns whether there were any.
    pub fn retain(&mut self, keeps: impl Fn(&Spill) -> bool) -> bool {
        let before = self.files.len();
        self.dropped.extend(self.files.extract_if(.., |spill| !keeps(spill)).map(|spill| spill.number));
        self.files.len() < before
    }

    /// Removes from a sorted list the batches that a file already has. Loading the producer state reads the log from the
    /// last snapshot on, and so forgets the same producers again.
    pub fn remove_spilled(&self, batches: &mut Vec<ForgottenBatch>) {
        let key = |batch: &ForgottenBatch| (batch.producer_id, batch.last_offset);
        for spill in &self.files {
            if !batches.iter().any(|batch| spill.may_have(batch)) {
                continue;
            }
            // The batches of a file that cannot be read are worth writing again.
            let Ok(spilled) = self.read_all(spill) else { continue };
            // The file may be older than a truncation by Kafka, and have another batch at the same offset.
            let is_spilled = |batch: &ForgottenBatch| {
                let found = spilled.binary_search_by_key(&key(batch), key).map(|at| &spilled[at]);
                found.is_ok_and(|it| it.epoch == batch.epoch && it.last_sequence == batch.last_sequence)
            };
            batches.retain(|batch| !(spill.may_have(batch) && is_spilled(batch)));
        }
    }

    fn read_all(&self, spill: &Spill) -> Result<Vec<ForgottenBatch>, LogFault> {
        let mut batches = Vec::new();
        let Some(home) = &self.home else { return Ok(batches) };
        let (file, path) = open(home, spill)?;
        for block in 0..spill.block_count() {
            batches.extend(read_block(&*file, &path, spill.place_of(block))?);
        }
        Ok(batches)
    }

    /// The batches of a producer in one file.
    pub fn read(&self, spill: &Spill, producer_id: i64) -> Result<Vec<ForgottenBatch>, LogFault> {
        // Producer ids grow, so this spares new producers the reads of all but the newest files.
        let may_have = (spill.lowest_producer_id..=spill.highest_producer_id).contains(&producer_id);
        let Some(home) = self.home.as_ref().filter(|_| may_have) else { return Ok(Vec::new()) };
        let (file, path) = open(home, spill)?;
        let block_at = |block| read_block(&*file, &path, spill.place_of(block));

        // Finds the first block that does not end before the producer.
        let mut low = 0;
        let mut high = spill.block_count();
        while low < high {
            let middle = low.midpoint(high);
            if block_at(middle)?.last().is_some_and(|last| last.producer_id < producer_id) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        // A producer has fewer batches than a block, so they end in the next block at the latest.
        let mut batches = Vec::new();
        for block in low..spill.block_count().min(low + 2) {
            batches.extend(block_at(block)?);
        }
        batches.retain(|batch| batch.producer_id == producer_id && batch.last_offset < spill.end_offset);
        Ok(batches)
    }
}

fn open(home: &LogFiles, spill: &Spill) -> Result<(Arc<dyn DiskFile>, PathBuf), DiskFault> {
    let path = home.dir().join(spill_name(spill.number));
    let file = home.disk().open(&path, OpenMode::Read);
    let file = file.map_err(|source| DiskFault::new(DiskOp::Open, &*path, source))?;
    Ok((file, path))
}

fn read_block(
    file: &dyn DiskFile,
    path: &Path,
    (position, length): (u64, usize),
) -> Result<Vec<ForgottenBatch>, LogFault> {
    let mut bytes = vec![0; length];
    file.read_exact_at(&mut bytes, position).map_err(|source| DiskFault::new(DiskOp::Read, path, source))?;
    let block = forgotten_batches::decode(&bytes).map_err(|why| LogFault::malformed(path, why))?;
    Ok(block.batches)
}
