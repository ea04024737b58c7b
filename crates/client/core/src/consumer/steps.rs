//! The parts of a poll, for a caller that has its own loop and its own buffer for each partition.

use klamm_base::TopicPartition;
use tokio::time::timeout_at;

use super::{ConsumedRecord, Consumer, ReadFault};
use crate::runtime::BoxFuture;

#[doc(hidden)]
impl Consumer {
    /// Applies the responses that have arrived, and sends the requests that are due. Returns whether there are records.
    ///
    /// # Errors
    /// As [`Consumer::poll`].
    pub fn exchange(&mut self) -> Result<bool, ReadFault> {
        while let Some(ended) = self.requests.try_join_next() {
            self.take_event(ended);
        }
        self.send_requests();
        if self.buffer.has_records() { Ok(true) } else { self.fault.take().map_or(Ok(false), Err) }
    }

    /// Waits until [`Consumer::exchange`] has work. Unlike a poll, it also ends after a response without records, which
    /// can move a position or the end of a partition. The future may be dropped.
    pub fn responded(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let due = self.send_requests();
            if self.buffer.has_records() || self.fault.is_some() {
                return;
            }
            let next = async {
                match self.requests.join_next().await {
                    Some(ended) => ended,
                    None => std::future::pending().await,
                }
            };
            let ended = match due {
                Some(due) => timeout_at(due, next).await.ok(),
                None => Some(next.await),
            };
            if let Some(ended) = ended {
                self.take_event(ended);
            }
        })
    }

    /// Passes up to `max` records that have arrived to `accept`. Those of a partition follow each other.
    pub fn drain(&mut self, max: usize, accept: &mut dyn FnMut(ConsumedRecord)) {
        self.take(max, |record| {
            accept(record);
            None
        });
    }

    /// Requests no more records of a partition, or again. Unlike a pause, this discards none that have arrived.
    pub fn hold(&mut self, partition: &TopicPartition, is_held: bool) {
        match is_held {
            true => self.held.insert(partition.clone()),
            false => self.held.remove(partition),
        };
    }
}
