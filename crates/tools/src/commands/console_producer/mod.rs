//! `kafka-console-producer`: lines of standard input become records (Kafka: `ConsoleProducer`).
//!
//! ```text
//! thread: input ─► pieces of lines ─► here: reader ─► producer ─► answers, of which failures are logged
//! ```
//!
//! - [`options`]: the command line; [`input`]: the thread that reads
//! - [`lines`]: lines out of bytes; [`reader`]: a record out of a line
//! - [`session`]: from the first record to the last response; [`failure`]: what Java would have thrown

pub mod failure;
mod input;
mod lines;
mod options;
mod reader;
mod session;

use std::io;

use crate::Environment;
use crate::cluster::connect;
use crate::command_line::exit::{Ending, Exit, Thrown};
use crate::exception::Exception;
use options::{PARSER, ProducerCommand};
use reader::LineMessageReader;
use session::ProducerSession;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> =
    Ending::jopt(&PARSER).catching(Thrown::Trace).catching_options(Thrown::Message(""));

/// One run of the tool: 0, 1, or 128 and the number of a signal.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let command = ProducerCommand::read(arguments, env)?;
    // Before anything is waited for.
    env.out.flush()?;
    let class = command.reader_class()?;
    if class != reader::CLASS {
        return Err(Exception::new("java.lang.ClassNotFoundException", class).into());
    }
    let reader = LineMessageReader::new(&command.reader_properties()?).map_err(Exception::from)?;
    let properties = command.producer_properties()?;
    let settings = connect::producer_settings(&properties, env)?;
    let topic = command.topic()?;
    connect::block_on(async {
        ProducerSession::new(settings, reader, topic, command.is_sync())?.run(env).await
    })?
}
