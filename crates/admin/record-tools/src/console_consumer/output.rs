//! Standard output on its own thread, so that heartbeats are sent while no program reads it.

use std::io::{self, Write};
use std::pin::pin;
use std::sync::atomic::Ordering;
use std::thread::Scope;
use std::time::Duration;

use klamm_tool_base::Environment;
use klamm_tool_base::command_line::interrupt::Interrupts;
use tokio::sync::{mpsc, oneshot};

/// Time for a write to end after a signal.
const WRITE_GRACE: Duration = Duration::from_millis(500);

/// Writes text on a thread, which ends when this is dropped.
pub struct Output {
    texts: mpsc::Sender<Text>,
}

struct Text {
    bytes: Vec<u8>,
    /// Receives the result.
    written: oneshot::Sender<Written>,
}

/// The end of one write.
pub struct Written {
    /// Number of bytes that standard output has accepted.
    pub bytes: usize,
    pub result: io::Result<()>,
}

/// Runs `work` with standard output on a thread. Its writes can fail, so that records that are not written are read again.
pub fn run<T>(env: &mut Environment<'_>, work: impl FnOnce(Output, &mut Environment<'_>) -> T) -> T {
    env.checks_output.store(true, Ordering::Relaxed);
    let result = std::thread::scope(|scope| {
        let output = Output::start(scope, &mut *env.out);
        let mut nothing = io::sink();
        work(
            output,
            &mut Environment::new(&mut nothing, &mut *env.err, env.disk.clone(), &mut *env.rng, env.now_ms),
        )
    });
    env.checks_output.store(false, Ordering::Relaxed);
    result
}

impl Output {
    fn start<'scope>(scope: &'scope Scope<'scope, '_>, out: &'scope mut (dyn Write + Send)) -> Output {
        let (texts, mut waiting) = mpsc::channel::<Text>(1);
        scope.spawn(move || {
            while let Some(Text { bytes, written }) = waiting.blocking_recv() {
                // The caller may have stopped waiting.
                let _ = written.send(write(out, &bytes));
            }
        });
        Output { texts }
    }

    /// Writes, and returns the exit code of a signal that has arrived meanwhile. After a signal, the result of a blocked
    /// output is unknown.
    pub async fn write_or_signal(
        &self,
        bytes: Vec<u8>,
        interrupts: &mut Interrupts,
    ) -> (Option<Written>, Option<u8>) {
        let mut writing = pin!(self.write(bytes));
        tokio::select! {
            biased;
            written = &mut writing => (Some(written), None),
            code = interrupts.next() => (tokio::time::timeout(WRITE_GRACE, writing).await.ok(), Some(code)),
        }
    }

    /// Writes and flushes.
    async fn write(&self, bytes: Vec<u8>) -> Written {
        let (written, is_written) = oneshot::channel();
        // The thread receives until this channel is dropped.
        let _ = self.texts.send(Text { bytes, written }).await;
        is_written.await.unwrap_or_else(|_| panic!("the thread that writes standard output has ended"))
    }
}

fn write(out: &mut dyn Write, mut bytes: &[u8]) -> Written {
    let length = bytes.len();
    let result = loop {
        match out.write(bytes) {
            Ok(0) if bytes.is_empty() => break out.flush(),
            Ok(0) => break Err(io::ErrorKind::WriteZero.into()),
            Ok(count) => bytes = &bytes[count..],
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => break Err(error),
        }
    };
    Written { bytes: length - bytes.len(), result }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Accepts this number of bytes, then fails.
    struct Short(usize);

    impl Write for Short {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let count = bytes.len().min(self.0).min(2);
            self.0 -= count;
            if count == 0 && !bytes.is_empty() { Err(io::ErrorKind::BrokenPipe.into()) } else { Ok(count) }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn accepted_bytes_are_counted() {
        let written = write(&mut Short(5), b"abcdef");
        assert_eq!((written.bytes, written.result.is_ok()), (5, false));
        let written = write(&mut Short(6), b"abcdef");
        assert_eq!((written.bytes, written.result.is_ok()), (6, true));
    }
}
