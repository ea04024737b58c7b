//! Background work of a member.

use tokio::task::JoinHandle;

use crate::runtime::background;

/// A background task, which is aborted when this is dropped.
pub struct Task<T>(JoinHandle<T>);

impl<T: Send + 'static> Task<T> {
    pub fn spawn(work: impl Future<Output = T> + Send + 'static) -> Task<T> {
        Task(tokio::spawn(work))
    }

    /// Runs on the thread of [`background`], while the application computes, too.
    pub fn spawn_in_background(work: impl Future<Output = T> + Send + 'static) -> Task<T> {
        Task(background::runtime().spawn(work))
    }

    /// Waits for the end of a task and removes it. Without a task, it never returns.
    pub async fn end_of(slot: &mut Option<Task<T>>) -> T {
        let Some(task) = slot else { return std::future::pending().await };
        let ended = task.ended().await;
        *slot = None;
        ended
    }

    /// Waits for the end; may be called once more only if it was not reached.
    pub async fn ended(&mut self) -> T {
        (&mut self.0).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}
