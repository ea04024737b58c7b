//! Runs work that may hang in a file system. The caller stops waiting after a time without progress. A thread that hangs
//! keeps its place, so their number is limited.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use klamm_base::lock::Mutex;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};

use crate::fault::Failure;

/// A limited number of the runtime's blocking threads.
pub struct Threads {
    places: Arc<Semaphore>,
    /// Maximum time to wait for a thread, and then for progress.
    patience: Duration,
}

/// Connects work with the caller that waits for it.
pub struct Watch {
    last_progress: Mutex<Instant>,
    is_abandoned: AtomicBool,
}

impl Watch {
    /// Reports progress. Fails if the caller does not wait any more: the work must then end.
    pub fn advance(&self) -> Result<(), Failure> {
        *self.last_progress.lock() = Instant::now();
        match self.is_abandoned.load(Relaxed) {
            true => Err(Failure::unavailable("the request has been given up")),
            false => Ok(()),
        }
    }
}

/// The caller's side of a [`Watch`].
struct Waiting(Arc<Watch>);

impl Drop for Waiting {
    fn drop(&mut self) {
        self.0.is_abandoned.store(true, Relaxed);
    }
}

impl Threads {
    pub fn new(count_max: usize, patience: Duration) -> Threads {
        Threads { places: Arc::new(Semaphore::new(count_max)), patience }
    }

    /// Returns the result of `work`, or `Unavailable` if it hangs.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Watch) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let result = Arc::new(Mutex::new(None));
        let shared = result.clone();
        self.run_boxed(Box::new(move |watch| *shared.lock() = Some(work(watch)))).await?;
        let result = result.lock().take();
        result.unwrap_or_else(|| Err(Failure::unavailable("the thread of the request has failed")))
    }

    async fn run_boxed(&self, work: Box<dyn FnOnce(&Watch) + Send>) -> Result<(), Failure> {
        let Ok(Ok(place)) = timeout(self.patience, self.places.clone().acquire_owned()).await else {
            return Err(self.hanging("earlier requests have occupied all threads for the file system"));
        };
        let watch = Arc::new(Watch { last_progress: Mutex::new(Instant::now()), is_abandoned: false.into() });
        let waiting = Waiting(watch.clone());
        let mut task = tokio::task::spawn_blocking(move || {
            let _place = place;
            if watch.advance().is_ok() {
                work(&watch);
            }
        });
        loop {
            let last = *waiting.0.last_progress.lock();
            if timeout_at(last + self.patience, &mut task).await.is_ok() {
                return Ok(());
            }
            if *waiting.0.last_progress.lock() == last {
                return Err(self.hanging("the file system has not responded"));
            }
        }
    }

    fn hanging(&self, what: &str) -> Failure {
        Failure::unavailable(format!(
            "{what} for {} ms; check the disk or the mount",
            self.patience.as_millis()
        ))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;
    use crate::tests::with_patience;

    #[test]
    fn work_that_hangs_is_given_up_and_keeps_its_thread() {
        with_patience(100, async |patience| {
            let threads = Threads::new(1, patience);
            let ((release, released), (report, reported)) = (mpsc::channel::<()>(), mpsc::channel());
            let hanging = threads.run(move |watch| {
                let _ = released.recv();
                report.send(watch.advance().is_ok()).map_err(Failure::of_content)
            });
            let failure = hanging.await.expect_err("it hangs");
            assert!(failure.is_temporary() && failure.cause.contains("has not responded"), "{failure:?}");
            let failure = threads.run(|_| Ok(())).await.expect_err("no thread is free");
            assert!(failure.is_temporary() && failure.cause.contains("all threads"), "{failure:?}");
            drop(release);
            assert_eq!(reported.recv(), Ok(false), "the work learns that it was given up");
            assert_eq!(threads.run(|_| Ok(7)).await.expect("the thread is free"), 7);
        });
    }

    #[test]
    fn slow_work_that_reports_progress_ends() {
        with_patience(100, async |patience| {
            let slow = move |watch: &Watch| {
                (0..8).try_for_each(|_| {
                    std::thread::sleep(patience / 4);
                    watch.advance()
                })
            };
            assert!(Threads::new(1, patience).run(slow).await.is_ok());
        });
    }
}
