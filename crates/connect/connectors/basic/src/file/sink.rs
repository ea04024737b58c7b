//! Appends the values of records to a file or to standard output (Kafka: `FileStreamSinkConnector`, `FileStreamSinkTask`).

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;

use klamm_connect_api::{
    Connector, Context, Failure, Importance, Problem, Setting, Settings, Sink, SinkOffsets, SinkRecord,
    SourceOffset, Value,
};
use tracing::warn;

use super::location::{Location, PathTarget};

const FILE: Setting = Setting::string("file")
    .importance(Importance::High)
    .doc("File to append to, inside the worker's klamm.connect.file.folders. By default the worker's standard output.");

pub struct FileSink {
    /// `None` for standard output.
    output: Option<(Location, File)>,
    /// A buffer for the lines of one call of `put`.
    text: Vec<u8>,
    needs_sync: bool,
}

impl Connector for FileSink {
    const SETTINGS: &'static [Setting] = &[FILE];

    async fn probe(settings: &Settings, context: &Context) -> Vec<Problem> {
        Location::problems(settings, &FILE, context)
    }

    async fn alter_offsets(_: &Settings, _: &Context, _: &[SourceOffset]) -> Result<bool, Failure> {
        Ok(true)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<FileSink, Failure> {
        let output = match Location::from_settings(settings, &FILE, context) {
            Some(location) => {
                let file = open_file(&location)?;
                Some((location, file))
            }
            None => None,
        };
        Ok(FileSink { output, text: Vec::new(), needs_sync: false })
    }
}

impl Sink for FileSink {
    const FLUSHES_CHEAPLY: bool = true;

    async fn put(&mut self, records: Vec<SinkRecord>) -> Result<(), Failure> {
        if records.is_empty() {
            return Ok(());
        }
        self.follow_name()?;
        self.text.clear();
        for sink_record in &records {
            match &sink_record.record.value.value {
                Value::String(text) => self.text.extend_from_slice(text.as_bytes()),
                other => self.text.extend_from_slice(other.to_string().as_bytes()),
            }
            self.text.push(b'\n');
        }
        self.needs_sync = true;
        match &self.output {
            Some((location, file)) => {
                append(file, &location.name, &self.text).map_err(|error| location.failure("write", &error))
            }
            None => print(&self.text)
                .map_err(|error| Failure::fatal(format!("cannot write standard output: {error}"))),
        }
    }

    async fn flush(&mut self, _: &mut SinkOffsets) -> Result<(), Failure> {
        if self.needs_sync
            && let Some((location, file)) = &self.output
        {
            file.sync_data().map_err(|error| location.failure("sync", &error))?;
        }
        self.needs_sync = false;
        Ok(())
    }
}

impl FileSink {
    /// Opens the file that has the name now, if the open one was renamed or deleted.
    fn follow_name(&mut self) -> Result<(), Failure> {
        let Some((location, file)) = &mut self.output else { return Ok(()) };
        if location.target(file)? != PathTarget::SameFile {
            // The next commit also covers the lines in the old file.
            file.sync_data().map_err(|error| location.failure("sync", &error))?;
            *file = open_file(location)?;
        }
        Ok(())
    }
}

fn open_file(location: &Location) -> Result<File, Failure> {
    location.create()?;
    let file = location.open(File::options().read(true).append(true))?;
    file.ok_or_else(|| Failure::transient(format!("the file {} was deleted", location.name)))
}

/// Ends the last line of the file if it is incomplete. After a crash or a full disk, any task can leave a
/// part of a line, which must not become the beginning of the next record.
fn end_last_line(mut file: &File, name: &str) -> io::Result<()> {
    let Some(position) = file.metadata()?.len().checked_sub(1) else { return Ok(()) };
    let mut last = [0];
    file.read_exact_at(&mut last, position)?;
    if last == *b"\n" {
        return Ok(());
    }
    warn!("the last line of the file {name} is incomplete; the next record begins on a new line");
    file.write_all(b"\n")
}

/// Appends lines under the file's lock. Several tasks write to the same file, and none may see or interrupt a
/// part of another one's line.
fn append(mut file: &File, name: &str, text: &[u8]) -> io::Result<()> {
    file.lock()?;
    let mut written = end_last_line(file, name);
    if written.is_ok() {
        written = file.write_all(text);
    }
    // The lock is released after a failure too.
    let unlocked = file.unlock();
    written?;
    unlocked
}

fn print(text: &[u8]) -> io::Result<()> {
    let mut output = io::stdout().lock();
    output.write_all(text)?;
    output.flush()
}
