//! Groups and their members, as the calls return them.

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::group_state::{GroupState as State, GroupType as Type};
use klamm_client_core::admin::{describe_groups, groups};

use super::node::Node;

/// The state of a group.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let is_stable = admin.describe_group("billing").await?.state == klamm_client::admin::GroupState::Stable;
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum GroupState {
    /// It has no members.
    Empty,
    /// All members have their partitions.
    Stable,
    /// A classic group waits for its members to join.
    PreparingRebalance,
    /// A classic group waits for the assignment of its leader.
    CompletingRebalance,
    /// The coordinator computes an assignment.
    Assigning,
    /// The members move to their new assignment.
    Reconciling,
    /// A streams group waits for its topics.
    NotReady,
    /// It is being deleted. Before Kafka 4.0, also a group that does not exist.
    Dead,
    /// The broker does not report the state, or this client does not know it.
    Unknown,
}

/// The protocol by which a group assigns partitions.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let mut groups = admin.list_groups().await?;
/// groups.retain(|group| group.group_type == klamm_client::admin::GroupType::Classic);
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum GroupType {
    /// `group.protocol=classic`, and groups that only have offsets.
    Classic,
    /// `group.protocol=consumer` (KIP-848).
    Consumer,
    /// A share group (KIP-932).
    Share,
    /// A group of Kafka Streams (KIP-1071).
    Streams,
    /// The broker does not report the type, or this client does not know it.
    Unknown,
}

/// A group in a list.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for group in admin.list_groups().await? {
///     println!("{} is {:?}", group.id, group.state);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupListing {
    /// The `group.id`.
    pub id: String,
    /// The protocol of the group.
    pub group_type: GroupType,
    /// The kind of its members, such as `consumer` or `connect`; empty for a group that only has offsets.
    pub protocol_type: String,
    /// The state of the group.
    pub state: GroupState,
}

/// A group of consumers with its members.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let group = admin.describe_group("billing").await?;
/// println!("{} members at broker {}", group.members.len(), group.coordinator.id);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupDescription {
    /// The `group.id`.
    pub id: String,
    /// The protocol of the group.
    pub group_type: GroupType,
    /// The state of the group.
    pub state: GroupState,
    /// The name of its assignor, if it has chosen one.
    pub assignor: Option<String>,
    /// Grows with each change of members or subscriptions; `None` for a classic group.
    pub epoch: Option<i32>,
    /// The broker that coordinates it.
    pub coordinator: Node,
    /// The members, sorted by id.
    pub members: Vec<MemberDescription>,
}

/// A member of a group with its partitions.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for member in admin.describe_group("billing").await?.members {
///     println!("{} reads {:?}", member.client_id, member.assignment);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemberDescription {
    /// The member id.
    pub id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    /// Its `client.id`.
    pub client_id: String,
    /// The address from which it has connected, such as `/10.0.0.7`.
    pub host: String,
    /// Its partitions, sorted.
    pub assignment: Vec<TopicPartition>,
    /// Its partitions after the current rebalance, sorted; `None` in a classic group.
    pub target_assignment: Option<Vec<TopicPartition>>,
    /// The epoch of the group that it has reached; `None` in a classic group.
    pub epoch: Option<i32>,
}

impl GroupState {
    pub(super) fn of(state: State) -> GroupState {
        match state {
            State::Empty => GroupState::Empty,
            State::Stable => GroupState::Stable,
            State::PreparingRebalance => GroupState::PreparingRebalance,
            State::CompletingRebalance => GroupState::CompletingRebalance,
            State::Assigning => GroupState::Assigning,
            State::Reconciling => GroupState::Reconciling,
            State::NotReady => GroupState::NotReady,
            State::Dead => GroupState::Dead,
            State::Unknown => GroupState::Unknown,
        }
    }
}

impl GroupType {
    fn of(kind: Type) -> GroupType {
        match kind {
            Type::Classic => GroupType::Classic,
            Type::Consumer => GroupType::Consumer,
            Type::Share => GroupType::Share,
            Type::Streams => GroupType::Streams,
            Type::Unknown => GroupType::Unknown,
        }
    }
}

impl GroupListing {
    pub(super) fn of(group: groups::GroupListing) -> GroupListing {
        GroupListing {
            id: group.group_id,
            group_type: group.kind.map_or(GroupType::Unknown, GroupType::of),
            protocol_type: group.protocol_type,
            state: group.state.map_or(GroupState::Unknown, GroupState::of),
        }
    }
}

impl GroupDescription {
    pub(super) fn of(group: describe_groups::GroupDescription) -> GroupDescription {
        let members = group.members.into_iter().map(|member| MemberDescription {
            id: member.member_id,
            instance_id: member.group_instance_id,
            client_id: member.client_id,
            host: member.host,
            assignment: Vec::from_iter(member.assignment),
            target_assignment: member.target_assignment.map(Vec::from_iter),
            epoch: member.epoch,
        });
        let mut members: Vec<MemberDescription> = members.collect();
        members.sort_by(|a, b| a.id.cmp(&b.id));
        GroupDescription {
            id: group.group_id,
            group_type: GroupType::of(group.kind),
            state: GroupState::of(group.state),
            assignor: Some(group.assignor).filter(|name| !name.is_empty()),
            epoch: group.group_epoch,
            coordinator: Node::of(group.coordinator),
            members,
        }
    }
}
