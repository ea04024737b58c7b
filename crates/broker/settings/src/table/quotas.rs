//! Broker properties: quotas, throttles and metrics.

use klamm_config::definition::{Definition, Kind, int, list, long, null, string};

pub(super) const ROWS: &[Definition] = &[
    int("alter.log.dirs.replication.quota.window.num", 11)
        .at_least(1)
        .doc("Number of samples for the rate of moving replicas between log directories."),
    int("alter.log.dirs.replication.quota.window.size.seconds", 1)
        .at_least(1)
        .doc("Length of a sample for the rate of moving replicas between log directories."),
    null("client.quota.callback.class", Kind::Class)
        .refused("Java plug-ins cannot be loaded", "remove the line, and set quotas with kafka-configs")
        .doc("Java class that determines the quotas of clients."),
    int("controller.quota.window.num", 11)
        .at_least(1)
        .works("Number of samples for the rate of changes that clients make to the cluster."),
    int("controller.quota.window.size.seconds", 1)
        .at_least(1)
        .works("Length of a sample for the rate of changes that clients make to the cluster."),
    int("kafka.metrics.polling.interval.secs", 10)
        .at_least(1)
        .doc("Interval at which the classes of kafka.metrics.reporters read metrics."),
    list("kafka.metrics.reporters", "").doc("Java classes that report Yammer metrics."),
    int("klamm.max.quota.bytes", 67_108_864)
        .at_least(0)
        .works("Maximum size of all client quotas: the names and 500 bytes for each entity."),
    int("klamm.max.quota.usage.bytes", 16_777_216).at_least(65_536).works(
        "Maximum memory for the usage of clients, for each kind of quota; idle clients are forgotten.",
    ),
    list("metric.reporters", "org.apache.kafka.common.metrics.JmxReporter")
        .cluster()
        .doc("Java classes that report metrics."),
    int("metrics.num.samples", 2).at_least(1).doc("Number of samples of a metric."),
    string("metrics.recording.level", "INFO").doc("Level of detail of the metrics: INFO, DEBUG or TRACE."),
    long("metrics.sample.window.ms", 30_000).at_least(1).doc("Length of a sample of a metric."),
    int("quota.window.num", 11).at_least(1).works("Number of samples for the rates of clients."),
    int("quota.window.size.seconds", 1).at_least(1).works("Length of a sample for the rates of clients."),
    int("replication.quota.window.num", 11)
        .at_least(1)
        .doc("Number of samples for the rate of throttled replication."),
    int("replication.quota.window.size.seconds", 1)
        .at_least(1)
        .doc("Length of a sample for the rate of throttled replication."),
    int("telemetry.max.bytes", 1_048_576)
        .at_least(1)
        .works("Maximum size of the metrics that a client pushes at a time, before and after decompression."),
];

/// Properties that exist only as dynamic values.
pub(super) const DYNAMIC_ROWS: &[Definition] = &[
    long("follower.replication.throttled.rate", i64::MAX)
        .at_least(0)
        .cluster()
        .works("Maximum number of bytes per second that throttled followers on the broker fetch."),
    long("leader.replication.throttled.rate", i64::MAX)
        .at_least(0)
        .cluster()
        .works("Maximum number of bytes per second that throttled leaders on the broker send to followers."),
    long("replica.alter.log.dirs.io.max.bytes.per.second", i64::MAX)
        .at_least(0)
        .cluster()
        .works("Maximum number of bytes per second for moving replicas between log directories."),
];
