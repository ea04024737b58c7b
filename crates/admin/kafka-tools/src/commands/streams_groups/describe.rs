//! `--describe`: the lag, the members, the state or the topology of groups.

use std::collections::BTreeSet;

use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::GroupState;
use klamm_client_core::admin::records::OffsetSpec;
use klamm_client_core::admin::streams_groups::{StreamsGroup, partitions_read, subtopologies};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_wire::streams_group_describe::Assignment;

use super::group::{GROUPS, describe};
use super::options::TOPOLOGY;
use super::topology;
use crate::commands::consumer_groups::columns::{Column, table};
use crate::commands::consumer_groups::of_type::coordinator;
use crate::commands::consumer_groups::options::{MEMBERS, STATE, VERBOSE};
use crate::commands::consumer_groups::plan::Offsets;
use crate::commands::consumer_groups::resetter::offsets_of;
use crate::commands::consumer_groups::tables::or_missing;
use crate::commands::consumer_groups::{committed, print_error};

/// Returns 1 if a topology is not available.
pub async fn run(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<u8, Exit> {
    let mut code = 0;
    let is_verbose = options.has(&VERBOSE);
    for id in GROUPS.chosen(cluster, options).await? {
        let group = describe(cluster, &id, options.has(&TOPOLOGY)).await?;
        let text = if options.has(&TOPOLOGY) {
            topology::text(&group).unwrap_or_else(|reason| {
                code = 1;
                format!("\nError: {reason}\n")
            })
        } else if options.has(&STATE) {
            match GroupState::parse(&group.group_state) {
                GroupState::Dead => print_error(&format!("Streams group '{id}' does not exist."), env)?,
                GroupState::Empty => {
                    print_error(&format!("Streams group '{id}' has no active members."), env)?
                }
                _ => {}
            }
            state(&group, coordinator(cluster, &id, " ").await?, is_verbose)
        } else if group.members.is_empty() {
            continue;
        } else if options.has(&MEMBERS) {
            members(group, is_verbose)
        } else {
            offsets(cluster, &group, is_verbose).await?
        };
        write!(env.out, "{text}")?;
    }
    Ok(code)
}

async fn offsets(cluster: &Cluster, group: &StreamsGroup, is_verbose: bool) -> Result<String, Exit> {
    let mut partitions = BTreeSet::new();
    for member in &group.members {
        partitions.extend(partitions_read(subtopologies(group), &member.assignment.active_tasks));
    }
    let commits = committed(cluster, &group.group_id).await?;
    let starts: Offsets =
        offsets_of(cluster, partitions.clone(), OffsetSpec::Earliest).await?.into_iter().collect();
    let ends = offsets_of(cluster, partitions, OffsetSpec::Latest).await?;
    let rows = starts.iter().map(|(id, start)| {
        let commit = commits.get(id);
        let end = ends.get(id).copied().unwrap_or(*start);
        let offset = commit.map(|it| it.offset);
        let epoch = commit.map(|it| it.leader_epoch).filter(|it| *it >= 0);
        let mut row = vec![group.group_id.clone(), id.topic.to_string(), id.partition.to_string()];
        row.extend([
            or_missing(offset),
            or_missing(epoch),
            end.to_string(),
            (end - offset.unwrap_or(*start)).to_string(),
        ]);
        row
    });
    let columns = [
        Column::name("GROUP"),
        Column::name("TOPIC"),
        Column::fixed("PARTITION", 10),
        Column::fixed("CURRENT-OFFSET", 15).only_if(is_verbose),
        Column::fixed("LEADER-EPOCH", 15).only_if(is_verbose),
        Column::fixed("LOG-END-OFFSET", 15).only_if(is_verbose),
        Column::fixed("OFFSET-LAG", if is_verbose { 15 } else { 0 }),
    ];
    Ok(table(&columns, rows.collect()))
}

fn state(group: &StreamsGroup, coordinator: String, is_verbose: bool) -> String {
    let columns = [
        Column::name("GROUP"),
        Column::at_least("COORDINATOR (ID)", 25),
        Column::name("ASSIGNOR"),
        Column::fixed("STATE", 25),
        Column::fixed("GROUP-EPOCH", 15).only_if(is_verbose),
        Column::fixed("TARGET-ASSIGNMENT-EPOCH", 25).only_if(is_verbose),
        Column::fixed("#MEMBERS", 0),
    ];
    let assignor = group.assignor_name.clone().unwrap_or_default();
    let state = GroupState::parse(&group.group_state);
    let mut row = vec![group.group_id.clone(), coordinator, assignor, state.to_string()];
    row.extend([
        group.group_epoch.to_string(),
        group.assignment_epoch.to_string(),
        group.members.len().to_string(),
    ]);
    table(&columns, vec![row])
}

fn members(group: StreamsGroup, is_verbose: bool) -> String {
    let columns = [
        Column::name("GROUP"),
        Column::fixed("TARGET-ASSIGNMENT-EPOCH", 25).only_if(is_verbose),
        // Kafka prints no blank between 15 characters of this column and the next one.
        Column::fixed("TOPOLOGY-EPOCH", 14).only_if(is_verbose),
        Column::name("MEMBER"),
        Column::fixed("MEMBER-PROTOCOL", 15).only_if(is_verbose),
        Column::fixed("MEMBER-EPOCH", 15).only_if(is_verbose),
        Column::name("PROCESS"),
        Column::name("CLIENT-ID"),
        Column::fixed("ASSIGNMENTS", 0),
    ];
    let topology_epoch = or_missing(group.topology.map(|topology| topology.epoch));
    let rows = group.members.into_iter().map(|member| {
        let target = if is_verbose { tasks(&member.target_assignment, "TARGET-") } else { String::new() };
        let protocol = if member.is_classic { "classic" } else { "streams" };
        let mut row =
            vec![group.group_id.clone(), group.assignment_epoch.to_string(), topology_epoch.clone()];
        row.extend([
            member.member_id,
            protocol.to_owned(),
            member.member_epoch.to_string(),
            member.process_id,
        ]);
        row.extend([member.client_id, tasks(&member.assignment, "") + &target]);
        row
    });
    table(&columns, rows.collect())
}

/// `ACTIVE: 0:[0,1]; 1:[0]; STANDBY: 1:[1]; `
fn tasks(assignment: &Assignment, prefix: &str) -> String {
    let Assignment { active_tasks, standby_tasks, warmup_tasks } = assignment;
    let mut text = String::new();
    for (role, tasks) in [("ACTIVE", active_tasks), ("STANDBY", standby_tasks), ("WARMUP", warmup_tasks)] {
        if !tasks.is_empty() {
            text += &format!("{prefix}{role}: ");
        }
        for task in tasks {
            let partitions = Vec::from_iter(task.partitions.iter().map(i32::to_string));
            text += &format!("{}:[{}]; ", task.subtopology_id, partitions.join(","));
        }
    }
    text
}
