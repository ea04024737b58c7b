//! Starts a thread with a runtime of its own, also from a task of another runtime.

use std::io;
use std::sync::mpsc::sync_channel;
use std::thread::{self, JoinHandle};

use tokio::runtime::{Builder, Runtime};

/// Calls `run` on a new thread.
///
/// # Errors
/// The system has no more threads or file descriptors.
pub fn spawn(
    name: String,
    runtime: &mut Builder,
    run: impl FnOnce(&Runtime) + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    // The runtime is built only when the thread exists. Otherwise a failure would drop it here, which panics in a task.
    let (sender, receiver) = sync_channel(1);
    let thread = thread::Builder::new().name(name).spawn(move || {
        if let Ok(runtime) = receiver.recv() {
            run(&runtime);
        }
    })?;
    // Cannot fail: the thread waits for it.
    let _ = sender.send(runtime.build()?);
    Ok(thread)
}
