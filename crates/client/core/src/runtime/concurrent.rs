//! Futures that run concurrently on the caller's task.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;

enum Slot<F: Future> {
    Running(Pin<Box<F>>),
    Ended(F::Output),
}

/// Runs all futures to their end. The outputs are in the order of the futures.
pub async fn join_all<F: Future>(futures: Vec<F>) -> Vec<F::Output> {
    // Plain loops, because each caller compiles its own copy of every iterator adapter.
    let mut slots = Vec::with_capacity(futures.len());
    let mut running = futures.len();
    for future in futures {
        slots.push(Slot::Running(Box::pin(future)));
    }
    poll_fn(|context| {
        for slot in &mut slots {
            if let Slot::Running(future) = slot
                && let Poll::Ready(output) = future.as_mut().poll(context)
            {
                *slot = Slot::Ended(output);
                running -= 1;
            }
        }
        if running == 0 { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    let mut outputs = Vec::with_capacity(slots.len());
    for slot in slots {
        if let Slot::Ended(output) = slot {
            outputs.push(output);
        }
    }
    outputs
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
    let mut running: Vec<Pin<Box<F>>> = Vec::new();
    let mut last_error = None;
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
