//! A classic group in DescribeGroups.

use klamm_wire::describe_groups::{DescribedGroup, DescribedGroupMember};

use super::{ClassicGroup, ClassicGroupState, Member};

impl ClassicGroup {
    pub fn describe(&self) -> DescribedGroup {
        // During a rebalance, the metadata of members may change.
        let protocol = self.protocol_name().filter(|_| self.is_in(ClassicGroupState::Stable));
        let member = |member: &Member| DescribedGroupMember {
            member_id: member.member_id.clone(),
            group_instance_id: member.group_instance_id.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            member_metadata: protocol.and_then(|name| member.metadata(name)).cloned().unwrap_or_default(),
            member_assignment: member.assignment.clone(),
        };
        DescribedGroup {
            group_id: self.group_id().to_owned(),
            group_state: self.state().name().to_owned(),
            protocol_type: self.protocol_type().unwrap_or_default().to_owned(),
            protocol_data: protocol.unwrap_or_default().to_owned(),
            members: self.members().map(member).collect(),
            ..DescribedGroup::default()
        }
    }
}
