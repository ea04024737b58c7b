//! Runs the code of plug-ins on threads of their own, so that a panic or a blocking call affects nothing else.

use std::any::Any;
use std::cell::Cell;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use klamm_client_core::runtime::BoxFuture;
use klamm_connect_api::{Failure, LocalFuture};
use tokio::sync::oneshot;
use tokio::task::LocalSet;

use super::{Command, Instance};
use crate::event::State;

/// Makes a future on the thread that runs it, because the futures of plug-ins are not `Send`.
pub type Work<T> = Box<dyn FnOnce() -> LocalFuture<'static, T> + Send>;

/// Maximum time for the step of [`set_last_step`].
const LAST_STEP_TIME_MAX: Duration = Duration::from_secs(1);

thread_local! {
    static LAST_STEP: Cell<Option<LocalFuture<'static, ()>>> = const { Cell::new(None) };
}

/// Sets what this thread does if its work is dropped because it is abandoned. The step must neither write nor commit.
pub fn set_last_step(step: Option<LocalFuture<'static, ()>>) {
    LAST_STEP.set(step);
}

/// Runs the work of an instance until it ends, panics or is abandoned.
pub fn spawn(instance: Arc<Instance>, work: Work<()>) {
    let watched = instance.clone();
    let guarded: Work<()> = Box::new(move || Box::pin(unless_abandoned(watched, work())));
    // The name of a thread cannot contain a null character.
    let name = instance.to_string().replace('\0', "");
    let running = instance.clone();
    let spawned = std::thread::Builder::new().name(name).spawn(move || {
        let outcome = block_on(guarded);
        report_end(&running, outcome);
    });
    if let Err(error) = spawned {
        report_end(&instance, Err(format!("cannot start a thread: {error}")));
    }
}

fn report_end(instance: &Instance, outcome: Result<(), String>) {
    if let Err(trace) = outcome {
        instance.report(State::Failed, Some(&trace));
    }
    instance.note_end();
}

/// Runs the work of a request on a new thread. `what` names it in messages.
///
/// The work is dropped when the caller no longer waits for its result.
pub fn run_request<T: Send + 'static>(
    what: &'static str,
    timeout: Duration,
    work: Work<T>,
) -> BoxFuture<'static, Result<T, Failure>> {
    let (mut sender, receiver) = oneshot::channel();
    let answer: Work<()> = Box::new(move || {
        Box::pin(async move {
            let local = LocalSet::new();
            tokio::select! {
                result = local.run_until(work()) => drop(sender.send(result)),
                () = sender.closed() => {}
            }
        })
    });
    let thread = std::thread::Builder::new().name(what.to_owned()).spawn(move || drop(block_on(answer)));
    Box::pin(async move {
        thread.map_err(|error| Failure::transient(format!("cannot start a thread for {what}: {error}")))?;
        match tokio::time::timeout(timeout, receiver).await {
            Ok(Ok(result)) => Ok(result),
            // The sender was dropped without a result. The message of the panic is left out, because it may
            // contain secrets.
            Ok(Err(_)) => {
                Err(Failure::fatal(format!("{what} has panicked; see the worker's standard error")))
            }
            Err(_) => Err(Failure::transient(format!("{what} has not ended within {} s", timeout.as_secs()))),
        }
    })
}

/// Runs work on a new runtime. The error says that it has panicked, or that the runtime could not start.
fn block_on(work: Work<()>) -> Result<(), String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| format!("cannot start a runtime: {error}"))?;
    let outcome = catch_unwind(AssertUnwindSafe(|| runtime.block_on(async { work().await })));
    // After a panic the last step is still set, and its clients must be dropped on their runtime.
    runtime.block_on(async { set_last_step(None) });
    // A blocking call of the plug-in may never return.
    runtime.shutdown_background();
    outcome.map_err(|panic| format!("panic: {}", text_of(&*panic)))
}

fn text_of(panic: &(dyn Any + Send)) -> &str {
    if let Some(text) = panic.downcast_ref::<String>() {
        return text;
    }
    panic.downcast_ref::<&str>().copied().unwrap_or("no message")
}

/// Runs `work` until it ends or the instance is abandoned, and then the step of [`set_last_step`].
///
/// The command is also checked after each poll, because the poll may have blocked for a long time. The
/// runtime then ends before the producer sends the records that the poll has appended.
async fn unless_abandoned(instance: Arc<Instance>, mut work: LocalFuture<'static, ()>) {
    let mut abandoned = pin!(instance.until(|command| command == Command::Abandon));
    poll_fn(|context| {
        let is_over = abandoned.as_mut().poll(context).is_ready()
            || work.as_mut().poll(context).is_ready()
            || instance.command() == Command::Abandon;
        if is_over { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    drop(work);
    if let Some(step) = LAST_STEP.take() {
        let _ = tokio::time::timeout(LAST_STEP_TIME_MAX, step).await;
    }
}
