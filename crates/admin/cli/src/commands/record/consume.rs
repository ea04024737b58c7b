//! `klamm record consume`

use std::io::IsTerminal;

use klamm_client_core::Cluster;
use klamm_operations::brokers::ask::Missing;
use klamm_operations::{CommandLine, Result};
use klamm_record_operations::content::schemas::Schemas;
use klamm_record_operations::read::scan::Scan;
use klamm_record_operations::read::tail::Tail;
use klamm_record_operations::selection::{Order, Selection};

use super::flags::{Consume, Selected, Start};
use super::print::Printer;
use crate::client::BOOTSTRAP;
use crate::context::Context;
use crate::exit::{Done, Exit};
use crate::output::{Format, Progress, Tone, notify, units};

/// Maximum number of records that are printed together.
const STEP: usize = 2000;

pub async fn run(flags: Consume, context: &Context) -> Done {
    if let Some(group) = &flags.group {
        let command = CommandLine::new("kafka-console-consumer")
            .option("topic", [&flags.topic])
            .option("group", [group]);
        let command = command.option("bootstrap-server", [context.target()?.property(BOOTSTRAP)]);
        return Err(Exit::Usage(format!(
            "this command reads without a group and commits nothing; use: {command}"
        )));
    }
    let mut printer = Printer::new(&flags, context.format)?;
    let cluster = context.cluster().await?;
    let schemas = Schemas { registry: context.target()?.registry()?, ..Schemas::default() };
    // A copy must not turn aborted records into committed ones.
    let is_export = flags.csv || context.format == Format::Json;
    let mut selection = Selection {
        committed: flags.committed || (is_export && !flags.uncommitted),
        key_format: flags.key_format.unwrap_or_default(),
        value_format: flags.value_format.unwrap_or_default(),
        columns: flags.columns.clone(),
        ..selection(&flags.topic, &flags.selection)
    };
    note_times(&flags.selection);
    if let Start::Last(count) = flags.selection.from {
        selection.cursor = Some(before_last(count, &cluster, &schemas, &selection).await?);
    }
    let mut scan = Scan::stream(&cluster, schemas.clone(), &selection).await?;
    if selection.committed
        && !flags.committed
        && !flags.follow
        && let Some(warning) = scan.open_transactions().await
    {
        notify(Tone::Warning, "warning", &format!("{warning} --uncommitted includes them."));
    }
    let total = scan.offsets_towards(Order::Oldest);
    let limit = printer.left;
    printer.begin(scan.decoder())?;
    while printer.left > 0
        && let Some(records) = scan.next(STEP).await?
    {
        printer.print(&records, scan.decoder()).await?;
        show_progress(&mut printer.progress, &scan, total);
    }
    printer.progress.clear();
    if printer.left == limit {
        explain_nothing(&scan, &flags.selection, total);
    }
    if !flags.follow {
        return Ok(scan.check_complete()?);
    }
    selection.cursor = Some(scan.cursor());
    follow(Tail::open(&cluster, schemas, &selection, None).await?, printer).await
}

pub fn selection(topic: &str, flags: &Selected) -> Selection {
    Selection {
        name: topic.to_owned(),
        partitions: Some(flags.partition.join(",")),
        order: if matches!(flags.from, Start::Last(_)) { Order::Newest } else { Order::Oldest },
        offset: if let Start::Offset(offset @ 1..) = flags.from { Some(offset) } else { None },
        time: if let Start::Time(time) = flags.from { Some(time) } else { None },
        until: flags.until,
        key: flags.key.clone(),
        key_encoding: flags.key_encoding,
        filter: flags.filter.clone(),
        limit: flags.limit,
        ..Selection::default()
    }
}

/// For a number that was read as an offset.
pub const TIMES: &str = "a time is written as 2026-03-01, or as @ and milliseconds since 1970";

/// Shows a person how their times were read.
pub fn note_times(flags: &Selected) {
    let from = if let Start::Time(time) = flags.from { Some(time) } else { None };
    for (flag, time) in [("--from", from), ("--until", flags.until)] {
        if let Some(time) = time.filter(|_| std::io::stderr().is_terminal()) {
            notify(Tone::Dim, "note", &format!("{flag} was read as {}", units::exact_time(time)));
        }
    }
}

/// An empty result may come from an input that was meant in another way.
fn explain_nothing(scan: &Scan, flags: &Selected, total: i64) {
    let note = match (flags.from, scan.filter_reading()) {
        (Start::Offset(offset @ 1..), _) if total == 0 => {
            format!("no partition has offset {offset}; {TIMES}")
        }
        (_, _)
            if total == 0
                && let Some(until) = flags.until =>
        {
            let from = if let Start::Time(time) = flags.from {
                format!("from {} ", units::exact_time(time))
            } else {
                String::new()
            };
            format!("there are no records {from}until {}", units::exact_time(until))
        }
        (Start::Time(time), _) if total == 0 => {
            format!("there are no records from {} on", units::exact_time(time))
        }
        (_, Some(reading)) => format!("no record matches the filter, which was read as: {reading}"),
        (_, None) => return,
    };
    notify(Tone::Dim, "note", &note);
}

/// The cursor that reads the last matches forwards.
async fn before_last(
    mut count: usize,
    cluster: &Cluster,
    schemas: &Schemas,
    selection: &Selection,
) -> Result<String> {
    let selection = Selection { limit: Some(count), ..selection.clone() };
    let mut scan = Scan::stream(cluster, schemas.clone(), &selection).await?;
    let total = scan.offsets_towards(Order::Newest);
    let mut progress = Progress::start();
    while count > 0
        && let Some(records) = scan.next(count.min(STEP)).await?
    {
        count -= records.len();
        show_progress(&mut progress, &scan, total);
    }
    Ok(scan.cursor_back())
}

fn show_progress(progress: &mut Progress, scan: &Scan, total: i64) {
    let done = total - scan.offsets_towards(scan.order());
    progress.update(done as u64, Some(total as u64), format_args!("{done} of {total} offsets"));
}

async fn follow(mut tail: Tail, mut printer: Printer) -> Done {
    let mut reported = Vec::new();
    while printer.left > 0 {
        let arrivals = tail.next().await?;
        printer.print(&arrivals.records, tail.decoder()).await?;
        if arrivals.skipped > 0 {
            notify(
                Tone::Warning,
                "warning",
                &format!("{} offsets were deleted before they were read", arrivals.skipped),
            );
        }
        let missing = tail.missing();
        for Missing { what, fault } in missing.iter().filter(|missing| !reported.contains(*missing)) {
            notify(Tone::Warning, "warning", &format!("waiting for {what}: {fault}"));
        }
        reported = missing;
    }
    Ok(())
}
