//! `kafka-streams-groups`: lists, describes and deletes streams groups, and resets their offsets (Kafka:
//! `StreamsGroupCommand`).
//!
//! - [`options`]: flags and their rules; [`group`]: requests about one group
//! - [`describe`], [`topology`]: what is printed about it; [`reset`], [`delete`]: the changes
//! - [`internal_topics`]: changelogs and repartition topics

mod delete;
mod describe;
mod group;
mod internal_topics;
mod options;
mod reset;
mod topology;

use std::io;

use klamm_client_core::Cluster;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::Options;

use super::consumer_groups::options::{DELETE, DESCRIBE, LIST, RESET_OFFSETS};
use super::consumer_groups::{cluster, report_failure};
use group::GROUPS;
use options::PARSER;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching_options(Thrown::Usage);

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    match perform(arguments, env) {
        Err(exit @ Exit::Exception(_)) => report_failure(exit, &ENDING, "streams", 1, env),
        ended => ENDING.report(ended, env),
    }
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let options = options::parse(arguments)?;
    let cluster = cluster(&options, env)?;
    connect::block_on(act(&cluster, &options, env))?
}

async fn act(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<u8, Exit> {
    if options.has(&LIST) {
        GROUPS.list(cluster, options, env).await?;
    } else if options.has(&DESCRIBE) {
        return describe::run(cluster, options, env).await;
    } else if options.has(&RESET_OFFSETS) {
        reset::run(cluster, options, env).await?;
    } else if options.has(&DELETE) {
        delete::groups(cluster, options, env).await?;
    } else {
        delete::offsets(cluster, options, env).await?;
    }
    Ok(0)
}
