//! Share groups at the leaders of their partitions, and share coordinators (Kafka: `ShareGroupMetrics`,
//! `ShareSessionCache`, `share-coordinator-metrics`).

use klamm_node::{NodeMetrics, ShareMetrics};

use super::groups::write_loads;
use super::text::{Family, Text};

/// Name, help and value of a metric of each share partition.
type OfPartition = (&'static str, &'static str, fn(&ShareMetrics) -> i64);

const GAUGES: [OfPartition; 7] = [
    ("klamm_share_records_waiting", "Unfinished records that are neither locked nor dead.", |it| {
        it.counts.waiting
    }),
    ("klamm_share_records_due", "Records that wait only for a consumer.", |it| it.counts.due),
    (
        "klamm_share_records_scheduled",
        "Records that wait for their time, or for the end of a back-off.",
        |it| it.counts.scheduled,
    ),
    ("klamm_share_records_held", "Records without a valid time, which wait for an operator.", |it| {
        it.counts.held
    }),
    (
        "klamm_share_records_unread",
        "Waiting offsets that the leader has yet to read, and that may be due.",
        |it| it.counts.unread,
    ),
    ("klamm_share_records_locked", "Records that members of the share group have acquired.", |it| {
        it.counts.locked
    }),
    ("klamm_share_dead_letters_pending", "Dead records whose letters are not written yet.", |it| {
        it.counts.pending_dead
    }),
];
const COUNTERS: [OfPartition; 4] = [
    (
        "klamm_share_records_dead",
        "Records that were rejected, have failed too often, or whose time is not kept.",
        |it| it.counts.dead,
    ),
    ("klamm_share_records_expired", "Unfinished records that were removed from the log.", |it| {
        it.counts.expired
    }),
    ("klamm_share_invalid_headers", "Records with an invalid header klamm.deliver.at.", |it| {
        it.counts.flawed.invalid_headers
    }),
    (
        "klamm_share_late_schedules",
        "Records whose time is beyond the retention or klamm.share.delay.max.ms.",
        |it| it.counts.flawed.late_schedules,
    ),
];

pub fn write(text: &mut Text, metrics: &NodeMetrics) {
    let shares = &metrics.shares;
    write_loads(text, "kafka_server_share_coordinator_metrics", &metrics.share_coordinators.loads);
    text.number(
        "kafka_server_sharesessioncache_sharesessionscount",
        "Number of share sessions.",
        shares.sessions as u64,
    );
    let help = "Number of partitions in all share sessions.";
    text.number(
        "kafka_server_sharesessioncache_sharepartitionscount",
        help,
        shares.session_partitions as u64,
    );
    let help = "Memory of the indexes of waiting records.";
    text.number("klamm_share_index_bytes", help, shares.index_bytes as u64);
    let mut family = text.counter("klamm_share_acknowledgements", "Acknowledged offsets by type.");
    for (kind, count) in ["gap", "accept", "release", "reject", "renew"].into_iter().zip(shares.acknowledged)
    {
        family.add(&[("type", kind)], count);
    }
    for (name, help, value) in GAUGES {
        let mut family = text.gauge(name, help);
        shares.partitions.iter().for_each(|share| add(&mut family, share, None, value(share)));
    }
    for (name, help, value) in COUNTERS {
        let mut family = text.counter(name, help);
        shares.partitions.iter().for_each(|share| add(&mut family, share, None, value(share)));
    }
    let help = "Time for which the oldest due record has waited for a consumer; 0 without one.";
    let mut family = text.gauge("klamm_share_oldest_due_age_seconds", help);
    shares.partitions.iter().for_each(|share| add(&mut family, share, None, share.oldest_due_age_ms / 1_000));
    let help = "The oldest unfinished offset, while a limit keeps later records from being delivered.";
    let mut family = text.gauge("klamm_share_blocked_offset", help);
    for share in &shares.partitions {
        share
            .blocked
            .into_iter()
            .for_each(|(limit, offset)| add(&mut family, share, Some(limit.name()), offset));
    }
}

fn add(family: &mut Family<'_>, share: &ShareMetrics, limit: Option<&str>, value: i64) {
    let partition = share.key.partition.to_string();
    let mut labels =
        vec![("group", &*share.key.group_id), ("topic", &share.topic), ("partition", &partition)];
    labels.extend(limit.map(|limit| ("limit", limit)));
    family.add(&labels, value);
}
