//! Produces the records of a file or of standard input.

use std::io::IsTerminal;
use std::path::Path;
use std::time::Duration;

use klamm_client_core::Compression;
use klamm_client_core::producer::Delivery;
use klamm_operations::{Fault, FaultKind, Result};
use klamm_record_operations::lines;
use klamm_record_operations::write::encode::Encoder;
use klamm_record_operations::write::produce::Produce;
use klamm_record_operations::write::writer::{Draft, Writer};
use serde::Serialize;
use tokio::sync::mpsc;

use super::flags::{self, Ignored, InputKind};
use super::source::Source;
use crate::context::Context;
use crate::exit::Done;
use crate::output::{Page, Progress, Tone, notify, units};

const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum number of groups of lines that wait for their results.
const GROUPS_IN_FLIGHT: usize = 16;
const FAILURES_SHOWN: usize = 5;

struct Feed<'a> {
    flags: &'a flags::Produce,
    /// What the flags say about all records.
    common: Draft,
    key: Encoder,
    value: Encoder,
    writer: Writer,
}

/// A line that has a record.
struct Sent {
    line: u64,
    /// Number of bytes of the input up to its end.
    position: u64,
    /// `None` in a dry run.
    delivery: Result<Option<Delivery>>,
}

#[derive(Default, Serialize)]
struct Counts {
    dry_run: bool,
    produced: u64,
    failed: u64,
    /// The first ones.
    failures: Vec<Fault>,
    /// The rest of the input was not read, because the cluster does not take records.
    is_aborted: bool,
}

pub async fn run(flags: &flags::Produce, change: &Produce, context: &Context) -> Done {
    let (registry, cluster) = (change.registry.as_ref(), context.cluster().await?);
    let feed = Feed {
        flags,
        common: change.draft().await?,
        key: Encoder::new(&flags.key_input(""), registry).await?,
        value: Encoder::new(&flags.value_input(""), registry).await?,
        writer: Writer::open(&cluster, &flags.topic, Compression::of(flags.compression), DELIVERY_TIMEOUT)
            .await?,
    };
    feed.writer.check(&feed.common)?;
    let path = flags.file.as_deref().unwrap_or(Path::new("-"));
    let is_typed = path == Path::new("-") && std::io::stdin().is_terminal();
    if is_typed {
        notify(Tone::Dim, "note", "reading records from the terminal; end with Ctrl-D");
    }
    let source = Source::open(path, flags.input == Some(InputKind::Whole))?;
    let (size, progress) = (source.size, (!is_typed).then(Progress::start));
    let (sender, receiver) = mpsc::channel(GROUPS_IN_FLIGHT);
    let (read, counts) = tokio::join!(feed.send_all(source, sender), count(receiver, size, progress));
    let counts = Counts { dry_run: flags.change.dry_run, ..counts };
    context.show(&counts, |page| counts.describe(page, &flags.topic))?;
    read
}

impl Feed<'_> {
    async fn send_all(&self, mut source: Source, results: mpsc::Sender<Vec<Sent>>) -> Done {
        let (mut kind, mut line, mut position) = (self.flags.input, 0, 0);
        while let Some(lines) =
            tokio::select! { lines = source.lines.recv() => lines, () = results.closed() => None }
        {
            let mut sent = Vec::new();
            for mut text in lines? {
                (line, position) = (line + 1, position + text.len() as u64);
                if kind != Some(InputKind::Whole) && !trim(&mut text, line == 1) {
                    continue;
                }
                let kind = *kind.get_or_insert_with(|| kind_of(&text));
                sent.push(Sent { line, position, delivery: self.send(text, kind).await });
            }
            if results.send(sent).await.is_err() {
                break;
            }
        }
        Ok(())
    }

    async fn send(&self, text: Vec<u8>, kind: InputKind) -> Result<Option<Delivery>> {
        let mut draft = self.read(text, kind)?;
        let keeps = |field| !self.flags.ignore.contains(&field);
        draft.partition = self.common.partition.or(draft.partition.filter(|_| keeps(Ignored::Partition)));
        draft.timestamp = draft.timestamp.filter(|_| keeps(Ignored::Timestamp));
        draft.key = draft.key.or_else(|| self.common.key.clone());
        draft.headers.extend_from_slice(&self.common.headers);
        self.writer.check(&draft).map_err(|fault| fault.with_remedy("add --ignore partition"))?;
        if self.flags.change.dry_run { Ok(None) } else { self.writer.send(&draft).await.map(Some) }
    }

    fn read(&self, mut text: Vec<u8>, kind: InputKind) -> Result<Draft> {
        if kind == InputKind::Json {
            let line = str::from_utf8(&text).map_err(|_| Fault::invalid("the line is not UTF-8"))?;
            return lines::read(line, &self.key, &self.value);
        }
        let mut key = None;
        if let Some(separator) = &self.flags.key_separator {
            let end = text.windows(separator.len()).position(|window| window == separator.as_bytes());
            let end = end.ok_or_else(|| Fault::invalid("the line has no key separator"))?;
            key = Some(self.key.encode_bytes(text[..end].to_vec())?);
            text.drain(..end + separator.len());
        }
        Ok(Draft { key, value: Some(self.value.encode_bytes(text)?), ..Draft::default() })
    }
}

/// Removes the line end and a byte-order mark. Returns whether anything is left.
fn trim(line: &mut Vec<u8>, is_first: bool) -> bool {
    line.pop_if(|last| *last == b'\n');
    line.pop_if(|last| *last == b'\r');
    if is_first && line.starts_with(b"\xef\xbb\xbf") {
        line.drain(..3);
    }
    !line.is_empty()
}

fn kind_of(first_line: &[u8]) -> InputKind {
    let text = String::from_utf8_lossy(first_line);
    let fields = [r#","partition":"#, r#","offset":"#, r#","timestamp":"#, r#","headers":["#];
    let is_export = text.starts_with(r#"{"topic":""#) && fields.iter().all(|field| text.contains(field));
    if is_export { InputKind::Json } else { InputKind::Lines }
}

/// Waits for the result of each record that was sent. It stops the sender once the cluster is unavailable or refuses the
/// user, because each further record would fail, too.
async fn count(
    mut results: mpsc::Receiver<Vec<Sent>>,
    size: Option<u64>,
    mut progress: Option<Progress>,
) -> Counts {
    let mut counts = Counts::default();
    while let Some(group) = results.recv().await {
        let position = group.last().map_or(0, |sent| sent.position);
        for Sent { line, delivery, .. } in group {
            let result = match delivery {
                Ok(Some(delivery)) => delivery.await.map(drop).map_err(Fault::from),
                other => other.map(drop),
            };
            counts.add(line, result);
        }
        if counts.is_aborted {
            results.close();
        }
        if let Some(progress) = &mut progress {
            progress.update(position, size, units::count(counts.produced, "record"));
        }
    }
    counts
}

impl Counts {
    fn add(&mut self, line: u64, result: Result<()>) {
        let Err(fault) = result else { return self.produced += 1 };
        self.failed += 1;
        self.is_aborted |= matches!(fault.kind, FaultKind::Unavailable | FaultKind::Forbidden);
        if self.failures.len() < FAILURES_SHOWN {
            self.failures.push(fault.context(format!("line {line}")));
        }
    }

    fn describe(&self, page: &mut Page, topic: &str) {
        let verb = if self.dry_run { "Would produce" } else { "Produced" };
        page.line(format_args!("{verb} {} to {topic}.", units::count(self.produced, "record")));
        for fault in &self.failures {
            page.fail(fault);
        }
        if self.failed > 0 {
            let rest = if self.is_aborted { "; any further input was not produced" } else { "" };
            page.fail(format_args!(
                "{} of {} failed{rest}",
                self.failed,
                units::count(self.produced + self.failed, "record")
            ));
        }
        if let Some(remedy) = self.failures.iter().find_map(|fault| fault.remedy.as_ref()) {
            page.note(remedy);
        }
    }
}
