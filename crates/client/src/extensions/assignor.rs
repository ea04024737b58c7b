//! Assignors of the application.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use klamm_client_core::group::assignor::{Assignment, Candidate, Layout, Strategy, without_transfers};
use klamm_client_core::group::consumer_protocol::Subscription;
use klamm_client_core::{ClientFault, ErrorCode, TopicPartition};

use crate::error::BoxError;

/// Decides which member of a group with the classic protocol reads which partition. It runs in the member that leads the
/// group, on this library's heartbeat thread, so all members need it. With `group.protocol=consumer` the broker decides: see `group.remote.assignor`.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use std::collections::BTreeMap;
///
/// use klamm_client::{Assignor, BoxError, Group, TopicPartition};
///
/// /// One member reads everything, and the others stand by.
/// struct Standby;
///
/// impl Assignor for Standby {
///     fn name(&self) -> &str {
///         "standby"
///     }
///
///     fn assign(&self, group: &Group) -> Result<BTreeMap<TopicPartition, String>, BoxError> {
///         let reader = |partition: &TopicPartition| {
///             let first = group.members.iter().find(|member| member.topics.contains(&*partition.topic))?;
///             Some((partition.clone(), first.id.clone()))
///         };
///         Ok(group.partitions.iter().filter_map(reader).collect())
///     }
/// }
///
/// let config = config.assignor(Standby);
/// # Ok(()) }
/// ```
pub trait Assignor: Send + Sync + 'static {
    /// The name by which the members agree on an assignor.
    fn name(&self) -> &str;

    /// Returns the id of the member for each partition. Partitions that are left out are not read. An error is returned by the
    /// leader's poll, as [`ErrorKind::Config`](crate::ErrorKind), and the next poll starts another rebalance.
    fn assign(&self, group: &Group) -> Result<BTreeMap<TopicPartition, String>, BoxError>;

    /// Whether members keep reading during a rebalance, and give up only partitions that move. The client then hands each of
    /// these over in two rounds. All assignors of a member must be cooperative for this.
    fn is_cooperative(&self) -> bool {
        false
    }

    /// Anything that this member wants the leader to know; it becomes [`GroupMember::user_data`].
    fn user_data(&self) -> Option<Bytes> {
        None
    }
}

/// The input of an [`Assignor`].
///
/// ```
/// fn fair_share(group: &klamm_client::Group) -> usize {
///     group.partitions.len().div_ceil(group.members.len())
/// }
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Group {
    /// The members of the group, sorted by id. There is at least one.
    pub members: Vec<GroupMember>,
    /// All partitions of the topics that members subscribe to, sorted.
    pub partitions: Vec<TopicPartition>,
    /// The racks of each partition's replicas. Empty unless a member has a rack.
    pub racks: BTreeMap<TopicPartition, BTreeSet<String>>,
}

/// A member as an [`Assignor`] sees it.
///
/// ```
/// fn is_static(member: &klamm_client::GroupMember) -> bool {
///     member.instance_id.is_some()
/// }
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct GroupMember {
    /// The member id, which the broker assigns; it changes when the member restarts.
    pub id: String,
    /// The setting `group.instance.id`.
    pub instance_id: Option<String>,
    /// The setting `client.rack`.
    pub rack: Option<String>,
    /// The topics that it subscribes to.
    pub topics: BTreeSet<String>,
    /// The partitions that a cooperative member reads at the moment.
    pub owned: BTreeSet<TopicPartition>,
    /// The member's [`Assignor::user_data`].
    pub user_data: Option<Bytes>,
}

/// An [`Assignor`] for the engine.
pub struct Adapter<A>(pub A);

impl<A: Assignor> Strategy for Adapter<A> {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn is_cooperative(&self) -> bool {
        self.0.is_cooperative()
    }

    fn metadata(&self, subscription: Subscription, _: &BTreeSet<TopicPartition>) -> Bytes {
        Subscription { user_data: self.0.user_data(), ..subscription }.encode()
    }

    fn assign(&self, members: Vec<Candidate>, layout: &Layout) -> Result<Assignment, ClientFault> {
        let group = Group::of(members, layout);
        let shares = self.0.assign(&group).and_then(|owners| group.shares(owners)).map_err(|cause| {
            let message = format!("the assignor {} has failed: {cause}", self.0.name());
            ClientFault::Refused { error: ErrorCode::InvalidConfig, message: Some(message) }
        })?;
        // Eager members own nothing while they join, so they get all their partitions at once.
        Ok(without_transfers(group.members.iter().map(|member| (&member.id, &member.owned)), shares))
    }
}

impl Group {
    fn of(members: Vec<Candidate>, layout: &Layout) -> Group {
        let members = members.into_iter().map(
            |Candidate { member_id: id, group_instance_id: instance_id, subscription }| {
                let Subscription { topics, user_data, owned, rack, .. } = subscription;
                GroupMember { id, instance_id, rack, topics, owned, user_data }
            },
        );
        let mut members: Vec<GroupMember> = members.collect();
        members.sort_by(|one, other| one.id.cmp(&other.id));
        let partitions = layout
            .counts
            .iter()
            .flat_map(|(topic, count)| (0..*count).map(|index| TopicPartition::new(topic.as_str(), index)));
        Group { members, partitions: partitions.collect(), racks: layout.racks.clone() }
    }

    /// The partitions of each member, if all exist and the members subscribe to them.
    fn shares(&self, owners: BTreeMap<TopicPartition, String>) -> Result<Assignment, BoxError> {
        let mut shares: Assignment =
            self.members.iter().map(|member| (member.id.clone(), Vec::new())).collect();
        for (partition, id) in owners {
            let member =
                self.members.binary_search_by(|member| member.id.cmp(&id)).map(|place| &self.members[place]);
            let member = member.map_err(|_| format!("the group has no member {id}"))?;
            if !member.topics.contains(&*partition.topic)
                || self.partitions.binary_search(&partition).is_err()
            {
                return Err(format!("{partition} is not a partition of the topics of member {id}").into());
            }
            shares.entry(id).or_default().push(partition);
        }
        Ok(shares)
    }
}
