//! `kafka-share-groups`: lists, describes and deletes share groups, and resets their start offsets (Kafka:
//! `ShareGroupCommand`). Most errors are printed to standard output, with the exit code 0.
//!
//! Difference from Kafka: a partition whose offset cannot be read is named on standard error.
//!
//! - [`options`]: flags and their rules; [`describe`]: the tables; [`offsets`]: resets and deletions of offsets

mod describe;
mod offsets;
mod options;

use std::io;

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::{GroupState, GroupType};
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

use super::consumer_groups::of_type::Groups;
use super::consumer_groups::options::{DELETE, DESCRIBE, LIST, RESET_OFFSETS};
use super::consumer_groups::{cluster, report_failure};
use options::PARSER;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER);
const GROUPS: Groups =
    Groups { kind: GroupType::Share, states: &[GroupState::Stable, GroupState::Dead, GroupState::Empty] };

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let options = match PARSER.parse(arguments) {
        Ok(options) => options,
        Err(fault) => return ENDING.report(Err(fault.into()), env),
    };
    if let Err(exit) = options::check(&options) {
        return ENDING.catching_options(Thrown::Usage).report(Err(exit), env);
    }
    match cluster(&options, env).and_then(|cluster| connect::block_on(act(&cluster, &options, env))?) {
        Ok(()) => Ok(0),
        Err(exit) => report_failure(exit, &ENDING, "share", 0, env),
    }
}

async fn act(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    if options.has(&LIST) {
        GROUPS.list(cluster, options, env).await
    } else if options.has(&DESCRIBE) {
        describe::run(cluster, GROUPS.chosen(cluster, options).await?, options, env).await
    } else if options.has(&DELETE) {
        let unknown = |id: &str| {
            Exception::of_code(
                ErrorCode::GroupIdNotFound,
                Some(format!("Group '{id}' is not a share group.")),
            )
        };
        let (empty, refused) = GROUPS.deletable(cluster, options, unknown).await?;
        // Kafka copies the map, which changes its order.
        let mut failed =
            JavaHashMap::with_capacity(if refused.is_empty() { 16 } else { refused.len() * 4 / 3 + 1 });
        refused.into_iter().for_each(|(id, exception)| failed.insert(id, exception));
        GROUPS.print_deletions(&GROUPS.delete(cluster, &empty, failed).await, env)
    } else if options.has(&RESET_OFFSETS) {
        offsets::reset(cluster, options, env).await
    } else {
        offsets::delete(cluster, options, env).await
    }
}
