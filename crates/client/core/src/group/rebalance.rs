//! What the application does when the partitions of its member change (Kafka: `ConsumerRebalanceListener`).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use klamm_base::TopicPartition;
use tokio::sync::Mutex;

use super::{Committed, GroupConsumer, GroupMetadata};
use crate::ClientFault;
use crate::consumer::StartAt;

/// Called when the partitions of a member change: set with [`GroupConsumer::set_rebalance_listener`].
///
/// The functions run inside [`GroupConsumer::poll`] and [`GroupConsumer::close`], after the application has processed the
/// records of earlier polls. Heartbeats go on meanwhile, for at most `max.poll.interval.ms`. If the application drops the
/// future of a poll before a function has ended, the next poll calls the function again.
///
/// ```
/// use std::collections::BTreeSet;
///
/// use klamm_client_core::TopicPartition;
/// use klamm_client_core::group::{RebalanceListener, RebalancingMember};
///
/// /// Commits what was processed before other members continue there.
/// struct CommitOnRevocation;
///
/// impl RebalanceListener for CommitOnRevocation {
///     async fn revoked(&mut self, member: &mut RebalancingMember<'_>, _: &BTreeSet<TopicPartition>) {
///         if let Err(fault) = member.commit().await {
///             eprintln!("the next owner reads some records again: {fault}");
///         }
///     }
/// }
/// ```
pub trait RebalanceListener: Send + 'static {
    /// The group takes these partitions away. They still belong to this member: others get them when the function has
    /// ended. With the classic protocol and an eager assignor, all partitions are revoked before each rebalance.
    fn revoked(
        &mut self,
        member: &mut RebalancingMember<'_>,
        partitions: &BTreeSet<TopicPartition>,
    ) -> impl Future<Output = ()> + Send {
        let _ = (member, partitions);
        async {}
    }

    /// The group has removed the member, and others may already read these partitions: commits are refused. As in Kafka,
    /// this calls [`RebalanceListener::revoked`] unless it is overridden.
    fn lost(
        &mut self,
        member: &mut RebalancingMember<'_>,
        partitions: &BTreeSet<TopicPartition>,
    ) -> impl Future<Output = ()> + Send {
        self.revoked(member, partitions)
    }

    /// The member has new partitions, and no poll has returned their records yet. Called after each rebalance, also without
    /// new partitions. An application that stores offsets itself seeks here.
    fn assigned(
        &mut self,
        member: &mut RebalancingMember<'_>,
        partitions: &BTreeSet<TopicPartition>,
    ) -> impl Future<Output = ()> + Send {
        let _ = (member, partitions);
        async {}
    }
}

/// The functions of a member that a [`RebalanceListener`] can use.
pub struct RebalancingMember<'a> {
    consumer: &'a mut GroupConsumer,
}

impl RebalancingMember<'_> {
    /// The partitions that the member reads, including revoked ones, and the offset of the next record of each, where it is
    /// known.
    pub fn positions(&self) -> BTreeMap<TopicPartition, Option<i64>> {
        self.consumer.consumer.positions()
    }

    /// As [`GroupConsumer::uncommitted`].
    pub fn uncommitted(&self) -> BTreeMap<TopicPartition, Committed> {
        self.consumer.uncommitted()
    }

    /// As [`GroupConsumer::commit`].
    ///
    /// # Errors
    /// As [`GroupConsumer::commit`].
    pub async fn commit(&mut self) -> Result<(), ClientFault> {
        self.consumer.commit().await
    }

    /// As [`GroupConsumer::commit_offsets`].
    ///
    /// # Errors
    /// As [`GroupConsumer::commit`].
    pub async fn commit_offsets(
        &mut self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> Result<(), ClientFault> {
        self.consumer.commit_offsets(offsets).await
    }

    /// As [`GroupConsumer::seek`]. In [`RebalanceListener::assigned`] it replaces the committed offset.
    pub fn seek(&mut self, partition: &TopicPartition, to: StartAt) {
        self.consumer.seek(partition, to);
    }

    /// The member, for everything except polls.
    pub fn consumer(&mut self) -> &mut GroupConsumer {
        self.consumer
    }

    /// Makes [`GroupConsumer::wait`] return without records. In [`RebalanceListener::assigned`], it also makes the next
    /// poll call that function again.
    pub fn interrupt(&mut self) {
        self.consumer.is_interrupted = true;
    }

    /// The membership, for [`Producer::send_offsets_to_transaction`](crate::Producer::send_offsets_to_transaction).
    pub fn group_metadata(&self) -> GroupMetadata {
        self.consumer.group_metadata()
    }
}

/// The function of a listener to call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    Revoked,
    Lost,
    Assigned,
}

/// Any [`RebalanceListener`]. The lock lets the listener and its consumer be borrowed at the same time.
#[derive(Clone)]
pub struct Listener(Arc<Mutex<dyn AnyListener>>);

impl Listener {
    pub fn new(listener: impl RebalanceListener) -> Listener {
        Listener(Arc::new(Mutex::new(listener)))
    }

    pub async fn call(
        self,
        event: Event,
        consumer: &mut GroupConsumer,
        partitions: &BTreeSet<TopicPartition>,
    ) {
        self.0.lock().await.call(event, RebalancingMember { consumer }, partitions).await;
    }
}

/// [`RebalanceListener`] with futures in boxes, for trait objects.
trait AnyListener: Send {
    fn call<'a>(
        &'a mut self,
        event: Event,
        member: RebalancingMember<'a>,
        partitions: &'a BTreeSet<TopicPartition>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>>;
}

impl<L: RebalanceListener> AnyListener for L {
    fn call<'a>(
        &'a mut self,
        event: Event,
        mut member: RebalancingMember<'a>,
        partitions: &'a BTreeSet<TopicPartition>,
    ) -> Pin<Box<dyn Future<Output = ()> + Send + 'a>> {
        Box::pin(async move {
            match event {
                Event::Revoked => self.revoked(&mut member, partitions).await,
                Event::Lost => self.lost(&mut member, partitions).await,
                Event::Assigned => self.assigned(&mut member, partitions).await,
            }
        })
    }
}

/// A change of the partitions that a member reads, for [`OnRebalance`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rebalance {
    /// New partitions, after each round of the group; may be none.
    Assigned(BTreeSet<TopicPartition>),
    /// The member gives up these partitions, or the group has removed it.
    Revoked(BTreeSet<TopicPartition>),
}

/// A callback that cannot use the member, and cannot tell revoked partitions from lost ones. [`RebalanceListener`] can.
#[derive(Clone)]
pub struct OnRebalance(Arc<dyn Fn(&Rebalance) + Send + Sync>);

impl OnRebalance {
    #[deprecated(
        note = "implement `RebalanceListener`, which can commit offsets before partitions are given up"
    )]
    pub fn new(callback: impl Fn(&Rebalance) + Send + Sync + 'static) -> OnRebalance {
        OnRebalance(Arc::new(callback))
    }
}

impl RebalanceListener for OnRebalance {
    async fn revoked(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        (self.0)(&Rebalance::Revoked(partitions.clone()));
    }

    async fn assigned(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        (self.0)(&Rebalance::Assigned(partitions.clone()));
    }
}

impl Default for OnRebalance {
    fn default() -> OnRebalance {
        OnRebalance(Arc::new(|_| {}))
    }
}

impl fmt::Debug for OnRebalance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OnRebalance")
    }
}
