//! Limits the time for which a thread writes: by its transaction, or else by proofs that it still has its tasks.

use std::pin::pin;
use std::time::{Duration, Instant};

use super::gate::Gate;
use super::interruption::{Interruption, Outcome};

/// Maximum age of the last proof of membership for writes without a transaction. Sessions last longer.
pub const AGE_MAX: Duration = Duration::from_secs(2);
/// Maximum time for a proof, during which the producer retries. It is less than half of the default session.
const PROOF_TIMEOUT: Duration = Duration::from_secs(20);
/// Minimum time for writing between slow proofs.
const TURN_MIN: Duration = Duration::from_millis(100);

/// A commit that the group has accepted. A thread that was paused or cut off would otherwise overwrite the changelogs of
/// its successor.
pub struct Proof {
    pub sent_at: Instant,
    /// That of the current producer.
    pub gate: Gate,
}

impl Proof {
    pub fn new(sent_at: Instant) -> Proof {
        Proof { sent_at, gate: Gate::default() }
    }

    /// The time for which records may still be sent.
    pub fn rest(&self) -> Duration {
        AGE_MAX.saturating_sub(self.sent_at.elapsed())
    }

    /// Lets `write` continue only while `prove` succeeds. Both never run together, so a later commit is the last one.
    /// After a failure the gate closes with the last proof.
    pub async fn guard<T>(
        &mut self,
        prove: impl AsyncFn() -> Outcome,
        write: impl Future<Output = Outcome<T>>,
    ) -> Outcome<T> {
        let mut write = pin!(write);
        loop {
            let until = self.renew(&prove).await?;
            self.gate.open(Some(until));
            tokio::select! {
                biased;
                () = tokio::time::sleep_until(until.into()) => {}
                written = &mut write => return written.inspect(|_| self.gate.open(None)),
            }
        }
    }

    /// Returns the time until which records may be sent.
    async fn renew(&mut self, prove: &impl AsyncFn() -> Outcome) -> Outcome<Instant> {
        // The process may have been paused before it read the first response.
        for _ in 0..2 {
            if !self.rest().is_zero() {
                return Ok(self.sent_at + AGE_MAX);
            }
            let sent_at = Instant::now();
            within(PROOF_TIMEOUT, "the group has not confirmed the membership", prove()).await?;
            self.sent_at = sent_at;
        }
        Ok((self.sent_at + AGE_MAX).max(Instant::now() + TURN_MIN))
    }
}

pub async fn within<T>(time: Duration, failed: &str, work: impl Future<Output = Outcome<T>>) -> Outcome<T> {
    let too_late = |_| Interruption::Retry(format!("{failed} within {} ms", time.as_millis()));
    tokio::time::timeout(time, work).await.map_err(too_late)?
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    async fn refuse() -> Outcome {
        Err(Interruption::Retry("removed".to_owned()))
    }

    #[tokio::test]
    async fn nothing_is_written_with_an_old_proof() {
        let (mut proof, has_written) = (Proof::new(Instant::now() - AGE_MAX), Cell::new(false));
        let write = || async {
            has_written.set(true);
            Ok(())
        };
        assert!(proof.guard(refuse, write()).await.is_err() && !has_written.get());
        assert!(proof.guard(async || Ok(()), write()).await.is_ok() && has_written.get());
    }

    #[tokio::test]
    async fn a_write_that_waits_ends_with_the_membership() {
        let mut proof = Proof::new(Instant::now() - (AGE_MAX - TURN_MIN));
        assert!(proof.guard::<()>(refuse, std::future::pending()).await.is_err());
        let context = std::task::Context::from_waker(std::task::Waker::noop());
        assert!(proof.gate.poll_open(&context).is_pending());
    }
}
