//! `kafka-console-producer`: lines of standard input become records (Kafka: `ConsoleProducer`).
//!
//! ```text
//! thread: input ─► pieces of lines ─► here: reader ─► producer ─► answers, of which failures are logged
//! ```
//!
//! - [`options`]: the command line; [`input`]: the thread that reads
//! - [`lines`]: lines out of bytes; [`reader`]: a record out of a line
//! - [`schemas`]: keys and values with a schema, for `kafka-avro-console-producer` and the two others
//! - [`session`]: from the first record to the last response; [`failure`]: what Java would have thrown

pub mod failure;
mod input;
mod lines;
mod options;
mod reader;
mod schemas;
mod session;

use std::io;

use klamm_client_core::registry::Format;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::{connect, registry};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::exception::Exception;
use options::{PARSER, ProducerCommand};
use reader::LineMessageReader;
use schemas::SchemaEncoder;
use session::ProducerSession;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> =
    Ending::jopt(&PARSER).catching(Thrown::Trace).catching_options(Thrown::Message(""));

/// One run of the tool: 0, 1, or 128 and the number of a signal.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    run_for(None, arguments, env)
}

/// Like [`run`]. With a format, the tool is Confluent's producer for it.
pub fn run_for(format: Option<Format>, arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(format, arguments, env);
    ENDING.report(ended, env)
}

fn perform(format: Option<Format>, arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let command = ProducerCommand::read(format, arguments, env)?;
    // Before anything is waited for.
    env.out.flush()?;
    let class = command.reader_class()?;
    let format = registry::format_of(&class, reader::ROLE);
    if class != reader::CLASS && format.is_none() {
        return Err(Exception::new("java.lang.ClassNotFoundException", class).into());
    }
    let reader_properties = command.reader_properties()?;
    let reader = LineMessageReader::new(&reader_properties).map_err(Exception::from)?;
    let properties = command.producer_properties()?;
    let (settings, security) = connect::producer_settings(&properties, env)?;
    let topic = command.topic()?;
    connect::block_on(async {
        let encoder = match format {
            Some(format) => {
                Some(SchemaEncoder::new(format, reader_properties, &topic, reader.has_keys()).await?)
            }
            None => None,
        };
        ProducerSession::new(settings, security, reader, encoder, topic, command.is_sync())?.run(env).await
    })?
}
