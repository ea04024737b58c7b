//! Requests of groups, for scripts.

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_sim::client::Pending;
use klamm_sim::{Client, SimNode};
use klamm_wire::describe_groups::DescribedGroup;
use klamm_wire::join_group::JoinGroupRequestProtocol;
use klamm_wire::leave_group::MemberIdentity;
use klamm_wire::list_groups::ListedGroup;
use klamm_wire::offset_commit::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use klamm_wire::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponseGroup};
use klamm_wire::sync_group::SyncGroupRequestAssignment;
use klamm_wire::{
    ApiKey, DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    FindCoordinatorRequest, FindCoordinatorResponse, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest,
    LeaveGroupResponse, ListGroupsRequest, ListGroupsResponse, OffsetCommitRequest, OffsetCommitResponse,
    OffsetFetchRequest, OffsetFetchResponse, SyncGroupRequest, SyncGroupResponse,
};

/// The only protocol that members of these scripts support; not `consumer`, whose metadata the
/// coordinator would parse.
const PROTOCOL: &str = "own";
const SESSION_MS: i32 = 10_000;

/// A member of a group after its last rebalance.
#[derive(Clone, Debug, Default)]
pub struct Member {
    pub member_id: String,
    pub generation_id: i32,
}

/// A simulated node and one client that sends the requests of all members.
pub struct Groups {
    pub sim: SimNode,
    pub client: Client,
}

impl Groups {
    /// A running node with `__consumer_offsets`, and topics `t` and `u` of three partitions each.
    pub fn ready(seed: u64, overrides: &[(&str, &str)]) -> Groups {
        Groups::ready_on(SimNode::started(seed, overrides))
    }

    /// The same on a node that runs already.
    pub fn ready_on(mut sim: SimNode) -> Groups {
        let mut client = Client::new(&sim);
        for topic in ["t", "u"] {
            klamm_sim::calls::create_topic(&mut sim, &mut client, topic, 3, &[]);
        }
        let mut groups = Groups { sim, client };
        assert_eq!(groups.find("any"), ErrorCode::CoordinatorNotAvailable.code());
        assert_eq!(groups.find("any"), 0);
        groups.sim.background();
        groups
    }

    /// A start after a stop, a kill or a power cut; the coordinators have read their logs afterwards.
    pub fn start(&mut self) {
        self.sim.start().expect("starts");
        self.client = Client::new(&self.sim);
        self.sim.background();
    }

    pub fn find(&mut self, group: &str) -> i16 {
        let request = FindCoordinatorRequest { key: group.to_owned(), ..Default::default() };
        let response: FindCoordinatorResponse =
            self.client.call(&mut self.sim, ApiKey::FindCoordinator, 3, &request);
        response.error_code
    }

    /// Sends a JoinGroup of a version that accepts new members without an id.
    pub fn send_join(&mut self, group: &str, member_id: &str) -> Pending {
        let metadata = Bytes::from_static(b"what I want");
        let request = JoinGroupRequest {
            group_id: group.to_owned(),
            session_timeout_ms: SESSION_MS,
            rebalance_timeout_ms: SESSION_MS,
            member_id: member_id.to_owned(),
            protocol_type: "test".to_owned(),
            protocols: vec![JoinGroupRequestProtocol { name: PROTOCOL.to_owned(), metadata }],
            ..JoinGroupRequest::default()
        };
        self.client.send(&mut self.sim, ApiKey::JoinGroup, 3, &request)
    }

    /// Joins an empty group as its only member, and assigns all partitions.
    pub fn enter(&mut self, group: &str) -> Member {
        let join = self.send_join(group, "");
        self.sim.advance(1);
        let joined: JoinGroupResponse = self.received(join);
        assert_eq!(joined.error_code, 0, "{joined:?}");
        let member = Member { member_id: joined.member_id, generation_id: joined.generation_id };
        assert_eq!(self.sync(group, &member), 0);
        member
    }

    pub fn sync(&mut self, group: &str, member: &Member) -> i16 {
        let pending = self.send_sync(group, member);
        self.sim.run();
        self.received::<SyncGroupResponse>(pending).error_code
    }

    pub fn send_sync(&mut self, group: &str, member: &Member) -> Pending {
        let request = SyncGroupRequest {
            group_id: group.to_owned(),
            generation_id: member.generation_id,
            member_id: member.member_id.clone(),
            assignments: vec![SyncGroupRequestAssignment {
                member_id: member.member_id.clone(),
                assignment: Bytes::from_static(b"all"),
            }],
            ..SyncGroupRequest::default()
        };
        self.client.send(&mut self.sim, ApiKey::SyncGroup, 3, &request)
    }

    pub fn leave(&mut self, group: &str, member: &Member) -> i16 {
        let member = MemberIdentity { member_id: member.member_id.clone(), ..MemberIdentity::default() };
        let request = LeaveGroupRequest {
            group_id: group.to_owned(),
            members: vec![member],
            ..LeaveGroupRequest::default()
        };
        let response: LeaveGroupResponse = self.client.call(&mut self.sim, ApiKey::LeaveGroup, 4, &request);
        response.error_code
    }

    /// Sends a commit of one offset of one partition.
    pub fn send_commit(
        &mut self,
        group: &str,
        member: &Member,
        topic: &str,
        partition: i32,
        offset: i64,
    ) -> Pending {
        let committed = OffsetCommitRequestPartition {
            partition_index: partition,
            committed_offset: offset,
            committed_metadata: Some(format!("at {offset}")),
            ..OffsetCommitRequestPartition::default()
        };
        let topic = OffsetCommitRequestTopic {
            name: topic.to_owned(),
            partitions: vec![committed],
            ..OffsetCommitRequestTopic::default()
        };
        let is_member = !member.member_id.is_empty();
        let request = OffsetCommitRequest {
            group_id: group.to_owned(),
            generation_id_or_member_epoch: if is_member { member.generation_id } else { -1 },
            member_id: member.member_id.clone(),
            topics: vec![topic],
            ..OffsetCommitRequest::default()
        };
        self.client.send(&mut self.sim, ApiKey::OffsetCommit, 8, &request)
    }

    pub fn commit(&mut self, group: &str, member: &Member, topic: &str, partition: i32, offset: i64) -> i16 {
        let pending = self.send_commit(group, member, topic, partition, offset);
        self.sim.run();
        self.commit_error(pending).expect("answered")
    }

    /// The error code of a commit; `None` while it waits.
    pub fn commit_error(&mut self, pending: Pending) -> Option<i16> {
        let response = self.client.receive::<OffsetCommitResponse>(&mut self.sim, pending)?;
        Some(response.expect("an answer").topics[0].partitions[0].error_code)
    }

    /// Everything that a group has committed.
    pub fn offsets(&mut self, group: &str) -> OffsetFetchResponseGroup {
        let asked = OffsetFetchRequestGroup {
            group_id: group.to_owned(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        };
        let request = OffsetFetchRequest { groups: vec![asked], ..OffsetFetchRequest::default() };
        let mut response: OffsetFetchResponse =
            self.client.call(&mut self.sim, ApiKey::OffsetFetch, 8, &request);
        response.groups.remove(0)
    }

    /// Error and offset of one partition for a client that requires stable offsets.
    pub fn stable_offset(&mut self, group: &str, topic: &str, partition: i32) -> (i16, i64) {
        let topics = vec![OffsetFetchRequestTopics {
            name: topic.to_owned(),
            partition_indexes: vec![partition],
            ..OffsetFetchRequestTopics::default()
        }];
        let asked = OffsetFetchRequestGroup {
            group_id: group.to_owned(),
            topics: Some(topics),
            ..OffsetFetchRequestGroup::default()
        };
        let request =
            OffsetFetchRequest { groups: vec![asked], require_stable: true, ..OffsetFetchRequest::default() };
        let response: OffsetFetchResponse = self.client.call(&mut self.sim, ApiKey::OffsetFetch, 8, &request);
        let found = &response.groups[0].topics[0].partitions[0];
        (found.error_code, found.committed_offset)
    }

    /// The committed offset of one partition; `None` when there is none.
    pub fn offset(&mut self, group: &str, topic: &str, partition: i32) -> Option<i64> {
        let offsets = self.offsets(group);
        assert_eq!(offsets.error_code, 0, "{offsets:?}");
        let topic = offsets.topics.into_iter().find(|found| found.name == topic)?;
        let found = topic.partitions.into_iter().find(|found| found.partition_index == partition)?;
        Some(found.committed_offset)
    }

    pub fn describe(&mut self, group: &str) -> DescribedGroup {
        let request = DescribeGroupsRequest { groups: vec![group.to_owned()], ..Default::default() };
        let mut response: DescribeGroupsResponse =
            self.client.call(&mut self.sim, ApiKey::DescribeGroups, 5, &request);
        response.groups.remove(0)
    }

    pub fn list(&mut self) -> (i16, Vec<ListedGroup>) {
        let request = ListGroupsRequest::default();
        let mut response: ListGroupsResponse =
            self.client.call(&mut self.sim, ApiKey::ListGroups, 5, &request);
        response.groups.sort_by(|a, b| a.group_id.cmp(&b.group_id));
        (response.error_code, response.groups)
    }

    pub fn delete(&mut self, group: &str) -> i16 {
        let request = DeleteGroupsRequest { groups_names: vec![group.to_owned()] };
        let response: DeleteGroupsResponse =
            self.client.call(&mut self.sim, ApiKey::DeleteGroups, 2, &request);
        response.results[0].error_code
    }

    /// What clients can read of all groups.
    pub fn dump(&mut self) -> Vec<(ListedGroup, DescribedGroup, OffsetFetchResponseGroup)> {
        let (error, groups) = self.list();
        assert_eq!(error, 0);
        let each = groups.into_iter().map(|listed| {
            let described = self.describe(&listed.group_id);
            let mut offsets = self.offsets(&listed.group_id);
            offsets.topics.sort_by(|a, b| a.name.cmp(&b.name));
            (listed, described, offsets)
        });
        each.collect()
    }

    /// The response to a request that must be complete.
    pub fn received<R: klamm_base::codec::Message>(&mut self, pending: Pending) -> R {
        let response = self.client.receive(&mut self.sim, pending);
        response.expect("answered by now").expect("an answer")
    }
}
