//! `klamm reassignment list`, and waiting for reassignments.

use std::time::Duration;

use clap::Args;
use klamm_client_core::Cluster;
use klamm_operations::reassignments::{self, Move, ReassignmentList, ReassignmentQuery, RunningMove};
use klamm_operations::{FaultKind, Result};

use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{bytes, count};
use crate::output::{Cell, Page, Progress, Tone};

const INTERVAL: Duration = Duration::from_millis(500);
/// Maximum number of consecutive failures while waiting. The controller may change meanwhile.
const FAILURES_MAX: u32 = 10;

#[derive(Args)]
pub struct List {
    /// First wait until all reassignments have ended
    #[arg(short, long)]
    wait: bool,
}

impl List {
    pub async fn run(self, context: &Context) -> Done {
        let cluster = context.cluster().await?;
        let list = match self.wait {
            true => wait(&cluster, |_| true).await?,
            false => reassignments::list(&cluster, &ReassignmentQuery::default()).await?,
        };
        context.show(&list, |page| show(page, &list))
    }
}

pub fn running_table(page: &mut Page, items: &[RunningMove]) {
    let is_stalled = items.iter().any(|item| !item.waiting_for.is_empty());
    page.table(items)
        .column("TOPIC", |item| &item.change.topic)
        .column("PARTITION", |item| item.change.partition)
        .column("FROM", |item| &item.change.from)
        .column("TO", |item| &item.change.to)
        .column("COPIED", |item| item.copied_bytes.map(bytes))
        .column("TOTAL", |item| item.total_bytes.map(bytes))
        .column_if(is_stalled, "BROKERS-DOWN", |item| Cell::list(&item.waiting_for).tone(Tone::Bad));
}

fn show(page: &mut Page, list: &ReassignmentList) {
    running_table(page, &list.items);
    if list.items.is_empty() {
        page.note("no reassignments found");
    }
    if let Some(first) = list.throttles.first() {
        let brokers = Cell::list(list.throttles.iter().map(|throttle| throttle.broker));
        let rate = first.bytes_per_second.map(|rate| format!(" to {}/s", bytes(rate))).unwrap_or_default();
        page.note(format_args!(
            "brokers {brokers} are throttled{rate}; `klamm reassignment unthrottle` removes that"
        ));
    }
    page.missing(&list.missing);
}

/// Shows progress until none of the awaited partitions is moving. Returns the reassignments at that time.
pub async fn wait(cluster: &Cluster, is_awaited: impl Fn(&Move) -> bool) -> Result<ReassignmentList> {
    let mut progress = Progress::start();
    let mut largest = 0;
    let mut failures = 0;
    loop {
        match reassignments::list(cluster, &ReassignmentQuery::default()).await {
            Ok(list) if !list.items.iter().any(|item| is_awaited(&item.change)) => return Ok(list),
            Ok(list) => {
                let awaited: Vec<_> = list.items.iter().filter(|item| is_awaited(&item.change)).collect();
                largest = draw(&mut progress, &awaited, largest);
                failures = 0;
            }
            Err(fault) if fault.kind == FaultKind::Unavailable && failures < FAILURES_MAX => failures += 1,
            Err(fault) => return Err(fault),
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Partitions that have finished leave the list, so the total is the largest one so far. Returns it.
fn draw(progress: &mut Progress, items: &[&RunningMove], largest: u64) -> u64 {
    let sum = |size: fn(&RunningMove) -> Option<i64>| {
        items.iter().filter_map(|item| size(item)).sum::<i64>().unsigned_abs()
    };
    let size = sum(|item| item.total_bytes);
    let copied = sum(|item| item.copied_bytes);
    let total = largest.max(size);
    let left = size.saturating_sub(copied);
    let down =
        items.iter().flat_map(|item| &item.waiting_for).next().map(|id| format!("; broker {id} is down"));
    let text =
        format!("{} left in {}{}", bytes(left), count(items.len(), "partition"), down.unwrap_or_default());
    progress.update(total - left, Some(total), text);
    total
}
