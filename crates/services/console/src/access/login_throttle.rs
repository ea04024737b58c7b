//! Limits the rate at which passwords can be guessed.

use std::hash::{BuildHasher, RandomState};
use std::net::IpAddr;
use std::time::Duration;

use klamm_operations::Result;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until};

/// Minimum time from a failed attempt to the next attempt in its queue.
const PAUSE: Duration = Duration::from_millis(500);
/// Number of queues, among which the addresses are divided. It bounds the rate of all addresses together.
const QUEUES: usize = 32;

#[derive(Default)]
pub struct LoginThrottle {
    /// The time before which no attempt is made.
    queues: [Mutex<Option<Instant>>; QUEUES],
    hasher: RandomState,
}

impl LoginThrottle {
    /// Right credentials wait in the queue too: otherwise the lack of a quick response would reveal wrong ones.
    pub async fn attempt<T>(&self, address: IpAddr, check: impl Future<Output = Result<T>>) -> Result<T> {
        let mut not_before = self.queues[self.hasher.hash_one(address) as usize % QUEUES].lock().await;
        if let Some(time) = *not_before {
            sleep_until(time).await;
        }
        // Set first, because a client can cancel its attempt.
        *not_before = Some(Instant::now() + PAUSE);
        check.await.inspect(|_| *not_before = None)
    }
}
