//! Broker properties: groups, offsets and share state.

use klamm_config::definition::{Bounds, Definition, Kind, boolean, int, list, long, null, short, string};

pub(super) const ROWS: &[Definition] = &[
    boolean("errors.deadletterqueue.auto.create.topics.enable", false)
        .cluster()
        .works("Whether missing dead-letter queue topics of share groups are created."),
    string("errors.deadletterqueue.topic.name.prefix", "dlq.")
        .cluster()
        .works("Prefix of the names of dead-letter queue topics."),
    int("group.consumer.assignment.interval.ms", 1000)
        .at_least(0)
        .cluster()
        .works("Minimum time between two assignments of a consumer group."),
    list("group.consumer.assignors", "uniform,range")
        .some_of(&[
            "uniform",
            "range",
            "org.apache.kafka.coordinator.group.assignor.UniformAssignor",
            "org.apache.kafka.coordinator.group.assignor.RangeAssignor",
        ])
        .works("Partition assignors for consumer groups; the first one is the default."),
    int("group.consumer.heartbeat.interval.ms", 5000)
        .at_least(1)
        .works("Heartbeat interval of members of consumer groups."),
    int("group.consumer.max.assignment.interval.ms", 15_000)
        .at_least(0)
        .works("Maximum of the group setting consumer.assignment.interval.ms."),
    int("group.consumer.max.heartbeat.interval.ms", 15_000)
        .at_least(1)
        .works("Maximum of the group setting consumer.heartbeat.interval.ms."),
    int("group.consumer.max.session.timeout.ms", 60_000)
        .at_least(1)
        .works("Maximum of the group setting consumer.session.timeout.ms."),
    int("group.consumer.max.size", i32::MAX)
        .at_least(1)
        .works("Maximum number of members of a consumer group."),
    string("group.consumer.migration.policy", "bidirectional")
        .bounds(Bounds::OneOfIgnoringCase(&["DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"]))
        .works("Conversion of groups: UPGRADE (classic to consumer), DOWNGRADE, BIDIRECTIONAL or DISABLED."),
    int("group.consumer.min.assignment.interval.ms", 0)
        .at_least(0)
        .works("Minimum of the group setting consumer.assignment.interval.ms."),
    int("group.consumer.min.heartbeat.interval.ms", 5000)
        .at_least(1)
        .works("Minimum of the group setting consumer.heartbeat.interval.ms."),
    int("group.consumer.min.session.timeout.ms", 45_000)
        .at_least(1)
        .works("Minimum of the group setting consumer.session.timeout.ms."),
    int("group.consumer.session.timeout.ms", 45_000)
        .at_least(1)
        .works("Time without a heartbeat after which a member is removed from a consumer group."),
    int("group.coordinator.append.linger.ms", -1)
        .at_least(-1)
        .doc("Time that the group coordinator collects records for one write; -1 adapts it to the load."),
    int("group.coordinator.background.threads", 2)
        .at_least(1)
        .doc("Number of threads for background tasks of the group coordinator."),
    int("group.coordinator.cached.buffer.max.bytes", 1_048_588)
        .at_least(524_288)
        .cluster()
        .doc("Maximum size of a write buffer that the group coordinator keeps for reuse."),
    list("group.coordinator.rebalance.protocols", "classic,consumer,streams")
        .some_of(&["consumer", "classic", "share", "streams"])
        .works(
            "Group protocols that are enabled. Share groups depend on the feature `share.version` instead.",
        ),
    int("group.coordinator.threads", 4).at_least(1).doc("Number of threads of the group coordinator."),
    int("group.initial.rebalance.delay.ms", 3000)
        .works("Time that a new classic group waits for more members before its first assignment."),
    int("group.max.session.timeout.ms", 1_800_000)
        .works("Maximum session timeout that a member of a classic group may request."),
    int("group.max.size", i32::MAX).at_least(1).works("Maximum number of members of a classic group."),
    int("group.min.session.timeout.ms", 6000)
        .works("Minimum session timeout that a member of a classic group may request."),
    int("group.share.assignment.interval.ms", 1000)
        .at_least(0)
        .cluster()
        .works("Minimum time between two assignments of a share group."),
    list("group.share.assignors", "simple")
        .some_of(&[])
        .partly("klamm.group.share.assignment decides instead", "Partition assignor for share groups; exactly one."),
    int("group.share.delivery.count.limit", 5).between(2, 10).works(
        "Maximum number of delivery attempts for a record of a share group; then it is undeliverable.",
    ),
    int("group.share.heartbeat.interval.ms", 5000)
        .at_least(1)
        .works("Heartbeat interval of members of share groups."),
    int("group.share.max.assignment.interval.ms", 15_000)
        .at_least(0)
        .works("Maximum of the group setting share.assignment.interval.ms."),
    int("group.share.max.delivery.count.limit", 10)
        .between(5, 25)
        .works("Maximum of the group setting share.delivery.count.limit."),
    int("group.share.max.heartbeat.interval.ms", 15_000)
        .at_least(1)
        .works("Maximum of the group setting share.heartbeat.interval.ms."),
    int("group.share.max.partition.max.record.locks", 4000)
        .between(2000, 10_000)
        .works("Maximum of the group setting share.partition.max.record.locks."),
    int("group.share.max.record.lock.duration.ms", 60_000)
        .between(30_000, 3_600_000)
        .works("Maximum of the group setting share.record.lock.duration.ms."),
    int("group.share.max.session.timeout.ms", 60_000)
        .at_least(1)
        .works("Maximum of the group setting share.session.timeout.ms."),
    int("group.share.max.share.sessions", 2000)
        .at_least(1)
        .works("Maximum number of share sessions of a broker."),
    int("group.share.max.size", 200).between(1, 1000).works("Maximum number of members of a share group."),
    int("group.share.min.assignment.interval.ms", 0)
        .at_least(0)
        .works("Minimum of the group setting share.assignment.interval.ms."),
    int("group.share.min.delivery.count.limit", 2)
        .between(2, 5)
        .works("Minimum of the group setting share.delivery.count.limit."),
    int("group.share.min.heartbeat.interval.ms", 5000)
        .at_least(1)
        .works("Minimum of the group setting share.heartbeat.interval.ms."),
    int("group.share.min.partition.max.record.locks", 100)
        .between(100, 2000)
        .works("Minimum of the group setting share.partition.max.record.locks."),
    int("group.share.min.record.lock.duration.ms", 15_000)
        .between(1000, 30_000)
        .works("Minimum of the group setting share.record.lock.duration.ms."),
    int("group.share.min.session.timeout.ms", 45_000)
        .at_least(1)
        .works("Minimum of the group setting share.session.timeout.ms."),
    int("group.share.partition.max.record.locks", 2000)
        .between(100, 10_000)
        .works("Maximum number of records per partition that are locked by members of a share group."),
    int("group.share.record.lock.duration.ms", 30_000)
        .between(1000, 3_600_000)
        .works("Time for which a delivered record is locked by a member of a share group."),
    int("group.share.session.timeout.ms", 45_000)
        .at_least(1)
        .works("Time without a heartbeat after which a member is removed from a share group."),
    int("group.streams.assignment.interval.ms", 1000)
        .at_least(0)
        .cluster()
        .works("Minimum time between two assignments of a streams group."),
    list("group.streams.assignors", "sticky").some_of(&[]).partly(
        "`sticky` is always used",
        "Task assignors for streams groups; the first one is the default.",
    ),
    int("group.streams.heartbeat.interval.ms", 5000)
        .at_least(1)
        .works("Heartbeat interval of members of streams groups."),
    int("group.streams.initial.rebalance.delay.ms", 3000)
        .at_least(0)
        .works("Time that a new streams group waits for more members before its first assignment."),
    int("group.streams.max.assignment.interval.ms", 15_000)
        .at_least(0)
        .works("Maximum of the group setting streams.assignment.interval.ms."),
    int("group.streams.max.heartbeat.interval.ms", 15_000)
        .at_least(1)
        .works("Maximum of the group setting streams.heartbeat.interval.ms."),
    int("group.streams.max.session.timeout.ms", 60_000)
        .at_least(1)
        .works("Maximum of the group setting streams.session.timeout.ms."),
    int("group.streams.max.size", i32::MAX)
        .at_least(1)
        .works("Maximum number of members of a streams group."),
    int("group.streams.max.standby.replicas", 2)
        .at_least(0)
        .works("Maximum of the group setting streams.num.standby.replicas."),
    int("group.streams.min.assignment.interval.ms", 0)
        .at_least(0)
        .works("Minimum of the group setting streams.assignment.interval.ms."),
    int("group.streams.min.heartbeat.interval.ms", 5000)
        .at_least(1)
        .works("Minimum of the group setting streams.heartbeat.interval.ms."),
    int("group.streams.min.session.timeout.ms", 45_000)
        .at_least(1)
        .works("Minimum of the group setting streams.session.timeout.ms."),
    int("group.streams.num.standby.replicas", 0)
        .at_least(0)
        .works("Number of standby replicas of each stateful task."),
    list("group.streams.rack.aware.assignment.tags", "").partly(
        "members without these tags are told so, but as in Kafka 4.4 the assignor ignores tags",
        "Client tags over which the standby replicas of a task are distributed.",
    ),
    int("group.streams.session.timeout.ms", 45_000)
        .at_least(1)
        .works("Time without a heartbeat after which a member is removed from a streams group."),
    null("group.streams.topology.description.plugin.class", Kind::Class).partly(
        "the class is not loaded, and coordinators keep descriptions in memory",
        "Java class that stores descriptions of the topologies of streams groups.",
    ),
    int("klamm.group.consumer.rebalance.heartbeat.interval.ms", 100).at_least(1).works(
        "Minimum heartbeat interval after a new assignment of a consumer group; it grows to the usual one.",
    ),
    string("klamm.group.share.assignment", "all").one_of(&["all", "divided"]).works(
        "With `all`, each member of a share group reads all partitions; with `divided`, only some, as in Kafka.",
    ),
    int("klamm.group.share.rebalance.heartbeat.interval.ms", 100)
        .at_least(1)
        .works("Heartbeat interval of the members of a share group while they wait for an assignment."),
    int("klamm.group.streams.max.description.bytes", 1_048_576).at_least(0).works(
        "Maximum memory of the description of one topology; with 0, members are not asked for descriptions.",
    ),
    int("klamm.group.streams.max.tasks", 50_000)
        .at_least(1)
        .works("Maximum number of active tasks of a streams group; a larger topology gets no assignment."),
    int("offset.metadata.max.bytes", 4096).works("Maximum length of the metadata of a committed offset."),
    int("offsets.commit.timeout.ms", 5000)
        .at_least(1)
        .works("Maximum time that an offset commit waits for all replicas."),
    int("offsets.load.buffer.size", 5_242_880)
        .at_least(1)
        .works("Number of bytes per read when offsets are loaded."),
    long("offsets.retention.check.interval.ms", 600_000)
        .at_least(1)
        .works("Interval of the check for expired offsets."),
    int("offsets.retention.minutes", 10_080)
        .at_least(1)
        .works("Time in minutes that the offsets of a group without members are kept."),
    int("offsets.topic.compression.codec", 0)
        .works("Codec of `__consumer_offsets`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
    int("offsets.topic.num.partitions", 50)
        .at_least(1)
        .works("Number of partitions of `__consumer_offsets` when it is created."),
    short("offsets.topic.replication.factor", 3)
        .at_least(1)
        .works("Replication factor of `__consumer_offsets` when it is created."),
    int("offsets.topic.segment.bytes", 104_857_600)
        .at_least(1)
        .works("Segment size of `__consumer_offsets` when it is created."),
    int("share.coordinator.append.linger.ms", -1)
        .at_least(-1)
        .doc("Time that the share coordinator collects records for one write; -1 adapts it to the load."),
    int("share.coordinator.cached.buffer.max.bytes", 1_048_588)
        .at_least(524_288)
        .cluster()
        .doc("Maximum size of a write buffer that the share coordinator keeps for reuse."),
    int("share.coordinator.load.buffer.size", 5_242_880)
        .at_least(1)
        .works("Number of bytes per read when share state is loaded."),
    int("share.coordinator.snapshot.update.records.per.snapshot", 500)
        .between(0, 500)
        .works("Number of updates of a share partition between two snapshots of it."),
    int("share.coordinator.state.topic.compression.codec", 0)
        .works("Codec of `__share_group_state`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd."),
    short("share.coordinator.state.topic.min.isr", 2)
        .at_least(1)
        .works("`min.insync.replicas` of `__share_group_state` when it is created."),
    int("share.coordinator.state.topic.num.partitions", 50)
        .at_least(1)
        .works("Number of partitions of `__share_group_state` when it is created."),
    short("share.coordinator.state.topic.replication.factor", 3)
        .at_least(1)
        .works("Replication factor of `__share_group_state` when it is created."),
    int("share.coordinator.state.topic.segment.bytes", 104_857_600)
        .at_least(1)
        .works("Segment size of `__share_group_state` when it is created."),
    int("share.coordinator.threads", 1).at_least(1).doc("Number of threads of the share coordinator."),
    int("share.coordinator.write.timeout.ms", 5000)
        .at_least(1)
        .works("Maximum time that a write of share state waits for all replicas."),
    int("share.fetch.purgatory.purge.interval.requests", 1000)
        .doc("Number of completed ShareFetch requests in the purgatory at which they are removed."),
    // Internal: described only when set.
    boolean("group.consumer.assignor.offload.enable", true)
        .cluster()
        .internal()
        .doc("Whether assignments of consumer groups are computed on a background thread."),
    int("group.consumer.regex.refresh.interval.ms", 600_000)
        .at_least(10_000)
        .internal()
        .works("Interval at which subscribed regular expressions are matched with the topics again."),
    boolean("group.share.assignor.offload.enable", true)
        .cluster()
        .internal()
        .doc("Whether assignments of share groups are computed on a background thread."),
    string(
        "group.share.dlq.manager.class.name",
        "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager",
    )
    .internal()
    .doc("Java class that writes undeliverable records to dead-letter queues."),
    int("group.share.initialize.retry.interval.ms", 30_000)
        .at_least(1)
        .internal()
        .works("Time before a failed initialization of a share group's state is retried."),
    string(
        "group.share.persister.class.name",
        "org.apache.kafka.server.share.persister.DefaultStatePersister",
    )
    .internal()
    .doc("Java class that stores the state of share groups."),
    long("group.streams.acceptable.recovery.lag", 10_000)
        .at_least(0)
        .internal()
        .works("Maximum lag in offsets with which a client can be assigned an active task."),
    boolean("group.streams.assignor.offload.enable", true)
        .cluster()
        .internal()
        .doc("Whether assignments of streams groups are computed on a background thread."),
    int("group.streams.max.warmup.replicas", 20)
        .at_least(0)
        .internal()
        .doc("Maximum of the group setting streams.num.warmup.replicas."),
    int("group.streams.min.task.offset.interval.ms", 15_000)
        .at_least(1)
        .internal()
        .works("Minimum of the group setting streams.task.offset.interval.ms."),
    int("group.streams.num.warmup.replicas", 2)
        .at_least(0)
        .internal()
        .doc("Maximum number of additional replicas at a time that restore their state before a task moves."),
    int("group.streams.task.offset.interval.ms", 60_000)
        .at_least(1)
        .internal()
        .works("Interval at which a member reports the offsets of its tasks."),
    int("share.coordinator.cold.partition.snapshot.interval.ms", 300_000)
        .at_least(1)
        .internal()
        .works("Time without updates after which a snapshot of a share partition is written."),
    int("share.coordinator.state.topic.prune.interval.ms", 300_000)
        .at_least(1)
        .internal()
        .works("Interval at which obsolete share state is deleted."),
];
