//! The lines of the process's standard input. One thread reads them for all tasks, because a read cannot be cancelled.

use std::io::{ErrorKind, Read};
use std::sync::{Arc, LazyLock};

use klamm_connect_api::Failure;
use tokio::sync::{Mutex, mpsc};
use tracing::{info, warn};

use super::lines::{LINE_BYTES_MAX, Line, Lines, READ_BYTES};

/// Maximum number of reads whose bytes wait for a task.
const READS_MAX: usize = 4;

/// An input whose lines go to the task that asks first.
pub type SharedInput = Arc<Mutex<Input>>;

pub struct Input {
    reads: mpsc::Receiver<Result<Vec<u8>, Failure>>,
    lines: Lines,
    /// Why reading has stopped; every later task gets it too.
    failure: Option<Failure>,
    /// Whether the end of the input has been logged.
    has_ended: bool,
}

/// Returns the process's only reader of standard input. Its thread starts with the first call.
pub fn standard_input() -> SharedInput {
    static INPUT: LazyLock<SharedInput> = LazyLock::new(|| Input::start(Box::new(std::io::stdin())));
    INPUT.clone()
}

impl Input {
    pub fn start(reader: Box<dyn Read + Send>) -> SharedInput {
        let (sender, reads) = mpsc::channel(READS_MAX);
        let thread = std::thread::Builder::new()
            .name("connect-stdin".to_owned())
            .spawn(move || forward(reader, &sender));
        let failure = thread.err().map(|error| Failure::fatal(format!("cannot start a thread: {error}")));
        Arc::new(Mutex::new(Input { reads, lines: Lines::new(0, LINE_BYTES_MAX), failure, has_ended: false }))
    }

    /// Returns `None` if no further line has arrived.
    pub fn next_line(&mut self) -> Result<Option<Line>, Failure> {
        loop {
            let line = self.lines.next_line().map_err(|failure| failure.context("standard input"))?;
            if line.is_some() {
                return Ok(line);
            }
            if let Ok(read) = self.reads.try_recv() {
                self.add(read);
                continue;
            }
            return match &self.failure {
                Some(failure) => Err(failure.clone()),
                None => Ok(None),
            };
        }
    }

    /// Waits for more bytes, and forever after the end of the input.
    pub async fn wait(&mut self) {
        if let Some(read) = self.reads.recv().await {
            self.add(read);
            return;
        }
        if !self.has_ended {
            self.has_ended = true;
            match self.lines.end() - self.lines.position() {
                0 => info!("standard input has ended"),
                count => warn!("standard input has ended inside a line, whose {count} bytes are not sent"),
            }
        }
        std::future::pending().await
    }

    fn add(&mut self, read: Result<Vec<u8>, Failure>) {
        match read {
            Ok(bytes) => self.lines.push(&bytes),
            Err(failure) => self.failure = Some(failure),
        }
    }
}

/// Runs on the reading thread, and sends each read to the tasks until the input ends or fails.
fn forward(mut reader: Box<dyn Read + Send>, sender: &mpsc::Sender<Result<Vec<u8>, Failure>>) {
    let mut buffer = vec![0; READ_BYTES];
    loop {
        let read = match reader.read(&mut buffer) {
            Ok(0) => return,
            Ok(count) => Ok(buffer[..count].to_vec()),
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(error) => Err(Failure::fatal(format!("cannot read standard input: {error}"))),
        };
        let has_failed = read.is_err();
        if sender.blocking_send(read).is_err() || has_failed {
            return;
        }
    }
}
