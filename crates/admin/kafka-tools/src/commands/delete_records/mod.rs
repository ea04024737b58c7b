//! `kafka-delete-records`: deletes the oldest records of partitions (Kafka: `DeleteRecordsCommand`).
//!
//! Partitions are printed in alphabetical order; Kafka's order differs between runs.
//!
//! - [`json`]: the file with the first offset that each partition keeps

mod json;

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::records;
use klamm_client_core::{ClientFault, Cluster};

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::files;
use klamm_tool_base::command_line::jopt::{Opt, Parser, checks};
use klamm_tool_base::exception::{Exception, TIMEOUT};

const BOOTSTRAP_SERVER: Opt =
    Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
        .takes("server(s) to use for bootstrapping");
const OFFSET_JSON_FILE: Opt = Opt::new(
    "offset-json-file",
    "REQUIRED: JSON file with the first offset to keep in each partition:\n{\"partitions\":\n  [{\"topic\": \
     \"foo\", \"partition\": 1, \"offset\": 1}],\n \"version\":1\n}",
)
.takes("Offset json file path");
const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").takes("command config property file path");
const PARSER: Parser = Parser::new(&[BOOTSTRAP_SERVER, OFFSET_JSON_FILE, COMMAND_CONFIG]);

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let options = PARSER.parse(arguments)?;
    let purpose = "This tool helps to delete records of the given partitions down to the specified offset.";
    checks::maybe_print_help_or_version(&options, purpose)?;
    checks::check_required_args(&options, &[&BOOTSTRAP_SERVER, &OFFSET_JSON_FILE])?;
    let mut properties = settings::command_config(&options, &COMMAND_CONFIG)?;
    let servers = options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default();
    properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
    let cluster = connect::cluster(&properties, env)?;
    let path = options.value(&OFFSET_JSON_FILE)?.unwrap_or_default();
    let before = before_offsets(&files::read_text(path)?)?;
    connect::block_on(delete(&cluster, &before, env))??;
    Ok(())
}

fn before_offsets(text: &str) -> Result<BTreeMap<TopicPartition, i64>, Exception> {
    let mut before = BTreeMap::new();
    let mut duplicates = BTreeSet::new();
    for (partition, offset) in json::parse(text)? {
        if before.insert(partition.clone(), offset).is_some() {
            duplicates.insert(partition);
        }
    }
    if duplicates.is_empty() {
        return Ok(before);
    }
    let duplicates: Vec<String> = duplicates.iter().map(TopicPartition::to_string).collect();
    let message = format!("Offset json file contains duplicate topic partitions: {}", duplicates.join(","));
    Err(Exception::new("org.apache.kafka.tools.AdminCommandFailedException", message))
}

async fn delete(
    cluster: &Cluster,
    before: &BTreeMap<TopicPartition, i64>,
    env: &mut Environment<'_>,
) -> io::Result<()> {
    writeln!(env.out, "Executing records delete operation")?;
    writeln!(env.out, "Records delete operation completed:")?;
    env.out.flush()?;
    for (partition, deleted) in records::delete_records(cluster, before).await {
        match deleted {
            Ok(low_watermark) => {
                writeln!(env.out, "partition: {partition}\tlow_watermark: {low_watermark}")?;
            }
            Err(fault) => {
                let exception = exception(cluster, &partition, fault);
                writeln!(env.out, "partition: {partition}\terror: {exception}")?;
            }
        }
    }
    Ok(())
}

/// Kafka looks for a missing partition until the timeout, and its exception names only the timeout.
fn exception(cluster: &Cluster, partition: &TopicPartition, fault: ClientFault) -> Exception {
    let api = match fault.error_code() {
        Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::LeaderNotAvailable) => "METADATA",
        _ if fault.is_retriable() => "DELETE_RECORDS",
        _ => return Exception::of_partition_fault(fault, "deleteRecords", partition),
    };
    let waited_ms = cluster.options().api_timeout.as_millis();
    let call = format!("Call(callName=deleteRecords(api={api})) timed out after {waited_ms} ms: {fault}");
    Exception::new(TIMEOUT, call)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_has_one_offset() {
        let twice = r#"{"partitions":[{"topic":"b","partition":0,"offset":3},{"topic":"a","partition":0,"offset":3},
            {"topic":"b","partition":0,"offset":3},{"topic":"a","partition":0,"offset":4}]}"#;
        let refused = before_offsets(twice).expect_err("duplicates");
        assert_eq!(refused.message(), "Offset json file contains duplicate topic partitions: a-0,b-0");
    }
}
