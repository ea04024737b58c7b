//! `--describe`: the start offsets, the members or the state of groups.

use std::collections::BTreeMap;

use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::GroupState;
use klamm_client_core::admin::share_groups::{ShareGroup, assignment_of, describe_share_group};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;

use super::offsets::partitions_of;
use crate::commands::consumer_groups::columns::{Column, table};
use crate::commands::consumer_groups::of_type::coordinator;
use crate::commands::consumer_groups::options::{MEMBERS, STATE, VERBOSE};
use crate::commands::consumer_groups::tables::{assignment, or_missing};
use crate::commands::consumer_groups::{of_group_call, print_error};

pub async fn run(
    cluster: &Cluster,
    ids: Vec<String>,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let mut groups = BTreeMap::new();
    for id in ids {
        let group = describe_share_group(cluster, &id).await;
        groups.insert(id, group.map_err(|fault| of_group_call(fault, "describeShareGroups").in_future())?);
    }
    let is_verbose = options.has(&VERBOSE);
    for (id, group) in groups {
        if !options.has(&MEMBERS) && !options.has(&STATE) {
            offsets(cluster, &id, is_verbose, env).await?;
            continue;
        }
        match GroupState::parse(&group.group_state) {
            GroupState::Dead => print_error(&format!("Share group '{id}' does not exist."), env)?,
            GroupState::Empty => writeln!(env.err, "\nShare group '{id}' has no active members.")?,
            _ => {}
        }
        if options.has(&STATE) {
            write!(env.out, "\n{}", state(&group, coordinator(cluster, &id, "  ").await?, is_verbose))?;
        } else if !group.members.is_empty() {
            write!(env.out, "\n{}", members(group, is_verbose))?;
        }
    }
    Ok(())
}

async fn offsets(
    cluster: &Cluster,
    id: &str,
    is_verbose: bool,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let partitions = partitions_of(cluster, id, env).await?;
    if partitions.is_empty() {
        return Ok(writeln!(env.out, "\nShare group '{id}' has no offset information.")?);
    }
    let rows = partitions.iter().map(|(partition, state)| {
        let known =
            |number: i64| or_missing(Some(number).filter(|number| *number >= 0 && state.start_offset >= 0));
        let epoch = known(state.leader_epoch.into());
        let start = known(state.start_offset);
        let lag = known(state.lag);
        vec![id.to_owned(), partition.topic.to_string(), partition.partition.to_string(), epoch, start, lag]
    });
    let columns = [
        Column::name("GROUP"),
        Column::name("TOPIC"),
        Column::fixed("PARTITION", 10),
        Column::fixed("LEADER-EPOCH", 13).only_if(is_verbose),
        Column::fixed("START-OFFSET", 13),
        Column::fixed("LAG", 0),
    ];
    Ok(write!(env.out, "\n{}", table(&columns, rows.collect()))?)
}

fn state(group: &ShareGroup, coordinator: String, is_verbose: bool) -> String {
    let columns = [
        Column::name("GROUP"),
        Column::at_least("COORDINATOR (ID)", 25),
        Column::fixed("STATE", 15),
        Column::fixed("GROUP-EPOCH", 12).only_if(is_verbose),
        Column::fixed("ASSIGNMENT-EPOCH", 17).only_if(is_verbose),
        Column::fixed("#MEMBERS", 0),
    ];
    let mut row =
        vec![group.group_id.clone(), coordinator, GroupState::parse(&group.group_state).to_string()];
    row.extend([
        group.group_epoch.to_string(),
        group.assignment_epoch.to_string(),
        group.members.len().to_string(),
    ]);
    table(&columns, vec![row])
}

fn members(mut group: ShareGroup, is_verbose: bool) -> String {
    let columns = [
        Column::name("GROUP"),
        Column::name("CONSUMER-ID"),
        Column::name("HOST"),
        Column::name("CLIENT-ID"),
        Column::fixed("#PARTITIONS", 12),
        Column::fixed("MEMBER-EPOCH", 13).only_if(is_verbose),
        Column::fixed("ASSIGNMENT", 0),
    ];
    group.members.sort_by(|a, b| a.member_id.cmp(&b.member_id));
    let rows = group.members.into_iter().map(|member| {
        let partitions = assignment_of(&member);
        let assigned = if partitions.is_empty() { String::new() } else { assignment(&partitions) };
        let count = partitions.len().to_string();
        let epoch = member.member_epoch.to_string();
        vec![
            group.group_id.clone(),
            member.member_id,
            member.client_host,
            member.client_id,
            count,
            epoch,
            assigned,
        ]
    });
    table(&columns, rows.collect())
}
