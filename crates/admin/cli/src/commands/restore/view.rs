//! The preview and the report of a restore.

use klamm_operations::now_ms;
use klamm_operations::restore::{Action, Restored, RestoredPartition, RestoredTopic, Rewound};

use crate::commands::link::outcomes::cut_topics;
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
    if !restored.held_topics.is_empty() {
        let topics = count(restored.held_topics.len(), "topic");
        page.note(format_args!("retention deletes nothing in {topics} until you run `klamm backup release`"));
    }
    if restored.lacks_records {
        page.warn("the store lacks records; LOST SINCE and GAPS show which");
    }
    if !restored.failures.is_empty() {
        page.note("the same command tries again what has failed");
    }
}

pub fn rewound(page: &mut Page, rewound: &Rewound) {
    page.field("Offsets of", rewound.time_ms.map(time));
    page.gap()
        .table(&rewound.offsets)
        .column("GROUP", |it| &it.group)
        .column("TOPIC", |it| &it.topic)
        .column("PARTITION", |it| it.partition)
        .column("FROM", |it| it.from)
        .column("TO", |it| it.to);
    let verb = page.tense("Set", "Would set");
    page.gap()
        .line(format_args!("{verb} {}.", count(rewound.offsets.len(), "offset")))
        .warn_all(&rewound.warnings);
}

fn sources(page: &mut Page, restored: &Restored) {
    let when = |time_ms: i64| format!("{} ({} ago)", time(time_ms), millis((now_ms() - time_ms).max(0)));
    page.field("Store", &restored.store);
    let backup = restored.backup.as_ref();
    let text = backup.map(|it| format!("{} of cluster {}, {}", it.id, it.cluster_id, when(it.time_ms)));
    page.field("Backup", text.as_deref().unwrap_or("none"));
    page.field("Recovery point", restored.recovery_point_ms.map_or("unknown".to_owned(), when));
    if let Some(time_ms) = backup.and_then(|it| it.offsets_time_ms) {
        page.field("Last written", when(time_ms));
    }
    if restored.other_objects > 0 {
        page.note(format_args!("ignored {} of no segment", count(restored.other_objects, "object")));
    }
}

/// Whether a topic exists, and gets segments or records.
fn is_completed(topic: &RestoredTopic) -> bool {
    topic.action != Action::Restore
        && topic.partitions.iter().any(|it| it.segments > 0 || it.appended_offsets > 0)
}

fn topics(page: &mut Page, restored: &Restored) {
    let restore = page.tense("restored", "restore");
    let complete = page.tense("completed", "complete");
    let empty = page.tense("created empty", "create empty");
    let action = |topic: &RestoredTopic| match topic.action {
        Action::Restore => restore,
        _ if is_completed(topic) => complete,
        Action::CreateEmpty => empty,
        Action::Resume | Action::Fill | Action::Keep => "exists",
    };
    let sum = |topic: &RestoredTopic, part: fn(&RestoredPartition) -> u64| {
        (topic.action == Action::Restore || is_completed(topic))
            .then(|| topic.partitions.iter().map(part).sum::<u64>())
    };
    page.gap()
        .table(&restored.topics)
        .column("TOPIC", |topic| &topic.name)
        .column("ACTION", action)
        .column_if(restored.topics.iter().any(|it| it.copy_of.is_some()), "COPY OF", |it| it.copy_of.clone())
        .column("PARTITIONS", |topic| topic.partition_count)
        .column("REPLICAS", |topic| topic.replication_factor)
        .column("SEGMENTS", |topic| sum(topic, |it| it.segments as u64))
        .column("SIZE", |topic| sum(topic, |it| it.bytes).filter(|size| *size > 0).map(bytes))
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
        .column("COMPLETE UNTIL", |(_, it)| {
            it.complete_until_ms.map_or("unknown".to_owned(), |ms| time(ms).to_string())
        })
        .column("LOST SINCE", |(_, it)| match it.lost_offsets {
            0 if it.is_final => Cell::from("none"),
            0 => Cell::from("unknown"),
            lost => Cell::from(format!("{lost} or more")).tone_if(true, Tone::Warning),
        })
        .column("ABORTED", |(_, it)| it.aborted_transactions)
        .column_if(has_gaps, "GAPS", |(_, it)| gaps(it))
        .wide("OBSOLETE SEGMENTS", |(_, it)| it.obsolete_segments);
    if has_gaps {
        page.warn("the store has gaps. Consumers wait at those between segments, until kafka-delete-records gives up all before \
             their end; they skip the others");
    }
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
    if !restored.missing_segments.is_empty() {
        page.section("Segments that the cluster needs, and the store lacks")
            .table(restored.missing_segments.iter().take(rows))
            .column("TOPIC", |it| &it.topic)
            .column("PARTITION", |it| it.partition)
            .column("FIRST", |it| it.first_offset)
            .column("LAST", |it| it.last_offset)
            .column("OBJECT", |it| &it.location);
    }
    if let Some(topics) = &restored.cut_topics {
        cut_topics(page, topics);
    }
    if !restored.later_transactions.is_empty() {
        page.section("Transactions that may be incomplete")
            .table(restored.later_transactions.iter().take(rows))
            .column("PRODUCER", |it| it.producer_id)
            .column("TOPIC", |it| &it.topic)
            .column("PARTITION", |it| it.partition)
            .column("FROM OFFSET", |it| it.from_offset);
    }
    if !restored.not_restored.is_empty() {
        page.section("Not restored")
            .table(&restored.not_restored)
            .column("WHAT", |it| &it.what)
            .column("CONSEQUENCE", |it| &it.consequence);
    }
    let segments = restored.unusable_segments.len().max(restored.missing_segments.len());
    if segments.max(restored.lowered_offsets.len()).max(restored.later_transactions.len()) > rows {
        page.note("-o wide shows all segments, transactions and group offsets");
    }
}

fn summary(page: &mut Page, restored: &Restored) {
    let topics =
        restored.topics.iter().filter(|topic| topic.action == Action::Restore || is_completed(topic)).count();
    let topics = count(topics, "topic");
    let acls = count(restored.acls, "ACL");
    let offsets = format!("{} of {}", count(restored.offsets, "offset"), count(restored.groups, "group"));
    let verb = page.tense("Restored", "Would restore");
    let others = [(restored.users, "user"), (restored.quotas, "quota"), (restored.settings, "setting")];
    let others = others.into_iter().filter(|(number, _)| *number > 0);
    let others = String::from_iter(others.map(|(number, noun)| format!("{}, ", count(number, noun))));
    let mut text = format!("{verb} {topics}, {others}{acls} and {offsets}.");
    if restored.existing_offsets > 0 || (restored.offsets > 0 && !page.tense("", "preview").is_empty()) {
        text += " Offsets that a group has in this cluster are not replaced.";
    }
    if restored.topics.iter().any(|topic| topic.action == Action::Restore && topic.copy_of.is_none()) {
        let mut with_records = restored
            .topics
            .iter()
            .flat_map(|topic| &topic.partitions)
            .filter(|it| it.end_offset > 0)
            .peekable();
        if with_records.peek().is_none() || with_records.any(|it| !it.is_final) {
            text += " Records after the last offsets are lost, and new records get their offsets.";
        }
        text += match restored.recovery_point_ms {
            _ if restored.cut_topics.is_some() => {
                " All partitions and groups continue at the recovery point."
            }
            Some(_) => {
                " Groups repeat their work since the recovery point, also where its results are restored, so \
                 aggregates may count it more than once."
            }
            None => {
                " Without a recovery point, any transaction may be incomplete, and groups may be ahead of their results."
            }
        };
    }
    if restored.topics.iter().flat_map(|topic| &topic.partitions).any(|it| it.aborted_transactions > 0) {
        text += " Transactions that are open at a gap or at the last offset are aborted, even if the old cluster had committed them later.";
    }
    page.gap().paragraph(&text);
}
