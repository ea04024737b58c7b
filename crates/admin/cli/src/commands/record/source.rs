//! Reads the input on a thread, so that records are sent while it waits.

use std::fs::File;
use std::io;
use std::path::Path;

use klamm_operations::{Fault, Result};
use klamm_record_operations::files::input::{Entries, Entry, Options, Remark};
use tokio::sync::mpsc;

use crate::output::{Tone, notify};

pub struct Source {
    /// As many entries as were available without waiting.
    pub entries: mpsc::Receiver<Result<Vec<Entry>>>,
    /// Number of bytes, if the input is a regular file.
    pub size: Option<u64>,
}

impl Source {
    /// `-` is standard input.
    pub fn open(path: &Path, options: Options) -> Result<Source> {
        let file = match path == Path::new("-") {
            true => std::os::fd::AsFd::as_fd(&io::stdin()).try_clone_to_owned().map(File::from),
            false => File::open(path),
        };
        let file =
            file.map_err(|error| Fault::invalid(format!("cannot read {}: {error}", path.display())))?;
        let size = file.metadata().ok().filter(|it| it.is_file()).map(|it| it.len());
        let is_table = path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("csv"));
        let (sender, entries) = mpsc::channel(2);
        std::thread::spawn(move || {
            let mut entries = match Entries::open(Box::new(file), &options) {
                Ok(entries) => entries,
                Err(fault) => return drop(sender.blocking_send(Err(fault))),
            };
            if is_table && options.kind.is_none() && !entries.is_table {
                notify(
                    Tone::Warning,
                    "warning",
                    "each whole line becomes a value; --input csv reads columns",
                );
            }
            for remark in &entries.remarks {
                match remark {
                    Remark::Reading(reading) => {
                        notify(Tone::Dim, "note", &format!("the input is read as {reading}"))
                    }
                    Remark::Utf16 => notify(Tone::Dim, "note", "the input is read as UTF-16"),
                    Remark::Warning(warning) => notify(Tone::Warning, "warning", warning),
                }
            }
            while let Some(group) = entries.available().transpose()
                && sender.blocking_send(group).is_ok()
            {}
        });
        Ok(Source { entries, size })
    }
}
