//! Broker properties that Kafka does not have: metrics, health and the log of the node.

use klamm_config::definition::{Definition, int, list, string};

pub(super) const ROWS: &[Definition] = &[
    string("klamm.http.listener", "")
        .works("Address, host:port, that serves /metrics and /healthz over HTTP; without a host, only on loopback."),
    list("klamm.http.host.names", "")
        .works("Host names that a proxy may send to the listener for metrics; by default all, except on loopback."),
    int("klamm.stop.delay.ms", 0)
        .at_least(0)
        .works("Time for which a node that stops reports that it is not ready, before it closes its HTTP listeners."),
    string("klamm.log.format", "text")
        .one_of(&["text", "json"])
        .works("Format of log lines: text as in Kafka, or one JSON object each."),
    int("klamm.log.lines.per.second", 100)
        .at_least(0)
        .works("Maximum number of log lines per second from one place in the code; others are counted. 0 sets no limit."),
    string("klamm.audit.log", "")
        .works("File of the audit log, or stdout. It lists logins, denials and changes. Empty turns it off."),
    list("klamm.audit.topics", "")
        .works("Topics whose readers and writers the audit log lists. In a name, * stands for any text."),
    list("klamm.metrics.dialects", "a,e")
        .some_of(&["a", "d", "e"])
        .works("Dialects of /metrics: a = jmx_exporter's sample rules, d = jmx_exporter without rules, e = kafka_exporter."),
    int("klamm.metrics.max.partitions", 2_000)
        .at_least(0)
        .works("Maximum number of partitions, topics and group offsets with metrics of their own in /metrics."),
    int("klamm.telemetry.max.clients", 16_384)
        .at_least(1)
        .works("Maximum number of clients that the receiver of metrics remembers; those without metrics give way first."),
    int("klamm.telemetry.max.series", 50_000)
        .at_least(1)
        .works("Maximum number of series that all clients have pushed; more are dropped."),
    int("klamm.telemetry.max.series.per.client", 2_000)
        .at_least(1)
        .works("Maximum number of series of one push, with 1 KiB each on average; more are dropped."),
    int("klamm.telemetry.memory.max.bytes", 33_554_432)
        .at_least(65_536)
        .works("Maximum memory of the series that clients have pushed; more are dropped."),
    string("klamm.telemetry.receiver", "auto")
        .one_of(&["auto", "on", "off"])
        .works("Whether clients push metrics: with auto, while the node has klamm.http.listener and a subscription exists."),
];
