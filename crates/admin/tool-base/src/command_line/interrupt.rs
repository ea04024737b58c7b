//! Signals that end commands which would run forever (Java: shutdown hooks), and SIGQUIT, which commands ignore.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Shells add this to the number of the signal that ended a process.
const SIGNAL_EXIT: u8 = 128;

/// SIGINT and SIGTERM, caught from now on.
pub struct Interrupts {
    interrupt: Signal,
    terminate: Signal,
}

impl Interrupts {
    /// Must be called on a runtime.
    ///
    /// # Errors
    /// An error of the operating system.
    pub fn watch() -> io::Result<Interrupts> {
        Ok(Interrupts {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
        })
    }

    /// Waits for a signal, and returns its exit code.
    pub async fn next(&mut self) -> u8 {
        let kind = tokio::select! {
            _ = self.interrupt.recv() => SignalKind::interrupt(),
            _ = self.terminate.recv() => SignalKind::terminate(),
        };
        SIGNAL_EXIT.saturating_add(u8::try_from(kind.as_raw_value()).unwrap_or(0))
    }
}

/// Makes this process ignore SIGQUIT: support scripts send it to Java programs for a thread dump.
///
/// # Errors
/// An error of the operating system.
pub fn survive_quit() -> io::Result<()> {
    // The signal is still caught after the end of the runtime.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
    let _entered = runtime.enter();
    signal(SignalKind::quit()).map(drop)
}
