//! `--reset-offsets`: changes the committed offsets of groups without members.

use klamm_base::TopicPartition;
use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::GroupState;
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;

use super::describe::answers;
use super::plan::Offsets;
use super::resetter::{
    Current, Request, check_partitions, committed_places, execute, export, is_not_found, named_partitions,
    say_active,
};
use super::{chosen_groups, in_runtime, options, tables};

/// Makes the plans of all groups, carries them out if that is wanted, and prints them.
pub async fn run(
    request: &Request,
    cluster: &Cluster,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let group_ids = chosen_groups(cluster, options).await?;
    let mut plans: JavaHashMap<String, Offsets> = JavaHashMap::default();
    for (group_id, response) in answers(cluster, &group_ids).await {
        let state = match response {
            Ok(group) => group.state,
            // A group that does not exist is created.
            Err(thrown) if is_not_found(&thrown) => GroupState::Empty,
            Err(thrown) => return Err(in_runtime(thrown).into()),
        };
        let plan = match state {
            GroupState::Empty | GroupState::Dead => {
                reset_group(request, &group_id, cluster, options, env).await?
            }
            active => {
                say_active(&group_id, active, env)?;
                Offsets::default()
            }
        };
        plans.insert(group_id, plan);
    }
    let text = if options.has(&options::EXPORT) { export(&plans, options) } else { tables::resets(&plans) };
    write!(env.out, "{text}")?;
    Ok(())
}

async fn reset_group(
    request: &Request,
    group_id: &str,
    cluster: &Cluster,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<Offsets, Exit> {
    let partitions = partitions(group_id, cluster, options).await?;
    check_partitions(cluster, &partitions).await?;
    let plan = request.plan(group_id, &partitions, Current::Committed, cluster, options, env).await?;
    if options.has(&options::EXECUTE) && !options.has(&options::DRY_RUN) {
        execute(group_id, &plan, cluster).await?;
    }
    Ok(plan)
}

/// The partitions whose offsets are reset; none with a file, which names them.
async fn partitions(
    group_id: &str,
    cluster: &Cluster,
    options: &Options,
) -> Result<Vec<TopicPartition>, Exit> {
    if options.has(&options::ALL_TOPICS) {
        let committed: Offsets = committed_places(cluster, group_id).await?.into_iter().collect();
        return Ok(committed.keys().cloned().collect());
    }
    if !options.has(&options::TOPIC) {
        return if options.has(&options::FROM_FILE) { Ok(Vec::new()) } else { Err(options::no_topics()) };
    }
    named_partitions(cluster, &options.values(&options::TOPIC)).await
}
