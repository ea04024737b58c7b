//! `klamm record consume`

use klamm_client_core::Cluster;
use klamm_operations::Result;
use klamm_operations::brokers::ask::Missing;
use klamm_record_operations::content::schemas::Schemas;
use klamm_record_operations::read::scan::Scan;
use klamm_record_operations::read::tail::Tail;
use klamm_record_operations::selection::{Order, Selection};

use super::flags::{Consume, Start};
use super::print::Printer;
use crate::context::Context;
use crate::exit::Done;
use crate::output::{Progress, Tone, notify};

/// Maximum number of records that are printed together.
const STEP: usize = 2000;

pub async fn run(flags: Consume, context: &Context) -> Done {
    let mut printer = Printer::new(&flags, context.format)?;
    let cluster = context.cluster().await?;
    let schemas = Schemas { registry: context.target()?.registry()?, ..Schemas::default() };
    let mut selection = selection(&flags);
    if let Start::Last(count) = flags.from {
        selection.cursor = Some(before_last(count, &cluster, &schemas, &selection).await?);
    }
    let mut scan = Scan::stream(&cluster, schemas.clone(), &selection).await?;
    let total = scan.offsets_towards(Order::Oldest);
    while printer.left > 0
        && let Some(records) = scan.next(STEP).await?
    {
        printer.print(&records, scan.decoder()).await?;
        show_progress(&mut printer.progress, &scan, total);
    }
    printer.progress.clear();
    if !flags.follow {
        return Ok(scan.check_complete()?);
    }
    selection.cursor = Some(scan.cursor());
    follow(Tail::open(&cluster, schemas, &selection, None).await?, printer).await
}

fn selection(flags: &Consume) -> Selection {
    Selection {
        name: flags.topic.clone(),
        partitions: Some(flags.partition.join(",")),
        order: if matches!(flags.from, Start::Last(_)) { Order::Newest } else { Order::Oldest },
        offset: if let Start::Offset(offset) = flags.from { Some(offset) } else { None },
        time: if let Start::Time(time) = flags.from { Some(time) } else { None },
        cursor: None,
        key: flags.key.clone(),
        key_encoding: flags.key_encoding,
        filter: flags.filter.clone(),
        committed: flags.committed,
        key_format: flags.key_format.unwrap_or_default(),
        value_format: flags.value_format.unwrap_or_default(),
        limit: flags.limit,
    }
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
    let (total, mut progress) = (scan.offsets_towards(Order::Newest), Progress::start());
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
