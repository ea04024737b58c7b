//! Finds the offsets before which the broker has acknowledged all records (Kafka: `SubmittedRecords`).
//!
//! | The oldest entry | Next |
//! |---|---|
//! | records without all their results | all later entries wait |
//! | records that are acknowledged or skipped | their receipts are ready |
//! | records with another failure | all later entries are dropped, so that no later offset is committed |
//! | the same, with independent topics | only the later entries of that topic are dropped |
//! | offsets | they can be committed |

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use klamm_client_core::producer::{Delivered, ProduceFault};
use klamm_connect_api::{Failure, LocalFuture, Receipt, SourceOffset};

/// What a record or an offset costs besides its bytes, so that empty ones are limited too.
const OVERHEAD_BYTES: usize = 64;

/// Consecutive records of one topic.
pub struct Run {
    pub topic: Arc<str>,
    pub count: usize,
    pub bytes: usize,
    /// The index and the token of each record with a receipt.
    pub tokens: Vec<(usize, u64)>,
    pub results: LocalFuture<'static, Vec<Result<Delivered, ProduceFault>>>,
}

/// An offset that waits for the records before it.
pub struct PendingOffset {
    /// Its key in the store.
    pub key: Bytes,
    pub offset: SourceOffset,
    /// The only topic with records of its partition; `None` if it depends on all topics.
    pub topic: Option<Arc<str>>,
}

enum Entry {
    Records(Run),
    /// The offsets after the records so far.
    Offsets(Vec<PendingOffset>),
}

impl Entry {
    /// An estimate of the entry's memory, in bytes.
    fn weight(&self) -> usize {
        match self {
            Entry::Records(run) => run.bytes + run.count * OVERHEAD_BYTES,
            Entry::Offsets(offsets) => {
                offsets.iter().map(|pending| pending.key.len() + 4 * OVERHEAD_BYTES).sum()
            }
        }
    }
}

/// Decides about a record of this topic that was not written. `Ok` means that it is skipped.
pub type SkipOrFail<'a> = &'a dyn Fn(&Arc<str>, &ProduceFault) -> Result<(), Failure>;

/// The records that the producer has got, and the offsets between them, in the order of the polls.
#[derive(Default)]
pub struct SubmittedRecords {
    waiting: VecDeque<Entry>,
    /// Whether the source has named the topics of its offsets, and so can do without one topic.
    pub has_independent_topics: bool,
    /// The topics with a record that is neither written nor skipped.
    failed: BTreeSet<Arc<str>>,
    /// The weight of `waiting`.
    weight: usize,
    /// Number of records in `waiting`.
    pub active: usize,
    /// Number of records that were acknowledged since the caller has taken it.
    pub written: usize,
    pub receipts: Vec<Receipt>,
    /// The offsets that can be committed, by their keys.
    pub offsets: BTreeMap<Bytes, SourceOffset>,
}

impl SubmittedRecords {
    pub fn push_records(&mut self, run: Run) {
        self.active += run.count;
        self.push(Entry::Records(run));
    }

    /// Adds offsets that can be committed when all records so far are acknowledged.
    pub fn push_offsets(&mut self, offsets: Vec<PendingOffset>) {
        if !offsets.is_empty() {
            self.push(Entry::Offsets(offsets));
        }
    }

    fn push(&mut self, entry: Entry) {
        self.weight += entry.weight();
        self.waiting.push_back(entry);
    }

    /// Takes the results that have arrived. It is ready if the remaining entries weigh at most `bytes_max`.
    pub fn poll(
        &mut self,
        context: &mut Context<'_>,
        bytes_max: usize,
        skip_or_fail: SkipOrFail<'_>,
    ) -> Poll<Result<(), Failure>> {
        while let Some(entry) = self.waiting.pop_front() {
            let weight = entry.weight();
            match entry {
                Entry::Offsets(offsets) => self.release(offsets),
                Entry::Records(run) if self.failed.contains(&run.topic) => self.active -= run.count,
                Entry::Records(mut run) => {
                    let Poll::Ready(results) = run.results.as_mut().poll(context) else {
                        self.waiting.push_front(Entry::Records(run));
                        return if self.weight <= bytes_max { Poll::Ready(Ok(())) } else { Poll::Pending };
                    };
                    if let Err(failure) = self.apply_results(&run, &results, skip_or_fail) {
                        self.weight -= weight;
                        self.fail(run);
                        return Poll::Ready(Err(failure));
                    }
                }
            }
            self.weight -= weight;
        }
        Poll::Ready(Ok(()))
    }

    fn release(&mut self, offsets: Vec<PendingOffset>) {
        for PendingOffset { key, offset, topic } in offsets {
            if self.failed.is_empty() || topic.is_some_and(|topic| !self.failed.contains(&topic)) {
                self.offsets.insert(key, offset);
            }
        }
    }

    fn fail(&mut self, run: Run) {
        self.active -= run.count;
        self.failed.insert(run.topic);
        if !self.has_independent_topics {
            self.waiting = VecDeque::new();
            self.weight = 0;
            self.active = 0;
        }
    }

    fn apply_results(
        &mut self,
        run: &Run,
        results: &[Result<Delivered, ProduceFault>],
        skip_or_fail: SkipOrFail<'_>,
    ) -> Result<(), Failure> {
        for result in results {
            match result {
                Ok(_) => self.written += 1,
                Err(fault) => skip_or_fail(&run.topic, fault)?,
            }
        }
        for &(index, token) in &run.tokens {
            if let Some(Ok(Delivered { partition, offset, .. })) = results.get(index) {
                self.receipts.push(Receipt { token, partition: *partition, offset: *offset });
            }
        }
        self.active -= run.count;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
