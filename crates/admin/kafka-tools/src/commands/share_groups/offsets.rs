//! `--reset-offsets` and `--delete-offsets`

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::group_state::GroupState;
use klamm_client_core::admin::share_groups::{
    SharePartition, alter_share_offsets, delete_share_offsets, describe_share_group, share_offsets,
};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::{JavaHashMap, java_list};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::Exception;

use crate::commands::consumer_groups::columns::{Column, table};
use crate::commands::consumer_groups::options::{EXECUTE, EXPORT, GROUP, TO_CURRENT, TOPIC};
use crate::commands::consumer_groups::plan::Offsets;
use crate::commands::consumer_groups::resetter::{self, Current, Request};
use crate::commands::consumer_groups::{of_group_call, print_error, tables};

/// The partitions of a group. Those with an error are logged.
pub async fn partitions_of(
    cluster: &Cluster,
    id: &str,
    env: &mut Environment<'_>,
) -> Result<BTreeMap<TopicPartition, SharePartition>, Exit> {
    let mut partitions = BTreeMap::new();
    for (partition, state) in
        share_offsets(cluster, id).await.map_err(|fault| of_group_call(fault, "describeShareGroupOffsets"))?
    {
        match state {
            Ok(state) => drop(partitions.insert(partition, state)),
            Err(fault) => {
                let class = "org.apache.kafka.tools.consumer.group.ShareGroupCommand";
                log::warn(env, class, format_args!("Cannot read the start offset of {partition}: {fault}"))?;
            }
        }
    }
    Ok(partitions)
}

pub async fn reset(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let request = Request::of(options)?;
    let id = options.value(&GROUP)?.unwrap_or_default();
    match describe_share_group(cluster, id).await.map(|group| GroupState::parse(&group.group_state)) {
        Ok(GroupState::Empty | GroupState::Dead) => {}
        Ok(_) => return Err(Exit::line(format!("Share group '{id}' is not empty."))),
        // The reset creates the group.
        Err(fault) if fault.error_code() == Some(ErrorCode::GroupIdNotFound) => {}
        Err(fault) => return Err(Exit::line(of_group_call(fault, "describeShareGroups").message())),
    }
    let needs_own = !options.has(&TOPIC) || options.has(&TO_CURRENT);
    let own = if needs_own { partitions_of(cluster, id, env).await? } else { BTreeMap::new() };
    let mut partitions = match options.has(&TOPIC) {
        true => resetter::named_partitions(cluster, &options.values(&TOPIC)).await?,
        false => own.keys().map(|id| (id.clone(), 0)).collect::<Offsets>().keys().cloned().collect(),
    };
    resetter::check_partitions(cluster, &partitions).await?;
    // A partition that was never read has no current offset, and the end of its log would skip its records.
    partitions
        .retain(|id| !options.has(&TO_CURRENT) || own.get(id).is_none_or(|state| state.start_offset >= 0));
    let starts = own.into_iter().map(|(id, state)| (id, state.start_offset)).filter(|(_, start)| *start >= 0);
    let plan = request.plan(id, &partitions, Current::Given(starts.collect()), cluster, options, env).await?;
    if options.has(&EXECUTE) {
        execute(cluster, id, &plan).await?;
    }
    let plans = JavaHashMap::from_iter((!plan.is_empty()).then(|| (id.to_owned(), plan)));
    let text = if options.has(&EXPORT) { resetter::export(&plans, options) } else { tables::resets(&plans) };
    Ok(write!(env.out, "{text}")?)
}

async fn execute(cluster: &Cluster, id: &str, plan: &Offsets) -> Result<(), Exception> {
    let offsets = plan.iter().map(|(partition, offset)| (partition.clone(), *offset)).collect();
    let failed: JavaHashMap<TopicPartition, ClientFault> = match alter_share_offsets(cluster, id, &offsets)
        .await
    {
        Ok(results) => {
            results.into_iter().filter_map(|(partition, result)| Some((partition, result.err()?))).collect()
        }
        Err(fault @ ClientFault::Refused { .. }) if !plan.is_empty() => {
            plan.keys().map(|partition| (partition.clone(), fault.clone())).collect()
        }
        Err(fault) => return Err(of_group_call(fault, "alterShareGroupOffsets")),
    };
    let Some(fault) = failed.values().next() else { return Ok(()) };
    let exception = Exception::of_fault(fault.clone(), "alterShareGroupOffsets");
    let partitions = java_list(failed.keys());
    let message = format!(
        "{} Failed altering group offsets for the following partitions: {partitions}",
        exception.message()
    );
    Err(Exception { message: Some(message.trim_start().to_owned()), ..exception })
}

pub async fn delete(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let id = options.value(&GROUP)?.unwrap_or_default();
    let topics = options.values(&TOPIC).into_iter().map(str::to_owned).collect();
    let results = match delete_share_offsets(cluster, id, &topics).await {
        Ok(results) => results,
        Err(fault) => topics.into_iter().map(|topic| (topic, Err(fault.clone()))).collect(),
    };
    let thrown = |fault: &ClientFault| of_group_call(fault.clone(), "deleteShareGroupOffsets");
    if let Some(fault) = results.values().find_map(|result| result.as_ref().err()) {
        match fault.error_code() {
            Some(ErrorCode::TopicAuthorizationFailed | ErrorCode::UnknownTopicOrPartition) => {}
            Some(
                ErrorCode::InvalidGroupId
                | ErrorCode::GroupIdNotFound
                | ErrorCode::GroupAuthorizationFailed
                | ErrorCode::NonEmptyGroup,
            ) => print_error(thrown(fault).message(), env)?,
            _ => print_error(&format!("Encounter some unknown error: {}", thrown(fault)), env)?,
        }
    }
    let row = |(topic, result): (String, Result<(), ClientFault>)| match result {
        Ok(()) => vec![topic, "Successful".to_owned()],
        Err(fault) => vec![topic, format!("Error: {}", thrown(&fault).message())],
    };
    let columns = [Column::name("TOPIC"), Column::fixed("STATUS", 0)];
    Ok(write!(env.out, "\n{}", table(&columns, results.into_iter().map(row).collect()))?)
}
