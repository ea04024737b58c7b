//! Computes the target assignment of a group, and its records (Kafka: `streams.TargetAssignmentBuilder`).

use klamm_base::Now;
use klamm_settings::StreamsGroupConfig;

use super::assignor::{Candidate, Workload, assign};
use super::group::StreamsGroup;
use super::member::{StreamsMember, target_record};
use super::recent::Offsets;
use super::record::Change;
use super::tasks::Tasks;
use super::topics::Layout;
use super::topology::Topology;
use crate::group::contract::GroupLimits;
use crate::group::records::streams::streams_group_metadata::LastAssignmentConfig;

/// A member with the offsets that it has reported.
pub(super) type Entrant<'a> = (&'a str, &'a StreamsMember, Option<&'a Offsets>);

/// The settings that an assignment depends on, as the group's record has them. A change causes a rebalance.
pub(super) fn assignment_configs(config: &StreamsGroupConfig) -> Vec<LastAssignmentConfig> {
    let entry = |key: &str, value| LastAssignmentConfig { key: key.to_owned(), value };
    let mut configs = vec![entry("num.standby.replicas", config.standby_replicas.to_string())];
    if !config.rack_aware_tags.is_empty() {
        configs.push(entry("rack.aware.assignment.tags", config.rack_aware_tags.join(",")));
    }
    configs
}

pub(super) fn entrants(group: &StreamsGroup) -> impl Iterator<Item = Entrant<'_>> {
    group.members().iter().map(|(id, member)| (id.as_str(), member, group.recent.offsets(id)))
}

/// The tasks of each member, in their order. They have none while the topology is not ready.
pub(super) fn compute(
    topology: &Topology,
    layout: &Layout,
    members: &[Entrant<'_>],
    standbys: i32,
) -> Vec<Tasks> {
    let ready = topology.subtopologies.iter().zip(&layout.tasks).filter(|_| layout.is_ready());
    let workloads = ready.map(|(it, tasks)| Workload {
        subtopology: it.subtopology_id.as_str().into(),
        tasks: *tasks,
        is_stateful: !it.state_changelog_topics.is_empty(),
    });
    let candidates = members.iter().map(|(member_id, member, offsets)| Candidate {
        member_id,
        process_id: &member.metadata.process_id,
        assigned: &member.current.assigned,
        offsets: offsets.map_or(&[], |offsets| &offsets.positions),
    });
    assign(&Vec::from_iter(workloads), &Vec::from_iter(candidates), standbys.unsigned_abs() as usize)
}

/// Records for the members whose target has changed, and for the epoch.
pub(super) fn changes(members: &[Entrant<'_>], targets: &[Tasks], epoch: i32, now: Now) -> Vec<Change> {
    let changed =
        members.iter().zip(targets).filter(|((_, member, _), new)| member.target.as_ref() != Some(new));
    let records = changed.map(|((member_id, ..), new)| target_record(member_id, new));
    records.chain([Change::target_epoch(epoch, now.wall_ms)]).collect()
}

/// The first assignment, at the end of the initial delay. If topics have changed meanwhile, the next heartbeat begins a new
/// epoch and computes it.
pub(crate) fn after_delay(group: &StreamsGroup, limits: &GroupLimits, now: Now) -> Vec<Change> {
    let Some(topology) = &group.topology else { return Vec::new() };
    match group.compare(topology, &*limits.metadata, &limits.streams) {
        Ok(compared)
            if compared.metadata_hash == group.stored.metadata_hash
                && group.stored.epoch > group.target_epoch =>
        {
            let members = Vec::from_iter(entrants(group));
            let standbys = limits.streams_group(&group.group_id).standby_replicas;
            changes(
                &members,
                &compute(topology, &compared.layout, &members, standbys),
                group.stored.epoch,
                now,
            )
        }
        _ => Vec::new(),
    }
}
