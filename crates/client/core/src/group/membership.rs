//! Membership in a group, with either protocol.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::TopicPartition;

use super::commits::{Committed, GroupMetadata};
use super::consumer::Reconciliation;
use super::extensions::Extensions;
use super::standalone::Standalone;
use super::watch::Topics;
use super::{GroupOptions, GroupProtocol, classic, consumer};
use crate::runtime::BoxFuture;
use crate::{ClientFault, Cluster};

/// Membership of one consumer in its group.
pub enum Membership {
    Classic(classic::Membership),
    Consumer(consumer::Membership),
    Standalone(Standalone),
}

/// The next step of a member.
pub enum Due {
    Nothing,
    /// The member joins, or joins again.
    Join,
    /// The member gives up partitions, or takes new ones, in the same membership.
    Reconcile(Reconciliation),
}

/// The subscription and the partitions with which a member joins.
pub struct Joining {
    pub topics: Topics,
    /// Partitions that the member reads while it joins.
    pub owned: BTreeSet<TopicPartition>,
    /// The member's last assignment.
    pub last: BTreeSet<TopicPartition>,
    /// Offsets that the member commits before it joins.
    pub offsets: BTreeMap<TopicPartition, Committed>,
    pub creates_topics: bool,
}

/// A change of a membership.
pub enum Change {
    Assigned(Assigned),
    /// The group has lost the member while it was joining.
    Lost,
    /// [`Membership::due`] may have changed.
    Status,
}

/// The partitions that the member reads from now on.
pub struct Assigned {
    pub partitions: BTreeSet<TopicPartition>,
    /// If the member leads a classic group: number of partitions of each topic that it has assigned.
    pub shared: Option<BTreeMap<String, i32>>,
}

type Background<T> = BoxFuture<'static, Result<T, ClientFault>>;

impl Membership {
    pub fn new(cluster: Cluster, options: GroupOptions, extensions: Extensions) -> Membership {
        match options.protocol {
            GroupProtocol::Classic => {
                Membership::Classic(classic::Membership::new(cluster, Arc::new(options), extensions))
            }
            GroupProtocol::Consumer => {
                Membership::Consumer(consumer::Membership::new(cluster, options, extensions.on_commit))
            }
        }
    }

    /// Whether the consumer is in the group, as far as it knows.
    pub fn is_member(&self) -> bool {
        match self {
            Membership::Classic(member) => member.is_member(),
            Membership::Consumer(member) => member.is_member(),
            Membership::Standalone(_) => true,
        }
    }

    /// Whether the member's partitions may belong to another member.
    pub fn is_lost(&self) -> bool {
        match self {
            Membership::Classic(member) => member.is_lost(),
            Membership::Consumer(member) => member.is_lost(),
            Membership::Standalone(_) => false,
        }
    }

    /// Whether a round of a classic group is running, during which its coordinator may refuse commits.
    pub fn is_joining(&self) -> bool {
        matches!(self, Membership::Classic(member) if member.is_joining())
    }

    /// The member id; `None` outside the group.
    pub fn member_id(&self) -> Option<String> {
        match self {
            Membership::Classic(member) => member.member_id(),
            Membership::Consumer(member) => member.is_member().then(|| member.metadata().member_id),
            Membership::Standalone(_) => None,
        }
    }

    /// The member as the sender of commits.
    pub fn metadata(&self) -> GroupMetadata {
        match self {
            Membership::Classic(member) => member.metadata(),
            Membership::Consumer(member) => member.metadata(),
            Membership::Standalone(member) => member.metadata(),
        }
    }

    /// Notes that the application has called poll.
    pub fn polled(&self) {
        match self {
            Membership::Classic(member) => member.polled(),
            Membership::Consumer(member) => member.polled(),
            Membership::Standalone(_) => {}
        }
    }

    /// Notes that the subscription matches other topics, or that they have other partitions.
    pub fn topics_changed(&self, topics: Topics) {
        match self {
            Membership::Classic(member) => member.request_rejoin(),
            Membership::Consumer(member) => member.subscribe(topics),
            Membership::Standalone(_) => {}
        }
    }

    /// # Errors
    /// A fault after which the member cannot join again, or one that the application has to know.
    pub fn due(&mut self) -> Result<Due, ClientFault> {
        match self {
            Membership::Classic(member) => Ok(if member.must_join()? { Due::Join } else { Due::Nothing }),
            Membership::Consumer(member) => member.due(),
            Membership::Standalone(_) => Ok(Due::Nothing),
        }
    }

    /// Joins in the background.
    pub fn join(&mut self, joining: Joining) {
        match self {
            Membership::Classic(member) => member.join(joining),
            Membership::Consumer(member) => member.join(joining.topics),
            Membership::Standalone(_) => {}
        }
    }

    /// Commits the positions before partitions are revoked, in the background.
    pub fn reconcile(&mut self, step: Reconciliation, offsets: BTreeMap<TopicPartition, Committed>) {
        match self {
            Membership::Classic(_) | Membership::Standalone(_) => {}
            Membership::Consumer(member) => member.reconcile(step, offsets),
        }
    }

    /// Waits for a change.
    ///
    /// # Errors
    /// [`ClientFault`] of joining: the next poll joins again, unless the fault is fatal.
    pub async fn changed(&mut self) -> Result<Change, ClientFault> {
        match self {
            Membership::Classic(member) => member.changed().await,
            Membership::Consumer(member) => Ok(member.changed().await),
            Membership::Standalone(_) => std::future::pending().await,
        }
    }

    /// The member reads the partitions of [`Change::Assigned`], and has stopped reading all others.
    pub fn took_assignment(&mut self, has_revoked: bool) {
        match self {
            // Other members get the revoked partitions once this one has joined without them.
            Membership::Classic(member) if has_revoked => member.request_rejoin(),
            Membership::Classic(_) | Membership::Standalone(_) => {}
            Membership::Consumer(member) => member.acknowledge(),
        }
    }

    /// Commits as this member; returns the committed offsets.
    ///
    /// # Errors
    /// [`ClientFault`] of the first partition that has one.
    pub fn commit(
        &self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> Background<BTreeMap<TopicPartition, i64>> {
        match self {
            Membership::Classic(member) => Box::pin(member.commit(offsets)),
            Membership::Consumer(member) => Box::pin(member.commit(offsets)),
            Membership::Standalone(member) => Box::pin(member.clone().commit(offsets)),
        }
    }

    /// The offsets that the group has committed for these partitions.
    ///
    /// # Errors
    /// [`ClientFault`]
    pub fn committed(
        &self,
        partitions: BTreeSet<TopicPartition>,
    ) -> Background<BTreeMap<TopicPartition, Committed>> {
        match self {
            Membership::Classic(member) => Box::pin(member.committed(partitions)),
            Membership::Consumer(member) => Box::pin(member.committed(partitions)),
            Membership::Standalone(member) => Box::pin(member.clone().committed(partitions)),
        }
    }

    /// Leaves the group. A static member is expected to return, and keeps its partitions until its session expires.
    ///
    /// # Errors
    /// [`ClientFault`]: the coordinator removes the member when its session expires.
    pub async fn leave(&mut self) -> Result<(), ClientFault> {
        match self {
            Membership::Classic(member) => member.leave().await,
            Membership::Consumer(member) => member.leave().await,
            Membership::Standalone(_) => Ok(()),
        }
    }
}
