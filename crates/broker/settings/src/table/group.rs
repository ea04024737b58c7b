//! Group properties. Kafka: `GroupConfig`.

use klamm_config::definition::{Bounds, Definition, Kind, as_is, boolean, int, list, long, null, string};

pub(super) const ROWS: &[Definition] = &[
    int("consumer.assignment.interval.ms", 1000)
        .at_least(0)
        .from(&[as_is("group.consumer.assignment.interval.ms")])
        .works("Minimum time between two assignments of the group."),
    boolean("consumer.assignor.offload.enable", true)
        .internal()
        .from(&[as_is("group.consumer.assignor.offload.enable")])
        .doc("Whether assignments are computed on a background thread instead of the coordinator's thread."),
    int("consumer.heartbeat.interval.ms", 5000)
        .at_least(1)
        .from(&[as_is("group.consumer.heartbeat.interval.ms")])
        .works("Heartbeat interval of the members."),
    int("consumer.session.timeout.ms", 45_000)
        .at_least(1)
        .from(&[as_is("group.consumer.session.timeout.ms")])
        .works("Time without a heartbeat after which a member is removed from the group."),
    boolean("errors.deadletterqueue.copy.record.enable", false)
        .works("Whether records in the dead-letter queue contain key and value of the undeliverable record."),
    string("errors.deadletterqueue.topic.name", "")
        .works("Dead-letter queue topic for undeliverable records; empty disables the queue."),
    int("share.assignment.interval.ms", 1000)
        .at_least(0)
        .from(&[as_is("group.share.assignment.interval.ms")])
        .works("Minimum time between two assignments of the group."),
    boolean("share.assignor.offload.enable", true)
        .internal()
        .from(&[as_is("group.share.assignor.offload.enable")])
        .doc("Whether assignments are computed on a background thread instead of the coordinator's thread."),
    string("share.auto.offset.reset", "latest").bounds(Bounds::OffsetReset).works(
        "Initial offset of the group: `latest`, `earliest`, or `by_duration:` and an ISO 8601 duration.",
    ),
    int("share.delivery.count.limit", 5)
        .at_least(2)
        .from(&[as_is("group.share.delivery.count.limit")])
        .works("Maximum number of delivery attempts for a record; then it is undeliverable."),
    int("share.heartbeat.interval.ms", 5000)
        .at_least(1)
        .from(&[as_is("group.share.heartbeat.interval.ms")])
        .works("Heartbeat interval of the members."),
    string("share.isolation.level", "read_uncommitted").one_of(&["read_committed", "read_uncommitted"]).works(
        "Whether records of open and aborted transactions are delivered: read_uncommitted or read_committed.",
    ),
    int("share.partition.max.record.locks", 2000)
        .at_least(100)
        .from(&[as_is("group.share.partition.max.record.locks")])
        .works("Maximum number of records per partition that are locked by members."),
    int("share.record.lock.duration.ms", 30_000)
        .at_least(1000)
        .from(&[as_is("group.share.record.lock.duration.ms")])
        .works("Time for which a delivered record is locked by a member."),
    boolean("share.renew.acknowledge.enable", true).works("Whether members may renew the lock of a record."),
    int("share.session.timeout.ms", 45_000)
        .at_least(1)
        .from(&[as_is("group.share.session.timeout.ms")])
        .works("Time without a heartbeat after which a member is removed from the group."),
    long("streams.acceptable.recovery.lag", 10_000)
        .at_least(0)
        .internal()
        .from(&[as_is("group.streams.acceptable.recovery.lag")])
        .works("Maximum lag in offsets with which a client can be assigned an active task."),
    int("streams.assignment.interval.ms", 1000)
        .at_least(0)
        .from(&[as_is("group.streams.assignment.interval.ms")])
        .works("Minimum time between two assignments of the group."),
    null("streams.assignor.name", Kind::String)
        .from(&[as_is("group.streams.assignors")])
        .works("Task assignor of the group; unset, the first one of group.streams.assignors."),
    boolean("streams.assignor.offload.enable", true)
        .internal()
        .from(&[as_is("group.streams.assignor.offload.enable")])
        .doc("Whether assignments are computed on a background thread instead of the coordinator's thread."),
    int("streams.heartbeat.interval.ms", 5000)
        .at_least(1)
        .from(&[as_is("group.streams.heartbeat.interval.ms")])
        .works("Heartbeat interval of the members."),
    int("streams.initial.rebalance.delay.ms", 3000)
        .at_least(0)
        .from(&[as_is("group.streams.initial.rebalance.delay.ms")])
        .works("Time that a new group waits for more members before its first assignment."),
    int("streams.num.standby.replicas", 0)
        .at_least(0)
        .from(&[as_is("group.streams.num.standby.replicas")])
        .works("Number of standby replicas of each stateful task."),
    int("streams.num.warmup.replicas", 2)
        .at_least(0)
        .internal()
        .from(&[as_is("group.streams.num.warmup.replicas")])
        .doc("Maximum number of additional replicas at a time that restore their state before a task moves."),
    list("streams.rack.aware.assignment.tags", "")
        .from(&[as_is("group.streams.rack.aware.assignment.tags")])
        .partly(
            "members without these tags are told so, but as in Kafka 4.4 the assignor ignores tags",
            "Client tags over which the standby replicas of a task are distributed.",
        ),
    int("streams.session.timeout.ms", 45_000)
        .at_least(1)
        .from(&[as_is("group.streams.session.timeout.ms")])
        .works("Time without a heartbeat after which a member is removed from the group."),
    int("streams.task.offset.interval.ms", 60_000)
        .at_least(1)
        .internal()
        .from(&[as_is("group.streams.task.offset.interval.ms")])
        .works("Interval at which a member reports the offsets of its tasks."),
];
