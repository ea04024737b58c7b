//! The commands, one folder each, and the table of all.

pub mod acls;
pub mod broker_api_versions;
pub mod client_metrics;
pub mod cluster;
pub mod configs;
pub mod consumer_groups;
pub mod delegation_tokens;
pub mod delete_records;
pub mod features;
pub mod get_offsets;
pub mod groups;
pub mod leader_election;
pub mod log_dirs;
pub mod metadata_quorum;
pub mod metadata_shell;
pub mod reassign_partitions;
pub mod server_stop;
pub mod share_groups;
pub mod start_check;
pub mod storage;
pub mod streams_application_reset;
pub mod streams_groups;
pub mod topics;
pub mod transactions;

use std::io;

use klamm_client_core::registry::Format::{Avro, Json, Protobuf};

use klamm_record_tools::{
    console_consumer, console_producer, console_share_consumer, consumer_perf_test, dump_log, e2e_latency,
    producer_perf_test, replica_verification, share_consumer_perf_test, verifiable_consumer,
    verifiable_producer, verifiable_share_consumer,
};
use klamm_tool_base::Environment;

pub(crate) type Command = fn(&[String], &mut Environment<'_>) -> io::Result<u8>;

/// Every command by its bare name.
const COMMANDS: &[(&str, Command)] = &[
    ("kafka-acls", acls::run),
    ("kafka-avro-console-consumer", |arguments, env| console_consumer::run_for(Some(Avro), arguments, env)),
    ("kafka-avro-console-producer", |arguments, env| console_producer::run_for(Some(Avro), arguments, env)),
    ("kafka-broker-api-versions", broker_api_versions::run),
    ("kafka-client-metrics", client_metrics::run),
    ("kafka-cluster", cluster::run),
    ("kafka-configs", configs::run),
    ("kafka-console-consumer", console_consumer::run),
    ("kafka-console-producer", console_producer::run),
    ("kafka-console-share-consumer", console_share_consumer::run),
    ("kafka-consumer-groups", consumer_groups::run),
    ("kafka-consumer-perf-test", consumer_perf_test::run),
    ("kafka-delegation-tokens", delegation_tokens::run),
    ("kafka-delete-records", delete_records::run),
    ("kafka-dump-log", dump_log::run),
    ("kafka-e2e-latency", e2e_latency::run),
    ("kafka-features", features::run),
    ("kafka-get-offsets", get_offsets::run),
    ("kafka-groups", groups::run),
    ("kafka-json-schema-console-consumer", |arguments, env| {
        console_consumer::run_for(Some(Json), arguments, env)
    }),
    ("kafka-json-schema-console-producer", |arguments, env| {
        console_producer::run_for(Some(Json), arguments, env)
    }),
    ("kafka-leader-election", leader_election::run),
    ("kafka-log-dirs", log_dirs::run),
    ("kafka-metadata-quorum", metadata_quorum::run),
    ("kafka-metadata-shell", metadata_shell::run),
    ("kafka-producer-perf-test", producer_perf_test::run),
    ("kafka-protobuf-console-consumer", |arguments, env| {
        console_consumer::run_for(Some(Protobuf), arguments, env)
    }),
    ("kafka-protobuf-console-producer", |arguments, env| {
        console_producer::run_for(Some(Protobuf), arguments, env)
    }),
    ("kafka-reassign-partitions", reassign_partitions::run),
    ("kafka-replica-verification", replica_verification::run),
    ("kafka-server-stop", server_stop::run),
    ("kafka-share-consumer-perf-test", share_consumer_perf_test::run),
    ("kafka-share-groups", share_groups::run),
    ("kafka-storage", storage::run),
    ("kafka-streams-application-reset", streams_application_reset::run),
    ("kafka-streams-groups", streams_groups::run),
    ("kafka-topics", topics::run),
    ("kafka-transactions", transactions::run),
    ("kafka-verifiable-consumer", verifiable_consumer::run),
    ("kafka-verifiable-producer", verifiable_producer::run),
    ("kafka-verifiable-share-consumer", verifiable_share_consumer::run),
];

/// The command called `name`: a bare name, `name.sh`, `name.bat`, each with or without a path.
pub(crate) fn command(name: &str) -> Option<Command> {
    let name = name.rsplit(['/', '\\']).next().unwrap_or(name);
    let name = name.strip_suffix(".sh").or_else(|| name.strip_suffix(".bat")).unwrap_or(name);
    COMMANDS.iter().find(|(known, _)| *known == name).map(|(_, command)| *command)
}

/// Whether [`run`] knows `name`, which may be `argv[0]` or the first argument.
pub fn is_tool(name: &str) -> bool {
    command(name).is_some()
}

/// The names of all commands, for a help text.
pub fn names() -> impl Iterator<Item = &'static str> {
    COMMANDS.iter().map(|(name, _)| *name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_have_several_names() {
        for name in [
            "kafka-storage",
            "kafka-storage.sh",
            "/opt/kafka/bin/kafka-storage.sh",
            "C:\\bin\\kafka-storage.bat",
        ] {
            assert!(is_tool(name), "{name}");
        }
        for name in ["storage", "kafka-storage.py", "kafka-storage.sh.sh", "klamm", ""] {
            assert!(!is_tool(name), "{name}");
        }
    }
}
