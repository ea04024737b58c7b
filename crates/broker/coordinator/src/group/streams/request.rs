//! Checks of a StreamsGroupHeartbeat that need no group (Kafka: `GroupCoordinatorService`).

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_java::java_trim;
use klamm_wire::StreamsGroupHeartbeatRequest;
use klamm_wire::streams_group_heartbeat::request::{KeyValue, Subtopology, TaskOffset, Topology};

use super::member::LEAVE_STATIC;
use super::status::shortened;
use crate::group::refusal::Refusal;

/// Maximum length of a subtopology's id, which is compared for each task. Kafka Streams uses numbers.
const SUBTOPOLOGY_ID_BYTES_MAX: usize = 255;

/// INVALID_REQUEST with a message, unless the condition holds.
pub(super) fn require(holds: bool, message: &str) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(Refusal::new(ErrorCode::InvalidRequest, message)) }
}

/// # Errors
/// INVALID_REQUEST if an id is blank.
pub fn check_ids(group_id: &str, member_id: &str) -> Result<(), Refusal> {
    require(!java_trim(member_id).is_empty(), "MemberId can't be empty.")?;
    require(!java_trim(group_id).is_empty(), "GroupId can't be empty.")
}

/// # Errors
/// INVALID_REQUEST, STREAMS_INVALID_TOPOLOGY
pub fn check(request: &StreamsGroupHeartbeatRequest) -> Result<(), Refusal> {
    let mut subtopologies = request.topology.iter().flat_map(|topology| &topology.subtopologies);
    require(
        subtopologies.all(|it| it.source_topic_regex.is_empty()),
        "Streams groups cannot subscribe to patterns: name the topics, or set group.protocol=classic.",
    )?;
    check_ids(&request.group_id, &request.member_id)?;
    let is_blank = |text: &Option<String>| text.as_deref().is_some_and(|text| java_trim(text).is_empty());
    require(!is_blank(&request.instance_id), "The instance id is empty.")?;
    require(!is_blank(&request.rack_id), "The rack id is empty.")?;
    let tasks = [&request.active_tasks, &request.standby_tasks, &request.warmup_tasks];
    if request.member_epoch == 0 {
        require(request.rebalance_timeout_ms != -1, "A member that joins must give its rebalance timeout.")?;
        let has_none = tasks.iter().all(|tasks| tasks.as_ref().is_some_and(Vec::is_empty));
        require(has_none, "A member that joins must give three empty lists of tasks.")?;
        require(request.topology.is_some(), "A member that joins must give its topology.")?;
        request.topology.iter().try_for_each(check_topology)?;
    } else {
        require(request.member_epoch >= LEAVE_STATIC, "The member epoch is below -2.")?;
        let has_instance = request.member_epoch != LEAVE_STATIC || request.instance_id.is_some();
        require(has_instance, "Only a member with an instance id can leave with epoch -2.")?;
        let is_complete = tasks.iter().all(|it| it.is_some() == tasks[0].is_some());
        require(is_complete, "A member must give all three lists of tasks, or none.")?;
        require(request.topology.is_none(), "Only a member that joins can give a topology.")?;
    }
    require(request.client_tags.as_deref().is_none_or(has_unique_keys), "A client tag is given twice.")
}

fn has_unique_keys(pairs: &[KeyValue]) -> bool {
    let mut keys = BTreeSet::new();
    pairs.iter().all(|pair| keys.insert(pair.key.as_str()))
}

/// Kafka answers most of these faults with UNKNOWN_SERVER_ERROR, which does not tell the user what is wrong.
fn check_topology(topology: &Topology) -> Result<(), Refusal> {
    let invalid = |why: String| Err(Refusal::new(ErrorCode::StreamsInvalidTopology, why));
    if topology.epoch < 0 {
        return invalid("The topology epoch is negative.".to_owned());
    }
    let mut ids = BTreeSet::new();
    for it in &topology.subtopologies {
        let fault =
            if ids.insert(it.subtopology_id.as_str()) { fault_of(it) } else { Some("is given twice") };
        if let Some(fault) = fault {
            return invalid(format!("Subtopology {} {fault}.", shortened(&it.subtopology_id)));
        }
    }
    Ok(())
}

fn fault_of(it: &Subtopology) -> Option<&'static str> {
    let repartitioned = &it.repartition_source_topics;
    let changelogs = &it.state_changelog_topics;
    let are_within =
        |indexes: &[i16], len| indexes.iter().all(|at| usize::try_from(*at).is_ok_and(|at| at < len));
    let are_groups_valid = it.copartition_groups.iter().all(|group| {
        are_within(&group.source_topics, it.source_topics.len())
            && are_within(&group.repartition_source_topics, repartitioned.len())
    });
    let mut names = BTreeSet::new();
    let are_unique = (repartitioned.iter().chain(changelogs))
        .all(|topic| names.insert(topic.name.as_str()) && has_unique_keys(&topic.topic_configs));
    let mut sources = BTreeSet::new();
    let faults = [
        (!it.source_topics.iter().all(|name| sources.insert(name.as_str())), "has a source topic twice"),
        (it.subtopology_id.len() > SUBTOPOLOGY_ID_BYTES_MAX, "has an id of more than 255 bytes"),
        (
            changelogs.iter().any(|topic| topic.partitions != 0),
            "sets the number of partitions of a changelog",
        ),
        (repartitioned.iter().any(|topic| topic.partitions < 0), "has a negative number of partitions"),
        (!are_groups_valid, "joins a topic that it does not read"),
        (!are_unique, "has an internal topic or one of its settings twice"),
    ];
    faults.into_iter().find_map(|(applies, fault)| applies.then_some(fault))
}

/// Reported offsets in the order of their tasks.
///
/// # Errors
/// INVALID_REQUEST if a task has two.
pub(super) fn sorted_offsets(offsets: &[TaskOffset]) -> Result<Vec<TaskOffset>, Refusal> {
    let order = |a: &TaskOffset, b: &TaskOffset| {
        (&a.subtopology_id, a.partition).cmp(&(&b.subtopology_id, b.partition))
    };
    let mut offsets = offsets.to_vec();
    offsets.sort_by(order);
    require(offsets.is_sorted_by(|a, b| order(a, b).is_lt()), "The offset of a task is given twice.")?;
    Ok(offsets)
}
