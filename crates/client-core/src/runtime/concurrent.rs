//! Futures that run concurrently on the caller's task.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;

/// Runs all futures to their end. The outputs are in the order of the futures.
pub async fn join_all<F: Future>(futures: Vec<F>) -> Vec<F::Output> {
    let mut running: Vec<(usize, Pin<Box<F>>)> = futures.into_iter().map(Box::pin).enumerate().collect();
    let mut outputs: Vec<(usize, F::Output)> = Vec::with_capacity(running.len());
    poll_fn(|context| {
        running.retain_mut(|(place, future)| match future.as_mut().poll(context) {
            Poll::Ready(output) => {
                outputs.push((*place, output));
                false
            }
            Poll::Pending => true,
        });
        if running.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    outputs.sort_unstable_by_key(|(place, _)| *place);
    outputs.into_iter().map(|(_, output)| output).collect()
}

/// Returns the first success. The next attempt starts when one has failed, or `head_start` after the previous one;
/// earlier attempts continue meanwhile (RFC 8305).
///
/// # Errors
/// The last error when every attempt has failed; `None` without attempts.
pub async fn first_ok<T, E, F: Future<Output = Result<T, E>>>(
    attempts: Vec<F>,
    head_start: Duration,
) -> Result<T, Option<E>> {
    let mut attempts = attempts.into_iter().peekable();
    let (mut running, mut last_error): (Vec<Pin<Box<F>>>, _) = (Vec::new(), None);
    loop {
        running.extend(attempts.next().map(Box::pin));
        if running.is_empty() {
            return Err(last_error);
        }
        let finished = pin!(poll_fn(|context| {
            let finished = running.iter_mut().enumerate().find_map(|(place, attempt)| {
                match attempt.as_mut().poll(context) {
                    Poll::Ready(outcome) => Some((place, outcome)),
                    Poll::Pending => None,
                }
            });
            match finished {
                Some((place, outcome)) => {
                    drop(running.remove(place));
                    Poll::Ready(outcome)
                }
                None => Poll::Pending,
            }
        }));
        let finished = match attempts.peek() {
            Some(_) => tokio::time::timeout(head_start, finished).await.ok(),
            None => Some(finished.await),
        };
        match finished {
            Some(Ok(value)) => return Ok(value),
            Some(Err(error)) => last_error = Some(error),
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn all_futures_run_concurrently() {
        let started = Instant::now();
        let wait = |seconds: u32| async move {
            sleep(SECOND * seconds).await;
            seconds
        };
        assert_eq!(join_all([3, 1, 2].map(wait).into()).await, [3, 1, 2]);
        assert_eq!(started.elapsed(), SECOND * 3);
        assert!(join_all(Vec::<std::future::Ready<()>>::new()).await.is_empty());
    }

    /// Attempts as (seconds until the end, whether it is a success).
    async fn race(attempts: &[(u32, bool)]) -> (Result<usize, Option<usize>>, Duration) {
        let started = Instant::now();
        let attempts = attempts.iter().enumerate().map(|(place, (seconds, succeeds))| async move {
            sleep(SECOND * *seconds).await;
            if *succeeds { Ok(place) } else { Err(place) }
        });
        (first_ok(attempts.collect(), SECOND * 2).await, started.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_attempt_does_not_wait_for_one_that_hangs() {
        assert_eq!(race(&[(1, true), (0, true)]).await, (Ok(0), SECOND));
        assert_eq!(race(&[(0, false), (0, false), (1, true)]).await, (Ok(2), SECOND));
        assert_eq!(race(&[(60, true), (1, true)]).await, (Ok(1), SECOND * 3));
        assert_eq!(race(&[(3, true), (60, true)]).await, (Ok(0), SECOND * 3));
        assert_eq!(race(&[(3, false), (0, false)]).await, (Err(Some(0)), SECOND * 3));
        assert_eq!(race(&[]).await, (Err(None), Duration::ZERO));
    }
}
