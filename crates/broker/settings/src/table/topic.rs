//! Topic properties. Kafka: `LogConfig`.

use klamm_config::definition::{
    Bounds, Definition, Kind, as_is, boolean, double, hours, int, list, long, minutes, null, string,
};

use super::{COMPRESSION, DURABILITY, TIMESTAMP};

const STRATEGIES: &[&str] = &[
    "io.confluent.kafka.serializers.subject.TopicNameStrategy",
    "io.confluent.kafka.serializers.subject.RecordNameStrategy",
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy",
];

/// The rows have Kafka's order: where the hash map of a Java client has several settings in one bucket, the client
/// prints them in the order of the response.
pub(super) const ROWS: &[Definition] = &[
    int("segment.bytes", 1_073_741_824)
        .at_least(1_048_576)
        .from(&[as_is("log.segment.bytes")])
        .works("Size at which a segment is closed."),
    long("segment.ms", 604_800_000)
        .at_least(1)
        .from(&[as_is("log.roll.ms"), hours("log.roll.hours")])
        .works("Age at which a segment is closed."),
    long("segment.jitter.ms", 0)
        .at_least(0)
        .from(&[as_is("log.roll.jitter.ms"), hours("log.roll.jitter.hours")])
        .works("Maximum random reduction of the age at which a segment is closed, so that they do not close together."),
    int("segment.index.bytes", 10_485_760)
        .at_least(4)
        .from(&[as_is("log.index.size.max.bytes")])
        .works("Size that an index file is allocated with; a full index closes its segment."),
    long("flush.messages", i64::MAX).at_least(1).from(&[as_is("log.flush.interval.messages")]).works(
        "Number of records after which a partition is synced to the disk; 1 means `klamm.durability=commit`.",
    ),
    long("flush.ms", i64::MAX)
        .at_least(0)
        .from(&[as_is("log.flush.interval.ms"), as_is("log.flush.scheduler.interval.ms")])
        .works("Age of unsynced records at which a partition is synced to the disk."),
    long("retention.bytes", -1)
        .from(&[as_is("log.retention.bytes")])
        .works("Size of a partition above which its oldest segments are deleted; -1 sets no limit."),
    long("retention.ms", 604_800_000)
        .at_least(-1)
        .from(&[as_is("log.retention.ms"), minutes("log.retention.minutes"), hours("log.retention.hours")])
        .works("Age at which segments are deleted; -1 sets no limit."),
    int("max.message.bytes", 1_048_588)
        .at_least(0)
        .from(&[as_is("message.max.bytes")])
        .works("Maximum size of a record batch, compressed."),
    int("max.decompressed.message.bytes", 2_147_483_639)
        .between(1, 2_147_483_639)
        .from(&[as_is("max.decompressed.message.bytes")])
        .works("Maximum size of a single record after decompression."),
    int("index.interval.bytes", 4096)
        .at_least(0)
        .from(&[as_is("log.index.interval.bytes")])
        .works("Number of bytes between two index entries."),
    long("delete.retention.ms", 86_400_000)
        .at_least(0)
        .from(&[as_is("log.cleaner.delete.retention.ms")])
        .works("Time that tombstones are kept in a compacted log."),
    long("min.compaction.lag.ms", 0)
        .at_least(0)
        .from(&[as_is("log.cleaner.min.compaction.lag.ms")])
        .works("Minimum age at which a record can be compacted."),
    long("max.compaction.lag.ms", i64::MAX)
        .at_least(1)
        .from(&[as_is("log.cleaner.max.compaction.lag.ms")])
        .works("Maximum time that a record stays excluded from compaction."),
    long("file.delete.delay.ms", 60_000)
        .at_least(0)
        .from(&[as_is("log.segment.delete.delay.ms")])
        .works("Time between marking a file as deleted and removing it."),
    double("min.cleanable.dirty.ratio", 0.5)
        .between(0, 1)
        .from(&[as_is("log.cleaner.min.cleanable.ratio")])
        .works("Minimum fraction of uncompacted bytes at which a log is compacted."),
    list("cleanup.policy", "delete")
        .elements(&["compact", "delete"])
        .from(&[as_is("log.cleanup.policy")])
        .works("What happens to old segments: delete, compact or both."),
    boolean("unclean.leader.election.enable", false)
        .from(&[as_is("unclean.leader.election.enable")])
        .works("Whether a replica outside the ISR may become the leader if no other one is available."),
    int("min.insync.replicas", 1)
        .at_least(1)
        .from(&[as_is("min.insync.replicas")])
        .works("Minimum number of in-sync replicas for writes with acks=all."),
    string("compression.type", "producer")
        .one_of(COMPRESSION)
        .from(&[as_is("compression.type")])
        .works("Codec of stored batches; `producer` keeps the codec that the producer used."),
    int("compression.gzip.level", -1)
        .bounds(Bounds::GzipLevel)
        .from(&[as_is("compression.gzip.level")])
        .works("Compression level of gzip: 1 to 9, or -1 for its default."),
    int("compression.lz4.level", 9)
        .between(1, 17)
        .from(&[as_is("compression.lz4.level")])
        .works("Compression level of lz4, 1 to 17. All levels use the fast algorithm of the default."),
    int("compression.zstd.level", 3)
        .between(-131_072, 22)
        .from(&[as_is("compression.zstd.level")])
        .works("Compression level of zstd."),
    boolean("preallocate", false)
        .from(&[as_is("log.preallocate")])
        .doc("Whether a new segment file is allocated with its full size."),
    string("message.timestamp.type", "CreateTime")
        .one_of(TIMESTAMP)
        .from(&[as_is("log.message.timestamp.type")])
        .works("Origin of timestamps: CreateTime is set by the producer, LogAppendTime by the broker."),
    long("message.timestamp.before.max.ms", i64::MAX)
        .at_least(0)
        .from(&[as_is("log.message.timestamp.before.max.ms")])
        .works("Maximum time that a record's timestamp may be behind the broker's clock."),
    long("message.timestamp.after.max.ms", 3_600_000)
        .at_least(0)
        .from(&[as_is("log.message.timestamp.after.max.ms")])
        .works("Maximum time that a record's timestamp may be ahead of the broker's clock."),
    list("leader.replication.throttled.replicas", "")
        .bounds(Bounds::ThrottledReplicas)
        .works("Replicas that are throttled on the leader: `partition:broker` entries, or `*` for all."),
    list("follower.replication.throttled.replicas", "")
        .bounds(Bounds::ThrottledReplicas)
        .works("Replicas that are throttled on the follower: `partition:broker` entries, or `*` for all."),
    boolean("remote.storage.enable", false).works("Whether closed segments are copied to remote storage; not for compacted topics."),
    long("local.retention.ms", -2)
        .at_least(-2)
        .from(&[as_is("log.local.retention.ms")])
        .works("Age at which segments are deleted locally but kept in remote storage; -2 means retention.ms."),
    long("local.retention.bytes", -2).at_least(-2).from(&[as_is("log.local.retention.bytes")]).works(
        "Size of a partition on the local disk, if the rest is in remote storage; -2 means retention.bytes.",
    ),
    boolean("remote.log.copy.disable", false)
        .works("Whether remote storage is only read and nothing is copied to it."),
    long("remote.copy.lag.ms", 0)
        .at_least(-1)
        .from(&[as_is("log.remote.copy.lag.ms")])
        .works("Age at which a closed segment is copied to remote storage; 0 means at once, -1 the local retention."),
    long("remote.copy.lag.bytes", -1)
        .at_least(-1)
        .from(&[as_is("log.remote.copy.lag.bytes")])
        .works("Number of bytes after a segment at which it is copied earlier; 0 means at once, -1 the local retention."),
    boolean("remote.log.delete.on.disable", false)
        .works("Whether remote storage may be disabled, which deletes the segments in it."),
    boolean("errors.deadletterqueue.group.enable", false)
        .works("Whether this topic can be the dead-letter queue of share groups."),
    null("internal.segment.bytes", Kind::Int)
        .internal()
        .works("Replaces segment.bytes and may be below its minimum; for tests."),
    // The others are not Kafka's. They are internal, so that topics without them are described as by Kafka.
    string("klamm.durability", "os")
        .one_of(DURABILITY)
        .from(&[as_is("klamm.durability")])
        .internal()
        .works("When records are acknowledged: `os` from the page cache, `commit` once they are on disk."),
    boolean("klamm.retention.hold", false)
        .from(&[as_is("klamm.retention.hold")])
        .internal()
        .works("Whether retention.ms and retention.bytes delete nothing for now. `klamm restore` sets it."),
    null("klamm.link", Kind::String)
        .internal()
        .works("The link that copies the topic, and is its only writer. Only the controller sets it."),
    null("klamm.link.ended", Kind::String)
        .internal()
        .works("The link that has copied the topic before it became writable. Only the controller sets it."),
    boolean("confluent.key.schema.validation", false)
        .internal()
        .works("Whether keys must begin with the id of a schema of their subject."),
    boolean("confluent.value.schema.validation", false)
        .internal()
        .works("Whether values must begin with the id of a schema of their subject."),
    string("confluent.key.subject.name.strategy", STRATEGIES[0])
        .one_of(STRATEGIES)
        .internal()
        .works("How the subjects of keys are named."),
    string("confluent.value.subject.name.strategy", STRATEGIES[0])
        .one_of(STRATEGIES)
        .internal()
        .works("How the subjects of values are named."),
];
