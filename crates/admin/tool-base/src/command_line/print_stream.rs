//! Standard output and error as Java's `System.out` and `System.err`: a reader that closes the pipe early
//! (`kafka-topics --list | grep -q NAME`) neither stops a command nor changes its exit code.

use std::fmt;
use std::io::{self, ErrorKind, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Duration;

/// Pause before the next attempt when a pipe that another program made non-blocking is full.
const FULL_PIPE_PAUSE: Duration = Duration::from_millis(2);

/// First error of a stream, shared with the caller of the command.
pub type FirstError = Arc<OnceLock<io::Error>>;

/// Set while a command handles errors of standard output itself (Java: `PrintStream.checkError`).
pub type ChecksErrors = Arc<AtomicBool>;

/// Writes bytes until an error, and discards them after it. Writing never fails (Java: `PrintStream`), unless the
/// command asks for errors.
pub struct PrintStream<W> {
    stream: W,
    /// Something was written since the last flush. An unused stream is left alone: a thread of the command may hold it.
    is_used: bool,
    first_error: FirstError,
    checks_errors: ChecksErrors,
}

impl<W: Write> PrintStream<W> {
    pub fn new(stream: W) -> PrintStream<W> {
        PrintStream {
            stream,
            is_used: false,
            first_error: FirstError::default(),
            checks_errors: ChecksErrors::default(),
        }
    }

    /// Set once a write has failed.
    pub fn first_error(&self) -> FirstError {
        self.first_error.clone()
    }

    pub fn checks_errors(&self) -> ChecksErrors {
        self.checks_errors.clone()
    }

    /// Repeats `attempt` while it is interrupted or the pipe is full.
    fn attempt<T>(
        &mut self,
        discarded: T,
        mut attempt: impl FnMut(&mut W) -> io::Result<T>,
    ) -> io::Result<T> {
        loop {
            if let Some(error) = self.first_error.get() {
                let is_asked = self.checks_errors.load(Ordering::Relaxed);
                return if is_asked { Err(error.kind().into()) } else { Ok(discarded) };
            }
            match attempt(&mut self.stream) {
                Ok(done) => return Ok(done),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => thread::sleep(FULL_PIPE_PAUSE),
                Err(error) => {
                    let _ = self.first_error.set(error);
                }
            }
        }
    }
}

impl<W: Write> Write for PrintStream<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.is_used = true;
        self.attempt(bytes.len(), |stream| stream.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        if std::mem::take(&mut self.is_used) { self.attempt((), Write::flush) } else { Ok(()) }
    }
}

/// The error to report to the user: any error except a closed pipe.
pub fn lost_output(first_error: &FirstError) -> Option<&io::Error> {
    first_error.get().filter(|error| error.kind() != ErrorKind::BrokenPipe)
}

/// Writes to standard output; `print!` would panic once the reader has closed the pipe.
pub fn print(text: impl fmt::Display) {
    let _ = write!(PrintStream::new(io::stdout().lock()), "{text}");
}

/// Writes to standard error, as [`print`] does to standard output.
pub fn print_error(text: impl fmt::Display) {
    let _ = write!(PrintStream::new(io::stderr().lock()), "{text}");
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns these errors, the last one first, then accepts bytes.
    struct Failing(Vec<ErrorKind>, Vec<u8>);

    impl Write for Failing {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            match self.0.pop() {
                Some(kind) => Err(kind.into()),
                None => self.1.write(bytes),
            }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn written(errors: &[ErrorKind]) -> (String, FirstError) {
        let mut stream = PrintStream::new(Failing(errors.to_vec(), Vec::new()));
        write!(stream, "first").and_then(|()| write!(stream, " second")).expect("writing never fails");
        stream.flush().expect("nor does flushing");
        (String::from_utf8(stream.stream.1).expect("text"), stream.first_error)
    }

    #[test]
    fn a_closed_pipe_is_not_a_failure() {
        let (text, first_error) = written(&[ErrorKind::BrokenPipe]);
        assert_eq!(text, "", "nothing is written after the error");
        assert!(first_error.get().is_some() && lost_output(&first_error).is_none());
    }

    #[test]
    fn a_command_may_ask_for_errors() {
        let mut stream = PrintStream::new(Failing(vec![ErrorKind::BrokenPipe], Vec::new()));
        stream.checks_errors().store(true, Ordering::Relaxed);
        for _ in 0..2 {
            assert_eq!(stream.write(b"x").map_err(|error| error.kind()), Err(ErrorKind::BrokenPipe));
        }
        stream.checks_errors().store(false, Ordering::Relaxed);
        assert_eq!(stream.write(b"x").expect("discarded"), 1);
    }

    #[test]
    fn a_full_disk_is_reported() {
        let (_, first_error) = written(&[ErrorKind::StorageFull]);
        assert_eq!(lost_output(&first_error).map(io::Error::kind), Some(ErrorKind::StorageFull));
    }

    #[test]
    fn writes_wait_for_a_full_pipe() {
        let (text, first_error) = written(&[ErrorKind::WouldBlock, ErrorKind::Interrupted]);
        assert!(text == "first second" && first_error.get().is_none(), "{text}");
    }
}
