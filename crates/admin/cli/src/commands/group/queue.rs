//! `klamm group describe` for a share group: its partitions and their records.

use klamm_operations::groups::group::{Group, GroupPartition};
use klamm_operations::groups::queue::{Backlog, RecordCounts, obstacle};

use crate::output::units::{count, millis};
use crate::output::{Cell, Page, Tone};

pub fn fields(page: &mut Page, counts: &RecordCounts) {
    page.field("Waiting", counts.waiting);
    if let Some(backlog) = counts.backlog {
        page.field("Due", backlog.due)
            .field("Oldest due", oldest_due(backlog))
            .field("Scheduled", backlog.scheduled)
            .field("Held", Cell::from(backlog.held).tone_if(backlog.held > 0, Tone::Warning));
    }
    page.field("Locked", counts.locked).field("Dead", counts.dead);
    let Some(backlog) = counts.backlog else { return };
    let pending = Cell::from(backlog.pending_dead).tone_if(backlog.pending_dead > 0, Tone::Warning);
    page.field("Pending dead letters", pending);
    if backlog.unread > 0 {
        page.note(format_args!(
            "the leaders have yet to read {}, which count only as waiting",
            count(backlog.unread, "offset")
        ));
    }
}

fn oldest_due(backlog: Backlog) -> Cell {
    (backlog.due > 0).then(|| millis(backlog.oldest_due_age_ms)).into()
}

pub fn partitions(page: &mut Page, group: &Group) {
    let rows = group.topics.iter().flat_map(|topic| topic.partitions.iter().map(|at| (&topic.name, at)));
    let count = |at: &GroupPartition, part: fn(RecordCounts) -> i64| at.records.map(part);
    let backlog = |at: &GroupPartition| at.records?.backlog;
    let has =
        |part: fn(Backlog) -> i64| rows.clone().any(|(_, at)| backlog(at).is_some_and(|it| part(it) > 0));
    let has_counts = group.records.is_some();
    let has_backlog = rows.clone().any(|(_, at)| backlog(at).is_some());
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
        .column_if(total.invalid_headers > 0, "INVALID-HEADERS", |(_, at)| count(at, |it| it.invalid_headers))
        .column_if(has_backlog, "DUE", |(_, at)| backlog(at).map(|it| it.due))
        .column_if(has_backlog, "OLDEST-DUE", |(_, at)| backlog(at).map(oldest_due))
        .column_if(has_backlog, "SCHEDULED", |(_, at)| backlog(at).map(|it| it.scheduled))
        .column_if(has(|it| it.held), "HELD", |(_, at)| backlog(at).map(|it| it.held))
        .column_if(has(|it| it.pending_dead), "PENDING-DEAD", |(_, at)| {
            backlog(at).map(|it| it.pending_dead)
        });
    for (topic, at) in rows {
        if let Some(blocked) = &at.blocked {
            let partition = at.partition;
            let obstacle = obstacle(&blocked.limit);
            let offset = blocked.offset;
            page.warn(format_args!(
                "{topic}-{partition} is blocked by {obstacle}; offset {offset} is the oldest unfinished one"
            ));
        }
    }
}
