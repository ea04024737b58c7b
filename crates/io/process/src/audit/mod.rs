//! The thread that writes the audit log.
//!
//! After a failure it keeps what it could not write, and tries again each second. It takes no further events meanwhile, so
//! these wait in the bounded queue of the [`Audit`].

mod output;
#[cfg(test)]
mod tests;

use std::hash::RandomState;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::time::{Duration, Instant};

use klamm_audit::{Audit, LOG_SETTING, Origin, TopicPatterns};
use tracing::{error, info};

use crate::logging::now_ms;
use output::Output;
pub use output::file_of;

const LOGGER: &str = "klamm.audit";
/// Time between two syncs, and between two attempts after a failure.
const INTERVAL: Duration = Duration::from_secs(1);
/// Maximum time for which the end of the process waits for the last events.
const STOP_TIME_MAX: Duration = Duration::from_secs(3);

/// Dropping it writes the last events and that of the stop.
pub struct AuditWriter {
    pub audit: Audit,
    thread: Option<Running>,
}

struct Running {
    is_stopping: Arc<AtomicBool>,
    wake: SyncSender<()>,
    /// Closed when the thread has ended.
    ended: Receiver<()>,
}

impl AuditWriter {
    /// `target` is the value of `klamm.audit.log`; if it is empty, the log is off. `name` identifies the process in events.
    ///
    /// # Errors
    /// One line: the file cannot be opened.
    pub fn start(target: &str, topics: TopicPatterns, name: &str) -> Result<AuditWriter, String> {
        let target = target.trim();
        if target.is_empty() {
            return Ok(AuditWriter { audit: Audit::default(), thread: None });
        }
        let refusal = |error: io::Error| format!("{LOG_SETTING}: cannot write {target}: {error}");
        let file = file_of(target).map_err(refusal)?;
        let target = &file.as_ref().map_or_else(|| "stdout".to_owned(), |file| file.display().to_string());
        let (output, sequence) = output::open(file, name).map_err(refusal)?;
        let (wake, woken) = mpsc::sync_channel(1);
        let waker = wake.clone();
        let audit =
            Audit::new(topics, RandomState::new(), || now_ms() as i64, move || _ = waker.try_send(()));
        let host = rustix::system::uname().nodename().to_string_lossy().into_owned();
        let origin = Origin { name: name.to_owned(), host };
        let writer = Writer::new(audit.clone(), origin, output, target, sequence);
        let is_stopping = Arc::new(AtomicBool::new(false));
        let must_stop = is_stopping.clone();
        let (ending, ended) = mpsc::channel();
        let run = move || {
            writer.run(&woken, &must_stop);
            drop(ending);
        };
        std::thread::Builder::new().name("klamm-audit".to_owned()).spawn(run).map_err(refusal)?;
        info!(target: LOGGER, "the audit log is written to {target}");
        Ok(AuditWriter { audit, thread: Some(Running { is_stopping, wake, ended }) })
    }
}

impl Drop for AuditWriter {
    fn drop(&mut self) {
        if let Some(Running { is_stopping, wake, ended }) = self.thread.take() {
            is_stopping.store(true, Ordering::Release);
            let _ = wake.try_send(());
            if ended.recv_timeout(STOP_TIME_MAX) == Err(RecvTimeoutError::Timeout) {
                error!(target: LOGGER, "a write to the audit log hangs, so its last events are lost");
            }
        }
    }
}

struct Writer {
    audit: Audit,
    origin: Origin,
    output: Box<dyn Output>,
    target: String,
    /// The number of the last event.
    sequence: u64,
    lines: String,
    /// Number of bytes of `lines` that the output has.
    written: usize,
    is_synced: bool,
    /// The value of [`Audit::lost`] that the ordinary log has.
    logged_lost: u64,
}

impl Writer {
    fn new(audit: Audit, origin: Origin, output: Box<dyn Output>, target: &str, sequence: u64) -> Writer {
        let target = target.to_owned();
        let lines = String::new();
        Writer { audit, origin, output, target, sequence, lines, written: 0, is_synced: true, logged_lost: 0 }
    }

    fn run(mut self, woken: &Receiver<()>, must_stop: &AtomicBool) {
        let mut next_sync = Instant::now();
        while !must_stop.load(Ordering::Acquire) {
            let is_due = next_sync <= Instant::now();
            if is_due {
                next_sync = Instant::now() + INTERVAL;
            }
            self.turn(is_due);
            let _ = woken.recv_timeout(next_sync.saturating_duration_since(Instant::now()));
        }
        self.finish();
    }

    /// Writes the waiting events. Syncs, and the end of a failure, happen only once in an interval.
    fn turn(&mut self, is_interval_over: bool) {
        let written = self.write().and_then(|()| {
            self.take(false);
            self.write()
        });
        let result = written.and_then(|()| if is_interval_over { self.sync() } else { Ok(()) });
        if result.is_err() || is_interval_over {
            self.report(result);
        }
    }

    fn finish(&mut self) {
        self.take(true);
        if let Err(error) = self.write().and_then(|()| self.sync()) {
            let count = self.lines[self.line_start()..].lines().count();
            error!(target: LOGGER, "cannot write {}: {error}; the last {count} lines of the audit log are lost", self.target);
        }
    }

    fn take(&mut self, are_last: bool) {
        for entry in self.audit.take(are_last) {
            self.sequence += 1;
            entry.write_line(&self.origin, self.sequence, &mut self.lines);
        }
    }

    fn write(&mut self) -> io::Result<()> {
        if self.lines.is_empty() {
            return Ok(());
        }
        // The rest of a torn line would be useless in another file.
        if self.output.prepare(now_ms())? {
            self.written = self.line_start();
        }
        while self.written < self.lines.len() {
            match self.output.write(&self.lines.as_bytes()[self.written..]) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => self.written += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
            self.is_synced = false;
        }
        self.lines = String::new();
        self.written = 0;
        Ok(())
    }

    /// Where the first line begins that is not written completely.
    fn line_start(&self) -> usize {
        self.lines.as_bytes()[..self.written].iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1)
    }

    fn sync(&mut self) -> io::Result<()> {
        if !self.is_synced {
            self.output.sync()?;
            self.is_synced = true;
        }
        Ok(())
    }

    fn report(&mut self, result: io::Result<()>) {
        let fault =
            result.err().map(|error| format!("cannot write the audit log to {}: {error}", self.target));
        let is_working = fault.is_none();
        if self.audit.set_write_fault(fault.clone()) {
            match fault {
                Some(fault) => error!(target: LOGGER, "{fault}; events wait in memory until that is full"),
                None => info!(target: LOGGER, "the audit log is written again"),
            }
        }
        let lost = self.audit.lost();
        if is_working && lost > self.logged_lost {
            error!(target: LOGGER, "{} audit events were lost", lost - self.logged_lost);
            self.logged_lost = lost;
        }
    }
}
