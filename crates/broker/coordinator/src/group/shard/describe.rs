//! DescribeGroups, ConsumerGroupDescribe and ListGroups: finds the groups.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_wire::consumer_group_describe;
use klamm_wire::describe_groups::DescribedGroup;
use klamm_wire::list_groups::ListedGroup;

use super::GroupShard;
use crate::group::contract::GroupLimits;
use crate::group::kind::Group;

/// The first version that has GROUP_ID_NOT_FOUND.
const FIRST_DESCRIBE_WITH_ERROR: i16 = 6;
/// The state of a group that does not exist.
const DEAD: &str = "Dead";

/// Filter of ListGroups; empty lists mean all. Names are compared without case, and states without surrounding blanks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListFilter {
    states: BTreeSet<String>,
    types: BTreeSet<String>,
}

impl ListFilter {
    pub fn new(states: &[String], types: &[String]) -> ListFilter {
        // Kafka's filter knows the state NotReady only as `not_ready`.
        let state = |state: &String| state.trim().to_ascii_lowercase().replace("not_ready", "notready");
        ListFilter {
            states: states.iter().map(state).collect(),
            types: types.iter().map(|group_type| group_type.to_ascii_lowercase()).collect(),
        }
    }
}

impl GroupShard {
    /// A group for DescribeGroups.
    pub fn describe(&self, group_id: &str, version: i16) -> DescribedGroup {
        match self.groups.get(group_id) {
            Some(Group::Classic(group)) => group.describe(),
            found => {
                let why = if found.is_some() { "is not a classic group." } else { "not found." };
                missing(group_id, version, &format!("Group {group_id} {why}"))
            }
        }
    }

    /// A group for ConsumerGroupDescribe. Topics that do not exist are left out.
    pub fn describe_consumer(
        &self,
        group_id: &str,
        limits: &GroupLimits,
    ) -> consumer_group_describe::DescribedGroup {
        match self.groups.get(group_id) {
            Some(Group::Consumer(group)) => group.describe(limits),
            found => {
                let why = if found.is_some() { "is not a consumer group" } else { "not found" };
                consumer_group_describe::DescribedGroup {
                    group_id: group_id.to_owned(),
                    error_code: ErrorCode::GroupIdNotFound.code(),
                    error_message: Some(format!("Group {group_id} {why}.")),
                    ..Default::default()
                }
            }
        }
    }

    /// The groups of this shard.
    pub fn list(&self, filter: &ListFilter) -> Vec<ListedGroup> {
        let is_wanted = |wanted: &BTreeSet<String>, name: &str| {
            wanted.is_empty() || wanted.contains(&name.to_ascii_lowercase())
        };
        let listed = self.groups.iter().map(|(group_id, group)| listed(group_id, group));
        let mut listed: Vec<_> = listed
            .filter(|group| {
                is_wanted(&filter.states, &group.group_state) && is_wanted(&filter.types, &group.group_type)
            })
            .collect();
        listed.sort_by_cached_key(|group| klamm_java::timeline_place(&group.group_id));
        listed
    }
}

fn listed(group_id: &str, group: &Group) -> ListedGroup {
    ListedGroup {
        group_id: group_id.to_owned(),
        protocol_type: group.protocol_type_name().to_owned(),
        group_state: group.state_name().to_owned(),
        group_type: group.type_name().to_owned(),
    }
}

fn missing(group_id: &str, version: i16, message: &str) -> DescribedGroup {
    let has_error = version >= FIRST_DESCRIBE_WITH_ERROR;
    DescribedGroup {
        error_code: if has_error { ErrorCode::GroupIdNotFound.code() } else { 0 },
        error_message: has_error.then(|| message.to_owned()),
        group_id: group_id.to_owned(),
        group_state: DEAD.to_owned(),
        ..DescribedGroup::default()
    }
}
