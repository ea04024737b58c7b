//! `kafka-consumer-groups`: lists, describes and deletes groups, and resets their offsets (Kafka:
//! `ConsumerGroupCommand`).
//!
//! Once the command line is parsed, errors are printed to standard output, and the exit code is 0.
//!
//! - [`options`]: flags and their rules; [`filters`]: states and types; [`topics`]: partitions as they are named
//! - [`list`], [`describe`], [`delete`], [`reset`]: the actions; [`tables`]: what they print
//! - [`resetter`], [`plan`]: new offsets, for all kinds of groups; [`csv`]: plans as files; [`datetime`]: times
//! - [`of_type`], [`columns`]: what the tools for share groups and streams groups have in common
//!
//! Differences from Kafka, on purpose: of a Java stack trace only the first line is printed; sets whose order differs
//! from run to run there have one order here.

pub(super) mod columns;
mod csv;
pub(super) mod datetime;
pub(super) mod delete;
pub(super) mod describe;
mod filters;
pub mod list;
pub(super) mod of_type;
pub(super) mod options;
pub(super) mod plan;
mod reset;
pub(super) mod resetter;
pub(super) mod tables;
mod topics;

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use klamm_base::TopicPartition;
use klamm_client_core::admin::groups::committed_offsets;
use klamm_client_core::group::commits::Committed;
use klamm_client_core::{ClientFault, Cluster, ClusterOptions};
use klamm_config::Properties;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::exit::{Ending, Exit};
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::{Exception, ILLEGAL_ARGUMENT, TIMEOUT};
use options::PARSER;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER);

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let options = match options::parse(arguments, env) {
        Ok(options) => options,
        Err(exit) => return ENDING.report(Err(exit), env),
    };
    match perform(&options, env) {
        Ok(()) => Ok(0),
        Err(exit) => report_failure(exit, &ENDING, "consumer", 0, env),
    }
}

/// Prints why an action has failed. `kind` and `code` are the kind of groups and the exit code after an exception.
pub(super) fn report_failure(
    exit: Exit,
    ending: &Ending<'_>,
    kind: &str,
    code: u8,
    env: &mut Environment<'_>,
) -> io::Result<u8> {
    let failed = match exit {
        Exit::Exception(exception) if exception.class == ILLEGAL_ARGUMENT => {
            return ending.report(Err(Exit::usage(exception.message())), env);
        }
        Exit::Exception(exception) => exception,
        Exit::Option(fault) => Exception::new(fault.class(), fault.to_string()),
        exit => return ending.report(Err(exit), env),
    };
    print_error(&format!("Executing {kind} group command failed due to {}", failed.message()), env)?;
    writeln!(env.err, "{failed}")?;
    Ok(code)
}

fn perform(options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    options::check_action(options)?;
    if let Some(expression) = options.value(&options::VALIDATE_REGEX)? {
        return validate(expression, env);
    }
    let cluster = cluster(options, env)?;
    connect::block_on(act(&cluster, options, env))?
}

async fn act(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    // Kafka reads these options first, even if another action is requested.
    let reset = resetter::Request::of(options)?;
    if options.has(&options::LIST) {
        list::run(cluster, options, env).await
    } else if options.has(&options::DESCRIBE) {
        describe::run(cluster, options, env).await
    } else if options.has(&options::DELETE) {
        delete::groups(cluster, options, env).await
    } else if options.has(&options::RESET_OFFSETS) {
        reset::run(&reset, cluster, options, env).await
    } else {
        delete::offsets(cluster, options, env).await
    }
}

fn validate(expression: &str, env: &mut Environment<'_>) -> Result<(), Exit> {
    match klamm_coordinator::re2::check_syntax(expression) {
        Ok(()) => writeln!(env.out, "The regular expression `{expression}` is valid.")?,
        Err(invalid) => {
            writeln!(env.out, "The regular expression `{expression}` is invalid: {invalid}.")?;
        }
    }
    Ok(())
}

/// The cluster, with the timeout from `--timeout`.
pub(super) fn cluster(options: &Options, env: &mut Environment<'_>) -> Result<Cluster, Exit> {
    let mut properties = match options.value(&options::COMMAND_CONFIG)? {
        Some(path) => settings::load_properties(path).map_err(in_runtime)?,
        None => Properties::new(),
    };
    let servers = options.value(&options::BOOTSTRAP_SERVER)?.unwrap_or_default();
    properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
    let cluster = connect::cluster(&properties, env)?;
    let timeout_ms = options.number::<i64>(&options::TIMEOUT)?.unwrap_or_default();
    let timeout = Duration::from_millis(u64::try_from(timeout_ms).unwrap_or_default());
    let mut patience: ClusterOptions = cluster.options().clone();
    patience.api_timeout = timeout;
    patience.connection.request_timeout = patience.connection.request_timeout.min(timeout);
    Ok(Cluster::with_security(patience, cluster.security().clone()))
}

/// `Error: ...` below an empty line, on standard output.
pub(super) fn print_error(message: &str, env: &mut Environment<'_>) -> io::Result<()> {
    writeln!(env.out, "\nError: {message}")
}

/// The text of a Java exception that was caught and thrown again.
pub(super) fn in_runtime(exception: Exception) -> Exception {
    Exception::new("java.lang.RuntimeException", exception.to_string())
}

/// The exception of the call with this name in Kafka. A timeout is that of the search for the coordinator.
pub(super) fn of_group_call(fault: ClientFault, call: &str) -> Exception {
    match fault {
        fault if fault.authentication().is_some() => Exception::of_fault(fault, call),
        ClientFault::TimedOut { .. } | ClientFault::Disconnected { .. } | ClientFault::Unreachable { .. } => {
            let text = format!("Timed out waiting for a node assignment. Call: {call}(api=FIND_COORDINATOR)");
            Exception::new(TIMEOUT, text)
        }
        fault => Exception::of_fault(fault, call),
    }
}

/// The selected groups: those that are named, or all.
async fn chosen_groups(cluster: &Cluster, options: &Options) -> Result<Vec<String>, Exit> {
    if options.has(&options::ALL_GROUPS) {
        return Ok(list::all(cluster).await?);
    }
    Ok(options.values(&options::GROUP).into_iter().map(str::to_owned).collect())
}

/// What a group has committed.
pub(super) async fn committed(
    cluster: &Cluster,
    group_id: &str,
) -> Result<BTreeMap<TopicPartition, Committed>, Exception> {
    let offsets = committed_offsets(cluster, group_id).await;
    offsets.map_err(|fault| in_runtime(of_group_call(fault, "offsetFetch").in_future()))
}
