//! Plans and the status of balancing, for people.

use std::time::Duration;

use klamm_operations::balance::{BalancePlan, BalanceStatus, BrokerPlan, LeavingBroker, Share};

use crate::commands::reassignment::list::running_table;
use crate::output::units::{bytes, count, duration};
use crate::output::{Cell, Page};

/// Maximum number of obstacles without `-o wide`.
const OBSTACLES_MAX: usize = 20;

/// Returns whether anything moves.
pub fn plan(page: &mut Page, plan: &BalancePlan, verb: &str) -> bool {
    let moves = plan.partitions.len() + plan.directory_moves.len();
    let size = bytes(plan.copy_bytes);
    let rate = bytes(plan.bytes_per_second);
    let time = Duration::from_secs(plan.seconds);
    match (moves, plan.copy_bytes) {
        (0, _) => page.line("No replica has to move, apart from any that are moving already."),
        (_, 0) => page.line(format_args!("{verb} {}; no records are copied.", count(moves, "partition"))),
        _ => page.line(format_args!(
            "{verb} {}. Copying {size} at {rate}/s takes at least {}.",
            count(moves, "partition"),
            duration(time)
        )),
    };
    brokers(page, &plan.brokers);
    if page.is_wide() {
        all_moves(page, plan);
    }
    obstacles(page, &plan.obstacles, plan.obstacles.len());
    page.warn_all(&plan.warnings);
    moves > 0
}

fn brokers(page: &mut Page, brokers: &[BrokerPlan]) {
    let change = |show: fn(&Share) -> Cell| {
        move |broker: &BrokerPlan| match (show(&broker.before), show(&broker.after)) {
            (before, after) if before == after => before,
            (before, after) => Cell::number(format_args!("{before} -> {after}")),
        }
    };
    if !brokers.is_empty() {
        page.gap()
            .table(brokers)
            .column("BROKER", |broker| broker.id)
            .column_if(brokers.iter().any(|broker| broker.rack.is_some()), "RACK", |broker| &broker.rack)
            .column("REPLICAS", change(|share| share.replicas.into()))
            .column("LEADERS", change(|share| share.leaders.into()))
            .column("SIZE", change(|share| bytes(share.bytes)))
            .column(
                "DISK",
                change(|share| share.disk_percent.map(|it| Cell::number(format_args!("{it}%"))).into()),
            );
    }
}

fn all_moves(page: &mut Page, plan: &BalancePlan) {
    if !plan.partitions.is_empty() {
        page.section("Moves")
            .table(&plan.partitions)
            .column("TOPIC", |change| &change.topic)
            .column("PARTITION", |change| change.partition)
            .column("FROM", |change| &change.from)
            .column("TO", |change| &change.replicas)
            .column("COPIES", |change| bytes(change.copy_bytes));
    }
    if !plan.directory_moves.is_empty() {
        page.section("Moves between log directories")
            .table(&plan.directory_moves)
            .column("TOPIC", |change| &change.topic)
            .column("PARTITION", |change| change.partition)
            .column("BROKER", |change| change.broker)
            .column("FROM", |change| &change.from)
            .column("TO", |change| &change.to)
            .column("COPIES", |change| bytes(change.copy_bytes));
    }
}

fn obstacles(page: &mut Page, first: &[String], total: usize) {
    let shown = &first[..if page.is_wide() { first.len() } else { first.len().min(OBSTACLES_MAX) }];
    if total > 0 {
        shown.iter().fold(page.section("Obstacles"), |page, text| page.line(text));
    }
    if total > shown.len() {
        page.line(format_args!("and {} more; `klamm balance -o wide` lists all", total - shown.len()));
    }
}

fn leaving(broker: &LeavingBroker) -> String {
    let left = format!("{} left", count(broker.replicas, "replica"));
    match &broker.needed_by_quorum {
        _ if broker.is_safe_to_stop => "safe to stop".to_owned(),
        Some(fault) => {
            format!(
                "{left}; keep it running: {}. {}",
                fault.message,
                fault.remedy.as_deref().unwrap_or_default()
            )
        }
        None => left,
    }
}

pub fn status(page: &mut Page, status: &BalanceStatus) {
    let paused = if status.is_paused { ", paused" } else { "" };
    page.field("State", format!("{}{paused}", Cell::variant(status.state)))
        .field("Mode", status.mode)
        .field("Throttle", format!("{}/s", bytes(status.bytes_per_second)));
    if status.running.len() + status.queued_moves > 0 {
        page.field("Moves", format!("{} running, {} queued", status.running.len(), status.queued_moves))
            .field("Left to copy", bytes(status.remaining_bytes));
    }
    status.waiting.iter().fold(&mut *page, |page, why| page.field("Waiting", why));
    for broker in &status.decommissioning {
        page.field(&format!("Broker {}", broker.id), leaving(broker));
    }
    if !status.running.is_empty() {
        running_table(page.gap(), &status.running);
    }
    obstacles(page, &status.obstacles, status.obstacle_count);
}
