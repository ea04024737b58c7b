//! Which settings of a topic its copy gets.
//!
//! A restore rebuilds the same cluster, so it takes all settings that were set for a topic. A link fills a cluster that has
//! other machines, so it follows these rules. A test of the node fails if a setting has none.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// The copy gets the value that is in effect at the source, also if it is a default there. A shorter default
    /// retention on the target would delete old records.
    InEffect,
    /// It protects the data. The copy gets a value that is set for the topic, unless that protects less than the
    /// target's default.
    Protecting,
    /// It depends on the disks, the store or the brokers of a cluster, so the copy has the target's value.
    OfCluster,
}

/// `None` for a setting that Klamm does not know.
pub fn rule_of(name: &str) -> Option<Rule> {
    let lists = [(IN_EFFECT, Rule::InEffect), (PROTECTING, Rule::Protecting), (OF_CLUSTER, Rule::OfCluster)];
    lists.into_iter().find(|(names, _)| names.contains(&name)).map(|(_, rule)| rule)
}

/// The setting that keeps retention from deleting restored records.
pub const RETENTION_HOLD: &str = "klamm.retention.hold";

const IN_EFFECT: &[&str] = &[
    "cleanup.policy",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.type",
    "compression.zstd.level",
    "delete.retention.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.type",
    "min.cleanable.dirty.ratio",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
    "segment.ms",
];

const PROTECTING: &[&str] = &[
    "confluent.key.schema.validation",
    "confluent.key.subject.name.strategy",
    "confluent.value.schema.validation",
    "confluent.value.subject.name.strategy",
    "errors.deadletterqueue.group.enable",
    "flush.messages",
    "flush.ms",
    "klamm.durability",
    RETENTION_HOLD,
    "max.decompressed.message.bytes",
    "min.insync.replicas",
    "unclean.leader.election.enable",
];

const OF_CLUSTER: &[&str] = &[
    "file.delete.delay.ms",
    "follower.replication.throttled.replicas",
    "index.interval.bytes",
    "internal.segment.bytes",
    "klamm.link",
    "klamm.link.ended",
    "leader.replication.throttled.replicas",
    "local.retention.bytes",
    "local.retention.ms",
    "preallocate",
    "remote.copy.lag.bytes",
    "remote.copy.lag.ms",
    "remote.log.copy.disable",
    "remote.log.delete.on.disable",
    "remote.storage.enable",
    "segment.index.bytes",
    "segment.jitter.ms",
];

/// Whether an acknowledged record is less safe with `value` than with `other`.
pub fn protects_less(name: &str, value: &str, other: &str) -> bool {
    let safety = |value: &str| {
        let value = value.trim();
        match name {
            "min.insync.replicas" => value.parse().unwrap_or(0),
            "flush.messages" | "flush.ms" => value.parse::<i64>().map_or(0, i64::saturating_neg),
            "klamm.durability" => i64::from(value == "commit"),
            RETENTION_HOLD => i64::from(value.eq_ignore_ascii_case("true")),
            "unclean.leader.election.enable" => i64::from(value.eq_ignore_ascii_case("false")),
            _ => 0,
        }
    };
    safety(value) < safety(other)
}
