//! Background work of a member.

use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::runtime::{BoxFuture, background};

/// A background task, which is aborted when this is dropped.
pub struct Task<T> {
    handle: JoinHandle<()>,
    /// The task's output. It is separate from the handle, so that tokio's task is compiled for one type only.
    output: oneshot::Receiver<T>,
}

impl<T: Send + 'static> Task<T> {
    pub fn spawn(work: impl Future<Output = T> + Send + 'static) -> Task<T> {
        Task::spawn_on(&Handle::current(), Box::pin(work))
    }

    /// Runs on the thread of [`background`], and so also while the application computes.
    pub fn spawn_in_background(work: impl Future<Output = T> + Send + 'static) -> Task<T> {
        Task::spawn_on(&background::runtime(), Box::pin(work))
    }

    fn spawn_on(runtime: &Handle, work: BoxFuture<'static, T>) -> Task<T> {
        let (sender, output) = oneshot::channel();
        let task: BoxFuture<'static, ()> = Box::pin(async { drop(sender.send(work.await)) });
        Task { handle: runtime.spawn(task), output }
    }

    /// Waits for the end of a task and removes it. Without a task, it never returns.
    pub async fn end_of(slot: &mut Option<Task<T>>) -> T {
        let Some(task) = slot else { return std::future::pending().await };
        let ended = task.ended().await;
        *slot = None;
        ended
    }

    /// Waits for the end of the task. Must not be called again after it has returned.
    pub async fn ended(&mut self) -> T {
        (&mut self.handle).await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        self.output.try_recv().unwrap_or_else(|_| unreachable!("a task sends its output before it ends"))
    }
}

impl<T> Drop for Task<T> {
    fn drop(&mut self) {
        self.handle.abort();
    }
}
