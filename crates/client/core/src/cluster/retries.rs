//! The deadline of an operation, and the pauses between its attempts.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::task::coop::unconstrained;
use tokio::time::{Instant, Sleep};

use super::{Cluster, ClusterOptions};
use crate::ClientFault;
use crate::runtime::BoxFuture;
use crate::runtime::clock::bounded;

impl Cluster {
    /// Repeats an attempt after a retriable fault, with growing pauses, until `api_timeout` has passed. Attempts whose
    /// request was not sent do not count towards `retries`.
    ///
    /// # Errors
    /// The first fault that is not retriable, or the last one.
    pub fn retry<T, F: Future<Output = Result<T, ClientFault>>>(
        &self,
        attempt: impl FnMut() -> F,
    ) -> impl Future<Output = Result<T, ClientFault>> {
        self.retry_within(self.options().api_timeout, attempt)
    }

    /// As [`Cluster::retry`], until `timeout` has passed.
    pub(crate) async fn retry_within<T, F: Future<Output = Result<T, ClientFault>>>(
        &self,
        timeout: Duration,
        mut attempt: impl FnMut() -> F,
    ) -> Result<T, ClientFault> {
        let mut retries = Retries::new(self.options(), timeout);
        loop {
            let fault = match retries.until_deadline(pin!(attempt())).await {
                Ok(value) => return Ok(value),
                Err(fault) => fault,
            };
            retries.pause_after(fault).await?;
        }
    }
}

/// The state of one operation between its attempts.
pub(super) struct Retries<'a> {
    options: &'a ClusterOptions,
    timer: Pin<Box<Sleep>>,
    /// Number of failed attempts.
    failures: u32,
    /// Number of failed attempts whose request was sent.
    retries: u32,
    /// The result of the operation if its deadline passes.
    last_fault: ClientFault,
}

impl<'a> Retries<'a> {
    pub fn new(options: &'a ClusterOptions, timeout: Duration) -> Retries<'a> {
        let timer = Box::pin(tokio::time::sleep(bounded(timeout)));
        Retries { options, timer, failures: 0, retries: 0, last_fault: ClientFault::TimedOut { api: None } }
    }

    /// Runs an attempt. At the deadline, returns the fault of the previous attempt.
    pub fn until_deadline<T, F: Future<Output = Result<T, ClientFault>> + ?Sized>(
        &mut self,
        mut attempt: Pin<&mut F>,
    ) -> impl Future<Output = Result<T, ClientFault>> {
        poll_fn(move |context| match attempt.as_mut().poll(context) {
            Poll::Pending => match self.poll_deadline(context) {
                Poll::Ready(fault) => Poll::Ready(Err(fault)),
                Poll::Pending => Poll::Pending,
            },
            ready => ready,
        })
    }

    fn poll_deadline(&mut self, context: &mut Context<'_>) -> Poll<ClientFault> {
        // The deadline also applies to an attempt that uses up the task's budget in every poll.
        pin!(unconstrained(self.timer.as_mut())).poll(context).map(|()| self.last_fault.clone())
    }

    /// Waits until the next attempt is due.
    ///
    /// # Errors
    /// The same fault, if no attempt follows.
    pub fn pause_after(&mut self, fault: ClientFault) -> BoxFuture<'_, Result<(), ClientFault>> {
        Box::pin(async move {
            let pause = self.options.backoff().pause(self.failures);
            let has_time = Instant::now() + pause < self.timer.deadline();
            if !fault.is_retriable() || self.retries >= self.options.retries || !has_time {
                return Err(fault);
            }
            tracing::debug!(%fault, pause_ms = pause.as_millis() as u64, "retrying a request");
            self.retries += u32::from(!fault.is_unsent());
            self.failures += 1;
            self.last_fault = fault;
            tokio::time::sleep(pause).await;
            Ok(())
        })
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::ErrorCode;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Runs attempts that fail with these errors, and then one that hangs. Returns the error and the time of the result.
    async fn fail_with(errors: &[ErrorCode], retries: u32) -> (Option<ErrorCode>, Duration) {
        let cluster = Cluster::new(ClusterOptions {
            retries,
            retry_backoff: SECOND,
            retry_backoff_max: SECOND,
            api_timeout: SECOND * 5,
            ..ClusterOptions::new(Vec::new())
        });
        let (started, mut errors) = (Instant::now(), errors.iter());
        let attempt = || {
            let error = errors.next();
            async move {
                let Some(error) = error else { return std::future::pending().await };
                Err::<(), _>(ClientFault::refused(*error))
            }
        };
        (cluster.retry(attempt).await.err().and_then(|fault| fault.error_code()), started.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn attempts_end_with_a_fatal_fault_the_last_retry_or_the_deadline() {
        use ErrorCode::{InvalidRequest, NotController, NotCoordinator};
        assert_eq!(fail_with(&[NotController, InvalidRequest], 9).await, (Some(InvalidRequest), SECOND));
        assert_eq!(fail_with(&[NotController; 9], 2).await, (Some(NotController), SECOND * 2));
        assert_eq!(fail_with(&[NotController; 9], 9).await, (Some(NotController), SECOND * 4));
        assert_eq!(fail_with(&[NotController, NotCoordinator], 9).await, (Some(NotCoordinator), SECOND * 5));
        assert_eq!(fail_with(&[], 9).await.1, SECOND * 5);
    }
}
