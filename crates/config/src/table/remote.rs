//! Broker properties: tiered storage.

use crate::definition::{Bounds, Definition, Kind, boolean, double, int, long, null, string};

pub(super) const ROWS: &[Definition] = &[
    boolean("follower.fetch.last.tiered.offset.enable", false)
        .cluster()
        .doc("Whether a new follower starts at the last offset in remote storage."),
    long("log.local.retention.bytes", -2).at_least(-2).cluster().doc(
        "Size of a partition on the local disk, if the rest is in remote storage; -2 means log.retention.bytes.",
    ),
    long("log.local.retention.ms", -2).at_least(-2).cluster().doc(
        "Age at which segments are deleted locally but kept in remote storage; -2 means log.retention.ms.",
    ),
    long("log.remote.copy.lag.bytes", -1)
        .at_least(-1)
        .cluster()
        .doc("Number of bytes that must follow a segment before it is copied to remote storage."),
    long("log.remote.copy.lag.ms", 0)
        .at_least(-1)
        .cluster()
        .doc("Age at which a closed segment is copied to remote storage."),
    int("remote.fetch.max.wait.ms", 500)
        .at_least(1)
        .cluster()
        .doc("Maximum time that a fetch waits for remote storage."),
    long("remote.list.offsets.request.timeout.ms", 30_000)
        .at_least(1)
        .cluster()
        .doc("Maximum time that ListOffsets waits for remote storage."),
    long("remote.log.index.file.cache.total.size.bytes", 1_073_741_824)
        .at_least(1)
        .cluster()
        .doc("Maximum disk space for cached indexes of remote segments."),
    int("remote.log.manager.copier.thread.pool.size", 10)
        .at_least(1)
        .cluster()
        .doc("Number of threads that copy segments to remote storage."),
    long("remote.log.manager.copy.max.bytes.per.second", i64::MAX)
        .at_least(1)
        .cluster()
        .doc("Maximum number of bytes per second that are copied to remote storage."),
    int("remote.log.manager.copy.quota.window.num", 11).at_least(1).doc("Number of samples for the rate of copying to remote storage."),
    int("remote.log.manager.copy.quota.window.size.seconds", 1)
        .at_least(1)
        .doc("Length of a sample for the rate of copying to remote storage."),
    int("remote.log.manager.expiration.thread.pool.size", 10)
        .at_least(1)
        .cluster()
        .doc("Number of threads that delete expired remote segments."),
    long("remote.log.manager.fetch.max.bytes.per.second", i64::MAX)
        .at_least(1)
        .cluster()
        .doc("Maximum number of bytes per second that are read from remote storage."),
    int("remote.log.manager.fetch.quota.window.num", 11)
        .at_least(1)
        .doc("Number of samples for the rate of reading from remote storage."),
    int("remote.log.manager.fetch.quota.window.size.seconds", 1)
        .at_least(1)
        .doc("Length of a sample for the rate of reading from remote storage."),
    int("remote.log.manager.follower.thread.pool.size", 2)
        .at_least(1)
        .cluster()
        .doc("Number of threads for followers of partitions in remote storage."),
    long("remote.log.manager.task.interval.ms", 30_000)
        .at_least(1)
        .doc("Interval at which the tasks for remote storage run."),
    int("remote.log.manager.thread.pool.size", 2)
        .at_least(1)
        .doc("Number of threads for remote storage if the settings of the single pools are unset."),
    int("remote.log.metadata.custom.metadata.max.bytes", 128)
        .at_least(0)
        .doc("Maximum size of the custom metadata that a storage plug-in keeps with a segment."),
    string(
        "remote.log.metadata.manager.class.name",
        "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
    )
    .bounds(Bounds::NonEmptyText)
    .doc("Java class that stores the metadata of remote segments."),
    null("remote.log.metadata.manager.class.path", Kind::String).doc("Class path of the remote log metadata manager."),
    string("remote.log.metadata.manager.impl.prefix", "rlmm.config.")
        .bounds(Bounds::NonEmptyText)
        .doc("Prefix of the properties of the remote log metadata manager."),
    null("remote.log.metadata.manager.listener.name", Kind::String)
        .bounds(Bounds::NonEmptyText)
        .doc("Listener over which the remote log metadata manager connects to brokers."),
    int("remote.log.reader.max.pending.tasks", 100)
        .at_least(1)
        .doc("Maximum number of waiting reads of remote storage; more are refused."),
    int("remote.log.reader.threads", 10).at_least(1).cluster().doc("Number of threads that read from remote storage."),
    null("remote.log.storage.manager.class.name", Kind::String)
        .bounds(Bounds::NonEmptyText)
        .doc("Java class that implements remote storage."),
    null("remote.log.storage.manager.class.path", Kind::String)
        .doc("Class path of the remote storage manager."),
    string("remote.log.storage.manager.impl.prefix", "rsm.config.")
        .bounds(Bounds::NonEmptyText)
        .doc("Prefix of the properties of the remote storage manager."),
    boolean("remote.log.storage.system.enable", false)
        .refused(
            "tiered storage is not supported",
            "keep Kafka on brokers with replicas of tiered topics; on other nodes, remove the line",
        )
        .doc("Whether tiered storage is enabled."),
    // Internal: described only when set.
    long("remote.log.index.file.cache.ttl.ms", 900_000)
        .at_least(-1)
        .internal()
        .doc("Time that an unused index of a remote segment stays cached; -1 sets no limit."),
    long("remote.log.manager.task.retry.backoff.max.ms", 30_000)
        .at_least(1)
        .internal()
        .doc("Maximum time before a failed task for remote storage is retried."),
    long("remote.log.manager.task.retry.backoff.ms", 500)
        .at_least(1)
        .internal()
        .doc("Time before a failed task for remote storage is retried for the first time."),
    double("remote.log.manager.task.retry.jitter", 0.2)
        .bounds(Bounds::Range { min: 0.0, max: 0.5 })
        .internal()
        .doc("Random fraction of the time before a failed task for remote storage is retried."),
];
