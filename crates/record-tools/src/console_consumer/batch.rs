//! The records of one poll as text.

use std::io;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::registry;
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::Exception;

use super::options::ConsumerCommand;

/// The logger of the tool.
pub const CLASS: &str = "org.apache.kafka.tools.consumer.ConsoleConsumer";

#[derive(Default)]
pub struct Formatted {
    pub text: Vec<u8>,
    /// Where the text of each record ends.
    pub ends: Vec<usize>,
    /// That of the record after the last formatted one.
    pub failure: Option<Failure>,
}

pub struct Failure {
    pub exception: Exception,
    /// False if the Schema Registry has failed. Then the record is neither skipped nor committed.
    pub is_of_record: bool,
}

/// Waits only for the Schema Registry.
pub async fn format<'r>(
    command: &ConsumerCommand,
    records: impl Iterator<Item = &'r ConsumedRecord>,
    env: &mut Environment<'_>,
) -> io::Result<Formatted> {
    let mut formatted = Formatted::default();
    for record in records {
        let mut print = |record: &ConsumedRecord| {
            let printed = command.formatter.print(record, &mut formatted.text);
            printed.map_err(|exception| Failure { exception, is_of_record: true })
        };
        let printed = match &command.decoder {
            None => print(record),
            Some(decoder) => match decoder.decode(record).await {
                Ok(decoded) => print(&decoded),
                Err(fault) => Err(Failure {
                    exception: registry::exception(&fault),
                    is_of_record: fault.is_of_record(),
                }),
            },
        };
        if let Err(failure) = printed {
            if !(failure.is_of_record && command.skips_errors()) {
                formatted.failure = Some(failure);
                break;
            }
            log::error(env, CLASS, "Error processing message, skipping this message: ")?;
            writeln!(env.err, "{}", failure.exception)?;
        }
        formatted.ends.push(formatted.text.len());
    }
    Ok(formatted)
}
