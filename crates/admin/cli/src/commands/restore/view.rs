//! The preview and the report of a restore.

use klamm_operations::now_ms;
use klamm_operations::restore::{Action, Restored, RestoredPartition, RestoredTopic};

use crate::output::units::{bytes, count, millis, time};
use crate::output::{Cell, Page, Tone};

/// Maximum number of rows in a table of details. `-o wide` has all.
const ROWS_MAX: usize = 40;

pub fn describe(page: &mut Page, restored: &Restored) {
    sources(page, restored);
    topics(page, restored);
    partitions(page, restored);
    losses(page, restored);
    summary(page, restored);
    page.names(restored.topics.iter().map(|topic| &topic.name)).warn_all(&restored.warnings);
    for fault in &restored.failures {
        page.fail(format_args!(
            "{fault}{}",
            fault.remedy.as_ref().map(|it| format!(". {it}")).unwrap_or_default()
        ));
    }
    if !restored.failures.is_empty() {
        page.note("the same command tries again what has failed");
    }
}

fn sources(page: &mut Page, restored: &Restored) {
    let when = |time_ms: i64| format!("{} ({} ago)", time(time_ms), millis((now_ms() - time_ms).max(0)));
    page.field("Store", &restored.store);
    let backup = restored.backup.as_ref();
    let text = backup.map(|it| format!("{} of cluster {}, {}", it.id, it.cluster_id, when(it.time_ms)));
    page.field("Backup", text.as_deref().unwrap_or("none"));
    if let Some(time_ms) = backup.and_then(|it| it.offsets_time_ms) {
        page.field("Group offsets", when(time_ms));
    }
    if restored.other_objects > 0 {
        page.note(format_args!("ignored {} of no segment", count(restored.other_objects, "object")));
    }
}

fn topics(page: &mut Page, restored: &Restored) {
    let restore = page.tense("restored", "restore");
    let empty = page.tense("created empty", "create empty");
    let action = |topic: &RestoredTopic| match topic.action {
        Action::Restore => restore,
        Action::CreateEmpty => empty,
        Action::Resume | Action::Keep => "exists",
    };
    let sum = |topic: &RestoredTopic, part: fn(&RestoredPartition) -> u64| {
        (topic.action == Action::Restore).then(|| topic.partitions.iter().map(part).sum::<u64>())
    };
    page.gap()
        .table(&restored.topics)
        .column("TOPIC", |topic| &topic.name)
        .column("ACTION", action)
        .column("PARTITIONS", |topic| topic.partition_count)
        .column("REPLICAS", |topic| topic.replication_factor)
        .column("SEGMENTS", |topic| sum(topic, |it| it.segments as u64))
        .column("SIZE", |topic| sum(topic, |it| it.bytes).map(bytes))
        .wide("ID", |topic| &topic.id)
        .wide("SETTINGS", |topic| {
            Cell::list(topic.config.iter().map(|(name, value)| format!("{name}={value}")))
        });
    for topic in restored.topics.iter().filter(|topic| topic.unnamed_segments > 0) {
        let segments = count(topic.unnamed_segments, "segment");
        page.warn(format_args!(
            "the store has {segments} of {} that no record names; they are left as they are",
            topic.name
        ));
    }
    if !restored.left_out.is_empty() {
        page.section("Left out")
            .table(&restored.left_out)
            .column("TOPIC", |topic| &topic.name)
            .column("ID", |topic| &topic.id)
            .column("REASON", |topic| &topic.reason);
    }
}

fn partitions(page: &mut Page, restored: &Restored) {
    let all =
        restored.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (&topic.name, it)));
    let all = Vec::from_iter(all);
    if all.is_empty() {
        return;
    }
    let has_gaps = all.iter().any(|(_, it)| !it.gaps.is_empty());
    let gaps =
        |it: &RestoredPartition| Cell::list(it.gaps.iter().map(|(first, last)| format!("{first}-{last}")));
    page.section("Offsets")
        .table(all)
        .column("TOPIC", |(topic, _)| topic)
        .column("PARTITION", |(_, it)| it.partition)
        .column("FIRST", |(_, it)| it.first_offset)
        .column("LAST", |(_, it)| it.last_offset)
        .column("KNOWN LOST", |(_, it)| {
            Cell::from(it.lost_offsets).tone_if(it.lost_offsets > 0, Tone::Warning)
        })
        .column("ABORTED", |(_, it)| it.aborted_transactions)
        .column_if(has_gaps, "GAPS", |(_, it)| gaps(it))
        .wide("OBSOLETE SEGMENTS", |(_, it)| it.obsolete_segments);
}

fn losses(page: &mut Page, restored: &Restored) {
    let rows = if page.is_wide() { usize::MAX } else { ROWS_MAX };
    if !restored.unusable_segments.is_empty() {
        page.section("Segments that cannot be used, and stay in the store")
            .table(restored.unusable_segments.iter().take(rows))
            .column("CAUSE", |segment| segment.cause)
            .column("OBJECT", |segment| &segment.location);
    }
    if !restored.lowered_offsets.is_empty() {
        page.section("Group offsets after the last record")
            .table(restored.lowered_offsets.iter().take(rows))
            .column("GROUP", |it| &it.group)
            .column("TOPIC", |it| &it.topic)
            .column("PARTITION", |it| it.partition)
            .column("SAVED", |it| it.from)
            .column("LOWERED TO", |it| it.to);
    }
    if restored.unusable_segments.len().max(restored.lowered_offsets.len()) > rows {
        page.note("-o wide shows all segments and group offsets");
    }
}

fn summary(page: &mut Page, restored: &Restored) {
    let topics = restored.topics.iter().filter(|topic| topic.action == Action::Restore).count();
    let topics = count(topics, "tiered topic");
    let acls = count(restored.acls, "ACL");
    let offsets = format!("{} of {}", count(restored.offsets, "offset"), count(restored.groups, "group"));
    let verb = page.tense("Restored", "Would restore");
    let mut text = format!("{verb} {topics}, {acls} and {offsets}.");
    if restored.existing_offsets > 0 || (restored.offsets > 0 && !page.tense("", "preview").is_empty()) {
        text += " Groups keep the offsets that they have in this cluster.";
    }
    if restored.topics.iter().any(|topic| topic.action == Action::Restore) {
        text += " Records after the last offsets are lost, and new records get their offsets. Internal topics are not \
                 restored: __consumer_offsets, __transaction_state, __share_group_state.";
    }
    if restored.topics.iter().flat_map(|topic| &topic.partitions).any(|it| it.aborted_transactions > 0) {
        text += " Transactions that are open at the last offset are aborted, even if the old cluster had committed them later.";
    }
    page.gap().paragraph(&text);
}
