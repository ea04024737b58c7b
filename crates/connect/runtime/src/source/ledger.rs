//! Finds the offsets before which the broker has acknowledged all records (Kafka: `SubmittedRecords`).
//!
//! | The oldest entry | Next |
//! |---|---|
//! | records without all their results | the ledger waits |
//! | records that are acknowledged or skipped | their receipts are ready |
//! | records with another failure | all later entries are dropped, so that no later offset is committed |
//! | offsets | they can be committed |

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use klamm_base::SortedMap;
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

enum Entry {
    Records(Run),
    /// With their keys.
    Offsets(Vec<(Bytes, SourceOffset)>),
}

impl Entry {
    fn weight(&self) -> usize {
        match self {
            Entry::Records(run) => run.bytes + run.count * OVERHEAD_BYTES,
            Entry::Offsets(offsets) => offsets.iter().map(|(key, _)| key.len() + 4 * OVERHEAD_BYTES).sum(),
        }
    }
}

/// Returns if a record of this topic is skipped after this fault.
pub type Judge<'a> = &'a dyn Fn(&str, &ProduceFault) -> Result<(), Failure>;

#[derive(Default)]
pub struct Ledger {
    waiting: VecDeque<Entry>,
    /// The weight of `waiting`.
    weight: usize,
    /// Number of records in `waiting`.
    pub active: usize,
    /// Number of records that were acknowledged since the caller has taken it.
    pub written: usize,
    pub receipts: Vec<Receipt>,
    /// The offsets that can be committed, by their keys.
    pub offsets: SortedMap<Bytes, SourceOffset>,
}

impl Ledger {
    pub fn push_records(&mut self, run: Run) {
        self.active += run.count;
        self.push(Entry::Records(run));
    }

    /// They follow all records so far.
    pub fn push_offsets(&mut self, offsets: Vec<(Bytes, SourceOffset)>) {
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
        judge: Judge<'_>,
    ) -> Poll<Result<(), Failure>> {
        while let Some(entry) = self.waiting.pop_front() {
            let weight = entry.weight();
            match entry {
                Entry::Offsets(offsets) => self.offsets.extend(offsets),
                Entry::Records(mut run) => {
                    let Poll::Ready(results) = run.results.as_mut().poll(context) else {
                        self.waiting.push_front(Entry::Records(run));
                        return if self.weight <= bytes_max { Poll::Ready(Ok(())) } else { Poll::Pending };
                    };
                    if let Err(failure) = self.take(&run, &results, judge) {
                        self.waiting = VecDeque::new();
                        self.weight = 0;
                        self.active = 0;
                        return Poll::Ready(Err(failure));
                    }
                }
            }
            self.weight -= weight;
        }
        Poll::Ready(Ok(()))
    }

    fn take(
        &mut self,
        run: &Run,
        results: &[Result<Delivered, ProduceFault>],
        judge: Judge<'_>,
    ) -> Result<(), Failure> {
        for result in results {
            match result {
                Ok(_) => self.written += 1,
                Err(fault) => judge(&run.topic, fault)?,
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
mod tests {
    use std::task::Waker;

    use klamm_connect_api::Fields;
    use tokio::sync::oneshot;

    use super::*;

    type Answer = oneshot::Sender<Result<Delivered, ProduceFault>>;

    /// Adds a record with this token, and the same number as the offset after it.
    fn send(ledger: &mut Ledger, number: u64) -> Answer {
        let (answer, result) = oneshot::channel();
        let results = Box::pin(async { vec![result.await.unwrap()] });
        ledger.push_records(Run {
            topic: "t".into(),
            count: 1,
            bytes: 1000,
            tokens: vec![(0, number)],
            results,
        });
        let offset = Some(Fields::default().with("n", number as i64));
        ledger.push_offsets(vec![("key".into(), SourceOffset { partition: Fields::default(), offset })]);
        answer
    }

    fn acknowledge(answer: Answer) {
        answer.send(Ok(Delivered { partition: 0, offset: 7, timestamp_ms: 0 })).unwrap();
    }

    /// The outcome, the offset that can be committed, and the tokens of the receipts.
    fn poll(ledger: &mut Ledger, bytes_max: usize) -> (Poll<bool>, Option<i64>, Vec<u64>) {
        let judge: Judge<'_> = &|_, fault| match fault {
            ProduceFault::TooLarge { .. } => Ok(()),
            _ => Err(Failure::transient(fault)),
        };
        let polled =
            ledger.poll(&mut Context::from_waker(Waker::noop()), bytes_max, judge).map(|it| it.is_ok());
        let offset = ledger.offsets.values().next().and_then(|it| it.offset.as_ref()?.get("n")?.as_i64());
        (polled, offset, ledger.receipts.iter().map(|receipt| receipt.token).collect())
    }

    #[test]
    fn only_the_acknowledged_prefix_is_committed() {
        let mut ledger = Ledger::default();
        let [first, second, third] = [1, 2, 3].map(|number| send(&mut ledger, number));
        acknowledge(third);
        assert_eq!(poll(&mut ledger, 3000), (Poll::Pending, None, vec![]));
        acknowledge(first);
        assert_eq!(poll(&mut ledger, 3000), (Poll::Ready(true), Some(1), vec![1]));
        assert_eq!((poll(&mut ledger, 0).0, ledger.active), (Poll::Pending, 2));
        second.send(Err(ProduceFault::TooLarge { size: 2, max: 1 })).unwrap();
        assert_eq!(poll(&mut ledger, 0), (Poll::Ready(true), Some(3), vec![1, 3]));
        assert_eq!((ledger.weight, ledger.active, ledger.written), (0, 0, 2));
    }

    #[test]
    fn no_offset_after_a_lost_record_is_committed() {
        let mut ledger = Ledger::default();
        let [first, second, third] = [1, 2, 3].map(|number| send(&mut ledger, number));
        [first, third].into_iter().for_each(acknowledge);
        second.send(Err(ProduceFault::Closed)).unwrap();
        assert_eq!(poll(&mut ledger, 0), (Poll::Ready(false), Some(1), vec![1]));
        assert_eq!(poll(&mut ledger, 0), (Poll::Ready(true), Some(1), vec![1]));
    }
}
