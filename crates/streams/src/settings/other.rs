//! Settings of Kafka Streams and its clients that this library does not apply.

/// What happens to a setting, with the reason or the alternative.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Treatment {
    /// Results are the same without it.
    Logged(&'static str),
    /// Results could differ without it.
    Refused(&'static str),
}

use Treatment::{Logged, Refused};

/// For names of `StreamsConfig`.
pub fn of_streams(name: &str, value: &str) -> Option<Treatment> {
    let is =
        |default: &str| value.trim().rsplit('.').next().is_some_and(|it| it.eq_ignore_ascii_case(default));
    Some(match name {
        "num.standby.replicas" => {
            Logged("set streams.num.standby.replicas for the group, with kafka-configs")
        }
        "acceptable.recovery.lag"
        | "max.warmup.replicas"
        | "probing.rebalance.interval.ms"
        | "task.assignor.class" => Logged("the broker assigns the tasks"),
        _ if name.starts_with("rack.aware.assignment.") => Logged("the broker assigns the tasks"),
        "buffered.records.per.partition" => Logged("max.partition.fetch.bytes limits buffered input"),
        "poll.ms" => Logged("threads wake when they have work"),
        "built.in.metrics.version" | "log.summary.interval.ms" => Logged("there are no such metrics"),
        "allow.os.group.write.access" => Logged("the umask sets the permissions of state.dir"),
        "state.cleanup.dir.max.age.ms" => {
            Logged("state that is older than delete.retention.ms is restored again")
        }
        "rocksdb.config.setter" => Logged("state.memory.bytes sizes the stores"),
        "enable.transactional.statestores" => Logged("stores are always transactional"),
        "default.interactive.query.isolation.level" => Logged("queries always read committed state"),
        "ensure.explicit.internal.resource.naming" => Logged("stores always have names"),
        "upgrade.from" => Logged("the formats are always those of Kafka Streams 4.4"),
        "window.size.ms" => Logged("windowed keys carry no end"),
        "processing.exception.handler.global.enabled" => Logged("global tables run no processors"),
        "default.key.serde" | "default.value.serde" | "windowed.inner.class.serde" => Logged(TYPES),
        _ if name.starts_with("default.list.") => Logged(TYPES),
        "default.timestamp.extractor" if is("FailOnInvalidTimestamp") => Logged("this is the default"),
        "default.timestamp.extractor" => Refused("call Topic::time"),
        "topology.optimization" if is("none") => Logged("this is the default"),
        "topology.optimization" => {
            Refused("build the optimised topology, with the names that Java has given to it")
        }
        "dsl.store.format" if is("default") => Logged("this is the default"),
        "dsl.store.format" => Refused("stores keep no headers"),
        "default.client.supplier" => Refused("call Config::connector"),
        "processor.wrapper.class" => Refused("wrap the Processor in your code"),
        _ => return None,
    })
}

const TYPES: &str = "the types of keys and values select their formats";

/// For names of clients, without their prefix.
pub fn of_client(name: &str, value: &str) -> Option<Treatment> {
    let is = |expected: &str| value.trim().eq_ignore_ascii_case(expected);
    Some(match name {
        "group.id" => Logged("the group is named by application.id"),
        "group.protocol" => Logged("set group.protocol without a prefix"),
        "transactional.id" => Logged("it is derived from application.id"),
        "enable.auto.commit" | "auto.commit.interval.ms" => {
            Logged("offsets are committed every commit.interval.ms")
        }
        "allow.auto.create.topics" => Logged("input topics are never created"),
        "session.timeout.ms" | "heartbeat.interval.ms" => Logged(
            "set streams.session.timeout.ms and streams.heartbeat.interval.ms for the group, with kafka-configs",
        ),
        "partition.assignment.strategy" | "group.remote.assignor" => Logged("the broker assigns the tasks"),
        "exclude.internal.topics" | "share.acknowledgement.mode" | "share.acquire.mode" => {
            Logged("it is for other consumers")
        }
        "enable.metrics.push" => Logged("no metrics are sent to the brokers"),
        "acks" | "request.required.acks" if is("0") => {
            Refused("a commit needs the offsets of the written records")
        }
        "partitioner.ignore.keys" if is("false") => Logged("this is the default"),
        "partitioner" | "partitioner.class" | "partitioner.ignore.keys" => {
            Refused("keys are placed by murmur2")
        }
        "bootstrap.controllers" => Refused("set bootstrap.servers"),
        _ => return None,
    })
}

/// For names that only the main consumer applies.
pub fn of_one_consumer(prefix: &str, name: &str, value: &str) -> Option<Treatment> {
    let is_restore = prefix == "restore.consumer.";
    Some(match name {
        _ if !is_restore && prefix != "global.consumer." => return None,
        "auto.offset.reset" => Logged("stores are always read from the start of their topics"),
        "group.instance.id" | "max.poll.interval.ms" => {
            Logged("only the main consumer is a member of the group")
        }
        "isolation.level" if is_restore && value.trim() != "read_committed" => {
            Logged("changelogs are always read committed")
        }
        _ => return None,
    })
}

/// For names that only members of a streams group apply, with or without a prefix.
pub fn needs_streams_group(name: &str) -> bool {
    let endings = ["group.instance.id", "max.poll.interval.ms", "topology.description.push.enabled"];
    name == "application.server"
        || name.starts_with("client.tag.")
        || endings.iter().any(|it| name.ends_with(it))
}
