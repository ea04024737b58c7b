//! The results of records, which their batch shares with the application.

use std::future::Future;
use std::ops::Range;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};

use klamm_base::TopicPartition;

use super::record::{Delivered, ProduceFault};

/// Called once for each record with its offset, which is -1 if the broker has sent none, or with its fault.
pub type OnDelivery = Arc<dyn Fn(&TopicPartition, Result<i64, &ProduceFault>) + Send + Sync>;

/// Offset of the first record, and the time that the broker has set; each -1 if the broker sent none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    pub base_offset: i64,
    pub append_time_ms: i64,
}

impl Appended {
    /// The result of the record after `count` others.
    pub fn after(self, count: usize) -> Appended {
        let base_offset = if self.base_offset < 0 { -1 } else { self.base_offset + count as i64 };
        Appended { base_offset, ..self }
    }
}

/// The results of the records of a batch, by their places in it.
pub struct BatchResults {
    pub partition: TopicPartition,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    outcomes: Vec<Outcome>,
    /// Number of entries of `outcomes` that [`BatchResults::take_unreported`] has returned.
    reported: usize,
    /// Number of failed records whose [`Delivery`] has not returned the fault.
    unseen: usize,
    /// One slot for each [`Delivery`] that had to wait.
    wakers: Vec<Option<Waker>>,
}

/// The result of consecutive records.
#[derive(Clone)]
pub struct Outcome {
    pub places: Range<usize>,
    pub result: Result<Appended, ProduceFault>,
}

impl BatchResults {
    pub fn new(partition: TopicPartition) -> BatchResults {
        BatchResults { partition, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Gives these records their results. Each record gets one.
    pub fn complete(&self, outcomes: impl IntoIterator<Item = Outcome>) {
        let mut state = self.state();
        for outcome in outcomes {
            state.unseen += if outcome.result.is_err() { outcome.places.len() } else { 0 };
            state.outcomes.push(outcome);
        }
        let wakers: Vec<Waker> = state.wakers.iter_mut().filter_map(Option::take).collect();
        drop(state);
        wakers.into_iter().for_each(Waker::wake);
    }

    /// The results that were added since the last call.
    pub fn take_unreported(&self) -> Vec<Outcome> {
        let state = &mut *self.state();
        state.outcomes[std::mem::replace(&mut state.reported, state.outcomes.len())..].to_vec()
    }

    /// The first fault, if the application has not seen all of them.
    pub fn unseen_fault(&self) -> Option<ProduceFault> {
        let state = self.state();
        state.outcomes.iter().filter(|_| state.unseen > 0).find_map(|outcome| outcome.result.clone().err())
    }
}

/// A record without a result yet. As a future, it returns the result.
pub struct Delivery {
    results: Arc<BatchResults>,
    place: usize,
    timestamp_ms: i64,
    slot: Option<usize>,
}

impl Delivery {
    pub(super) fn new(results: Arc<BatchResults>, place: usize, timestamp_ms: i64) -> Delivery {
        Delivery { results, place, timestamp_ms, slot: None }
    }

    pub fn partition(&self) -> i32 {
        self.results.partition.partition
    }

    pub fn topic_partition(&self) -> &TopicPartition {
        &self.results.partition
    }

    /// Waits for the result.
    ///
    /// # Errors
    /// [`ProduceFault`]
    pub async fn delivered(self) -> Result<Delivered, ProduceFault> {
        self.await
    }
}

impl Future for Delivery {
    type Output = Result<Delivered, ProduceFault>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let Delivery { results, place, timestamp_ms, slot } = self.get_mut();
        let state = &mut *results.state();
        let Some(outcome) = state.outcomes.iter().find(|outcome| outcome.places.contains(place)) else {
            let slot = *slot.get_or_insert_with(|| {
                state.wakers.push(None);
                state.wakers.len() - 1
            });
            state.wakers[slot] = Some(context.waker().clone());
            return Poll::Pending;
        };
        state.unseen = state.unseen.saturating_sub(usize::from(outcome.result.is_err()));
        Poll::Ready(outcome.result.clone().map(|appended| {
            let Appended { base_offset: offset, append_time_ms } =
                appended.after(*place - outcome.places.start);
            let timestamp_ms = if append_time_ms < 0 { *timestamp_ms } else { append_time_ms };
            Delivered { partition: results.partition.partition, offset, timestamp_ms }
        }))
    }
}

/// Failed batches of which the application may not know.
#[derive(Default)]
pub struct Failures {
    batches: Vec<Arc<BatchResults>>,
    /// The first fault for which `batches` had no room.
    overflow: Option<(TopicPartition, ProduceFault)>,
}

impl Failures {
    const BATCHES_MAX: usize = 1024;

    pub fn add(&mut self, results: Arc<BatchResults>) {
        if self.batches.len() == Failures::BATCHES_MAX {
            self.batches.retain(|results| results.unseen_fault().is_some());
        }
        if self.batches.len() == Failures::BATCHES_MAX {
            self.overflow = self.take();
        }
        self.batches.push(results);
    }

    /// The first fault that no [`Delivery`] has returned. Forgets all.
    pub fn take(&mut self) -> Option<(TopicPartition, ProduceFault)> {
        let Failures { batches, overflow } = std::mem::take(self);
        overflow.or_else(|| {
            batches.iter().find_map(|results| Some((results.partition.clone(), results.unseen_fault()?)))
        })
    }
}
