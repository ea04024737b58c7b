//! `kafka-dump-log`: prints files of log directories, and checks them (Kafka: `DumpLogSegments`).
//!
//! Differences from Kafka 4.4: files are only read, while Kafka creates a missing index and truncates one that ends inside
//! an entry; records of a compressed batch are printed up to the first one that cannot be read; a time index is compared
//! with the batches that it names, so that zeros at the end of a segment do not matter; decoders are Kafka's own, since
//! classes of users cannot be loaded.
//!
//! - [`path`], [`source`]: a file and its bytes; [`segment`]: its batches; [`records`]: the records of a batch
//! - [`batches`]: segments and snapshots as text; [`control`]: control records; [`contents`]: keys and values, with
//!   [`group_members`], [`metadata_json`] and [`remote_metadata`]
//! - [`index`], [`time_index`]: indexes; [`producers`]: producer snapshots and aborted transactions
//! - [`findings`]: the report at the end

mod batches;
mod contents;
mod control;
mod findings;
mod group_members;
mod index;
mod metadata_json;
mod options;
mod path;
mod producers;
mod records;
mod remote_metadata;
mod segment;
mod source;
#[cfg(test)]
mod tests;
mod time_index;

use std::io::{self, BufWriter, ErrorKind, Write};
use std::sync::atomic::Ordering;

use klamm_log::disk::Disk;

use findings::Findings;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::{Ending, Exit};
use klamm_tool_base::command_line::jopt::{Options, checks};
use options::{FILES, MAX_MESSAGE_SIZE, PARSER, PURPOSE};
use path::FilePath;

/// Bytes of output that are written at once.
const OUTPUT_BYTES: usize = 1 << 16;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER);

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    // Once standard output is closed the rest of the files need not be read.
    env.checks_output.store(true, Ordering::Relaxed);
    let ended = perform(arguments, env);
    env.checks_output.store(false, Ordering::Relaxed);
    match ended {
        Err(Exit::Output(fault)) if fault.kind() == ErrorKind::BrokenPipe => Ok(0),
        ended => ENDING.report(ended.map(|()| 0), env),
    }
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let options = PARSER.parse(arguments)?;
    checks::maybe_print_help_or_version(&options, PURPOSE)?;
    checks::check_required_args(&options, &[&FILES])?;
    let files = path::split(options.value(&FILES)?.unwrap_or_default());
    let mut findings = Findings::default();
    let mut out = BufWriter::with_capacity(OUTPUT_BYTES, &mut *env.out);
    for file in &files {
        writeln!(out, "Dumping {}", file.as_str())?;
        let dumped = dump(file, &options, &*env.disk, &mut out, &mut findings);
        // Messages about the file follow its content.
        out.flush()?;
        if let Some(complaint) = dumped? {
            writeln!(env.err, "{complaint}")?;
        }
    }
    Ok(findings.print(env.err)?)
}

/// Prints one file; returns a line for standard error.
fn dump(
    file: &FilePath,
    options: &Options,
    disk: &dyn Disk,
    out: &mut dyn Write,
    findings: &mut Findings,
) -> Result<Option<String>, Exit> {
    match file.suffix() {
        Some(".log" | ".checkpoint") => {
            batches::dump(file, disk, &options::detail(options)?, out, findings)?;
        }
        Some(".index") => {
            let max_message_size = options.number(&MAX_MESSAGE_SIZE)?.unwrap_or(i32::MAX);
            index::dump(file, disk, options::mode(options), max_message_size, out, findings)?;
        }
        Some(".timeindex") => time_index::dump(file, disk, options::mode(options), out, findings)?,
        Some(".snapshot") => return producers::dump_snapshot(file, disk, out),
        Some(".txnindex") => producers::dump_aborted(file, disk, out)?,
        _ => return Ok(Some(format!("Ignoring unknown file {}", file.as_str()))),
    }
    Ok(None)
}
