//! `kafka-configs`: settings of topics, brokers, their loggers, groups, metrics of clients; quotas of users, clients and
//! ips; credentials of users. Kafka: `ConfigCommand`.
//!
//! - [`options`]: the flags and whom they mean; [`entity`]: the kinds of owners; [`changes`]: what is to be changed
//! - [`describe`], [`alter`]: settings; [`quotas`], [`users`]: what is kept elsewhere

mod alter;
mod changes;
mod describe;
mod entity;
mod options;
mod quotas;
mod users;

use std::io;

use klamm_base::ErrorCode;
use klamm_client_core::{ClientFault, Cluster};

use changes::Changes;
use entity::Entity;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings::command_config;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::{Options, checks};
use klamm_tool_base::exception::{self, Exception};
use options::{ALL, ALTER, COMMAND_CONFIG, CONTROLLER, PARSER, SERVER, Target};

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching_options(Thrown::Message(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    match perform(arguments, env) {
        Err(Exit::Exception(exception)) => report(&exception, arguments, env),
        ended => ENDING.report(ended.map(|()| 0), env),
    }
}

/// Prints the message of the tool's own errors and of unsupported versions; for others also the first line of the stack
/// trace.
fn report(exception: &Exception, arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let plain = [
        exception::ILLEGAL_ARGUMENT,
        exception::class(ErrorCode::InvalidConfig),
        exception::class(ErrorCode::UnsupportedVersion),
    ];
    if plain.contains(&exception.class.as_ref()) {
        writeln!(env.err, "{}", exception.message())?;
    } else {
        let line = arguments.join(" ");
        writeln!(env.err, "Error while executing config command with args '{line}'\n{exception}")?;
    }
    Ok(1)
}

/// What a future of Kafka's admin client ends in.
fn of_future(fault: ClientFault, call: &str) -> Exit {
    Exception::of_fault(fault, call).in_future().into()
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let options = PARSER.parse(arguments)?;
    checks::maybe_print_help_or_version(
        &options,
        "This tool helps to manipulate and describe entity config for a topic, client, user, broker, ip, client-metrics \
         or group",
    )?;
    let target = options::check(&options)?;
    let mut properties = command_config(&options, &COMMAND_CONFIG)?;
    checks::bootstrap(&options, &SERVER, &CONTROLLER, &mut properties)?;
    if options.has(&ALTER) && target.types.len() != target.names.len() {
        return Err(
            Exception::illegal_argument("An entity name must be specified for every entity type").into()
        );
    }
    let cluster = connect::cluster(&properties, env)?;
    connect::block_on(act(&options, &target, &cluster, env))?
}

async fn act(
    options: &Options,
    target: &Target,
    cluster: &Cluster,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    if options.has(&ALTER) {
        return alter::alter(cluster, target, &Changes::of(options)?, env).await;
    }
    match target.types[0] {
        Entity::Users | Entity::Clients => {
            quotas::describe(cluster, target, env).await?;
            let is_of_clients = target.types.contains(&Entity::Clients);
            if is_of_clients || target.names.iter().any(String::is_empty) {
                return Ok(());
            }
            users::describe(cluster, &target.names, env).await
        }
        Entity::Ips => quotas::describe(cluster, target, env).await,
        entity => {
            let name = target.names.first().map(String::as_str);
            describe::describe(cluster, entity, name, options.has(&ALL), env).await
        }
    }
}
