//! `--reset-offsets`: changes the committed offsets of groups without members.

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::GroupState;
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception;

use super::group::{GROUPS, describe, input_partitions};
use super::internal_topics;
use super::options::{ALL_INPUT_TOPICS, DELETE_ALL_TOPICS, DELETE_TOPIC, INPUT_TOPIC};
use crate::commands::consumer_groups::columns::{Column, table};
use crate::commands::consumer_groups::options::{EXECUTE, EXPORT, FROM_FILE, SHIFT_BY, TO_CURRENT};
use crate::commands::consumer_groups::plan::Offsets;
use crate::commands::consumer_groups::resetter::{self, Current, Request};
use crate::commands::consumer_groups::{committed, in_runtime, print_error};

pub async fn run(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let request = Request::of(options)?;
    let mut plans = JavaHashMap::default();
    for id in GROUPS.chosen(cluster, options).await? {
        let state = match describe(cluster, &id, false).await {
            Ok(group) => Some(GroupState::parse(&group.group_state)),
            // A group of another type is also "not found", and its offsets must not be shifted.
            Err(thrown)
                if resetter::is_not_found(&thrown)
                    && !options.has(&SHIFT_BY)
                    && !options.has(&TO_CURRENT) =>
            {
                None
            }
            Err(thrown) => return Err(in_runtime(thrown).into()),
        };
        if let Some(active) = state.filter(|state| !matches!(state, GroupState::Empty | GroupState::Dead)) {
            resetter::say_active(&id, active, env)?;
            plans.insert(id, Offsets::default());
            continue;
        }
        let partitions = partitions(cluster, &id, options, env).await?;
        let plan = request.plan(&id, &partitions, Current::Committed, cluster, options, env).await?;
        if options.has(&EXECUTE) {
            resetter::execute(&id, &plan, cluster).await?;
        }
        if options.has(&EXECUTE) && state.is_some() {
            delete_topics(cluster, &id, options, env).await?;
        }
        plans.insert(id, plan);
    }
    let text = if options.has(&EXPORT) { resetter::export(&plans, options) } else { resets(&plans) };
    Ok(write!(env.out, "{text}")?)
}

/// The partitions whose offsets are reset; none with a file, which names them.
async fn partitions(
    cluster: &Cluster,
    id: &str,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<Vec<TopicPartition>, Exit> {
    if options.has(&ALL_INPUT_TOPICS) {
        return Ok(input_partitions(cluster, id).await?);
    }
    if !options.has(&INPUT_TOPIC) {
        return match options.has(&FROM_FILE) {
            true => Ok(Vec::new()),
            false => Err(Exit::usage(
                "One of the reset scopes should be defined: --all-input-topics, --input-topic.",
            )),
        };
    }
    let partitions = resetter::named_partitions(cluster, &options.values(&INPUT_TOPIC)).await?;
    resetter::check_partitions(cluster, &partitions).await?;
    let commits = committed(cluster, id).await?;
    if partitions.iter().all(|partition| commits.contains_key(partition)) {
        return Ok(partitions);
    }
    print_error(&format!("One or more topics are not part of the group '{id}'."), env)?;
    Ok(Vec::new())
}

async fn delete_topics(
    cluster: &Cluster,
    id: &str,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let topics = match options.has(&DELETE_ALL_TOPICS) {
        true => internal_topics::of_group(cluster, id, env).await?,
        false => options.values(&DELETE_TOPIC).into_iter().map(str::to_owned).collect(),
    };
    let Some((_, thrown)) = internal_topics::delete(cluster, &topics).await.into_iter().next() else {
        return Ok(());
    };
    let reason = match thrown.class == exception::class(ErrorCode::UnknownTopicOrPartition) {
        true => "because the topics do not exist.".to_owned(),
        false => format!("due to {thrown}"),
    };
    Ok(print_error(&format!("Deleting internal topics for group '{id}' failed {reason}"), env)?)
}

fn resets(plans: &JavaHashMap<String, Offsets>) -> String {
    if plans.is_empty() {
        return "\n".to_owned();
    }
    let columns = [("GROUP", 30), ("TOPIC", 30), ("PARTITION", 10), ("NEW-OFFSET", 15)];
    let rows = plans.iter().flat_map(|(group, plan)| {
        plan.iter().map(|(id, offset)| {
            vec![group.clone(), id.topic.to_string(), id.partition.to_string(), offset.to_string()]
        })
    });
    format!("\n{}", table(&columns.map(|(header, width)| Column::fixed(header, width)), rows.collect()))
}
