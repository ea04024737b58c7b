//! `kafka-console-share-consumer`: shows records as a member of a share group (Kafka: `ConsoleShareConsumer`).
//!
//! Differences from Kafka 4.4: the records of one poll are written together; a record is acknowledged only if standard output
//! has accepted it; failed acknowledgements are logged.
//!
//! - [`options`]: the command line; [`session`]: from the first poll to leaving the group

mod options;
mod session;

use std::io;

use klamm_client_core::Cluster;
use klamm_client_core::share::ShareConsumer;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::{connect, warnings};
use klamm_tool_base::command_line::exit::{Ending, Exit};

use crate::console_consumer::output::{self, Output};
use crate::console_consumer::report;
use options::{PARSER, ShareCommand};
use session::{CLASS, ShareSession};

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER);

/// One run of the tool: 0, 1, or 128 and the number of a signal.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let command = match ShareCommand::read(arguments, env) {
        Ok(command) => command,
        Err(exit) => return ENDING.report(Err(exit), env),
    };
    let code = match output::run(env, |output, env| connect::block_on(consume(&command, output, env))?) {
        Ok(code) => code,
        Err(exit) => report(exit, &ENDING, CLASS, env)?,
    };
    if command.says_events {
        writeln!(env.out, "shutdown_complete")?;
    }
    Ok(code)
}

async fn consume(command: &ShareCommand, output: Output, env: &mut Environment<'_>) -> Result<u8, Exit> {
    let (mut settings, security) = connect::share_consumer_settings(&command.properties, env)?;
    let client_id = &settings.cluster.connection.client_id;
    let group_id = &settings.share.group_id;
    let client = format!("ShareConsumer clientId={client_id}, groupId={group_id}");
    warnings::log_unreachable_servers(&mut settings.cluster, client);
    let mut consumer = ShareConsumer::new(Cluster::with_security(settings.cluster, security), settings.share);
    consumer.subscribe([command.topic.clone()].into());
    ShareSession::new(command, consumer, output)?.run(env).await
}
