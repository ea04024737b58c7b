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
    has_ended: bool,
}

/// The thread starts with the first call.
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

    /// `None` if no further line has arrived.
    pub fn next_line(&mut self) -> Result<Option<Line>, Failure> {
        loop {
            let line = self.lines.next_line().map_err(|failure| failure.context("standard input"))?;
            if line.is_some() {
                return Ok(line);
            }
            match self.reads.try_recv() {
                Ok(read) => self.add(read),
                Err(_) => return self.failure.clone().map_or(Ok(None), Err),
            }
        }
    }

    /// Waits for more bytes, and forever after the end of the input.
    pub async fn wait(&mut self) {
        if let Some(read) = self.reads.recv().await {
            return self.add(read);
        }
        if !std::mem::replace(&mut self.has_ended, true) {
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
