//! Starts the threads of an instance, does its periodic work, and closes its state after the last thread.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use super::process::Process;
use super::{global, upkeep, worker};
use crate::error::{Error, ErrorKind, Result};

/// Tasks are not `Send`, so a thread creates its own future.
type Job = Box<dyn FnOnce(Arc<Process>) -> Pin<Box<dyn Future<Output = ()>>> + Send>;

pub fn start(process: &Arc<Process>, idle_after: Option<Duration>) -> Result<()> {
    upkeep::report_state(process)?;
    let process = process.clone();
    let thread =
        std::thread::Builder::new().name("streams".to_owned()).spawn(move || supervise(&process, idle_after));
    thread.map(drop).map_err(|cause| no_thread(&cause))
}

fn no_thread(cause: &std::io::Error) -> Error {
    Error::new(ErrorKind::Config, format!("cannot start a thread; check num.stream.threads: {cause}"))
}

fn supervise(process: &Arc<Process>, idle_after: Option<Duration>) {
    let mut threads = Vec::new();
    match process.globals.is_empty() {
        true => process.board.send_modify(|board| board.are_globals_loaded = true),
        false => threads.extend(spawn(
            process,
            "streams-global".to_owned(),
            Box::new(|it| Box::pin(global::run(it))),
        )),
    }
    for thread in 0..process.settings.threads {
        let job: Job = Box::new(move |process| Box::pin(worker::run(process, thread)));
        threads.extend(spawn(process, format!("streams-{}", thread + 1), job));
    }
    run(process, Box::new(move |process| Box::pin(keep_up(process, idle_after))));
    for thread in threads {
        // `run` has caught and reported a panic.
        let _ = thread.join();
    }
    run(process, Box::new(|process| Box::pin(leave(process))));
    if let Err(cause) = process.state.close() {
        process.fail(upkeep::state_failure(&cause));
    }
    process.board.send_modify(|board| board.is_stopped = true);
}

fn spawn(process: &Arc<Process>, name: String, job: Job) -> Option<JoinHandle<()>> {
    let shared = process.clone();
    let spawned = std::thread::Builder::new().name(name).spawn(move || run(&shared, job));
    spawned.map_err(|cause| process.fail(no_thread(&cause))).ok()
}

fn run(process: &Arc<Process>, job: Job) {
    let runtime = match tokio::runtime::Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(cause) => return process.fail(no_thread(&cause)),
    };
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| runtime.block_on(job(process.clone())))) {
        let text =
            panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        process.fail(Error::new(
            ErrorKind::State,
            format!("a thread has panicked: {}", text.unwrap_or("no message")),
        ));
    }
    // A lookup of a host name may still block.
    runtime.shutdown_background();
}

async fn leave(process: Arc<Process>) {
    if let Some(seat) = &process.seat {
        seat.leave().await;
    }
}

async fn keep_up(process: Arc<Process>, idle_after: Option<Duration>) {
    let cluster = process.settings.clients.admin.cluster("admin");
    let ended = tokio::select! {
        () = process.closing() => Ok(()),
        ended = upkeep::tend_state(&process) => ended,
        ended = upkeep::watch_topics(&process, &cluster) => ended,
        ended = upkeep::watch_inputs(&process, &cluster, idle_after.unwrap_or_default()), if idle_after.is_some() => ended,
    };
    if let Err(error) = ended {
        process.fail(error);
    }
}
