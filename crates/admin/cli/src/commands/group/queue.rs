//! `klamm group describe` for a share group: its partitions and their records.

use klamm_operations::groups::group::{Group, GroupPartition};
use klamm_operations::groups::queue::RecordCounts;

use crate::output::{Cell, Page, Tone};

pub fn fields(page: &mut Page, counts: &RecordCounts) {
    page.field("Waiting", counts.waiting).field("Locked", counts.locked).field("Dead", counts.dead);
}

pub fn partitions(page: &mut Page, group: &Group) {
    let rows = group.topics.iter().flat_map(|topic| topic.partitions.iter().map(|at| (&topic.name, at)));
    let count = |at: &GroupPartition, part: fn(RecordCounts) -> i64| at.records.map(part);
    let has_counts = group.records.is_some();
    let total = group.records.unwrap_or_default();
    page.table(rows.clone())
        .column("TOPIC", |(topic, _)| topic)
        .column("PARTITION", |(_, at)| at.partition)
        .column("START-OFFSET", |(_, at)| at.offset)
        .column("END", |(_, at)| at.end_offset)
        .column("LAG", |(_, at)| Cell::from(at.lag).tone_if(at.blocked.is_some(), Tone::Warning))
        .column_if(has_counts, "WAITING", |(_, at)| count(at, |it| it.waiting))
        .column_if(has_counts, "LOCKED", |(_, at)| count(at, |it| it.locked))
        .column_if(has_counts, "DEAD", |(_, at)| count(at, |it| it.dead))
        .column_if(total.expired > 0, "EXPIRED", |(_, at)| count(at, |it| it.expired))
        .column_if(total.invalid_headers > 0, "INVALID-HEADERS", |(_, at)| {
            count(at, |it| it.invalid_headers)
        });
    for (topic, at) in rows {
        if let Some(blocked) = &at.blocked {
            let partition = at.partition;
            let limit = &blocked.limit;
            let offset = blocked.offset;
            page.warn(format_args!(
                "{topic}-{partition} is blocked by the limit on {limit}; offset {offset} is the oldest unfinished one"
            ));
        }
    }
}
