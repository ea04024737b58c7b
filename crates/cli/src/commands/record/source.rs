//! Reads lines on a thread, so that records are sent while the input waits.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use klamm_operations::{Fault, Result};
use tokio::sync::mpsc;

const BUFFER_BYTES: usize = 256 << 10;

/// Lines with their ends, as many as were available without waiting.
pub type Lines = Vec<Vec<u8>>;

pub struct Source {
    pub lines: mpsc::Receiver<io::Result<Lines>>,
    /// Number of bytes, if the input is a regular file.
    pub size: Option<u64>,
}

impl Source {
    /// `-` is standard input. With `is_whole`, all of it is one line.
    pub fn open(path: &Path, is_whole: bool) -> Result<Source> {
        let file = match path == Path::new("-") {
            true => std::os::fd::AsFd::as_fd(&io::stdin()).try_clone_to_owned().map(File::from),
            false => File::open(path),
        };
        let file =
            file.map_err(|error| Fault::invalid(format!("cannot read {}: {error}", path.display())))?;
        let size = file.metadata().ok().filter(|it| it.is_file()).map(|it| it.len());
        let (sender, lines) = mpsc::channel(2);
        std::thread::spawn(move || {
            let mut reader = BufReader::with_capacity(BUFFER_BYTES, file);
            if is_whole {
                let mut all = Vec::new();
                return drop(sender.blocking_send(reader.read_to_end(&mut all).map(|_| vec![all])));
            }
            while let Some(lines) = available(&mut reader).transpose()
                && sender.blocking_send(lines).is_ok()
            {}
        });
        Ok(Source { lines, size })
    }
}

/// `None` at the end.
fn available(reader: &mut BufReader<File>) -> io::Result<Option<Lines>> {
    let mut lines = Vec::new();
    while lines.is_empty() || reader.buffer().contains(&b'\n') {
        let mut line = Vec::new();
        if reader.read_until(b'\n', &mut line)? == 0 {
            return Ok(None);
        }
        lines.push(line);
    }
    Ok(Some(lines))
}
