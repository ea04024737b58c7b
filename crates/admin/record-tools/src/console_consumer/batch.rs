//! The records of one poll as text.

use std::io;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::log;

use super::options::ConsumerCommand;
use super::printer::Failure;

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

/// Waits only for the Schema Registry.
pub async fn format<'r>(
    command: &ConsumerCommand,
    records: impl Iterator<Item = &'r ConsumedRecord>,
    env: &mut Environment<'_>,
) -> io::Result<Formatted> {
    let mut formatted = Formatted::default();
    for record in records {
        if let Err(failure) = command.printer.print(record, None, &mut formatted.text).await {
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
