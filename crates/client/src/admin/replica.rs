//! Moves partitions to other brokers, and elects their leaders.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::elections::{self, ElectionType};
use klamm_client_core::admin::reassignments;
use klamm_client_core::{ClientFault, ErrorCode, TopicPartition};

use super::client::Admin;
use super::outcome::{PartitionResults, at_partition, by_partition, cannot, only};
use crate::error::Result;

const ELECT: &str = "elect a leader of";

/// A partition that is moving to other brokers.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for (partition, reassignment) in admin.list_reassignments().await? {
///     println!("{partition} moves from {:?} to {:?}", reassignment.removing, reassignment.adding);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Reassignment {
    /// All present replicas, old and new.
    pub replicas: Vec<i32>,
    /// The new replicas.
    pub adding: Vec<i32>,
    /// The replicas that are deleted when the new ones are in sync.
    pub removing: Vec<i32>,
}

/// Which replica becomes the leader.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// admin.elect_all_leaders(klamm_client::admin::Election::Preferred).await?.all()?;
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Election {
    /// The first replica, if it is in sync.
    Preferred,
    /// Any replica that is running, if there is no leader. Records that it lacks are lost.
    Unclean,
}

impl Election {
    fn into_engine(self) -> ElectionType {
        match self {
            Election::Preferred => ElectionType::Preferred,
            Election::Unclean => ElectionType::Unclean,
        }
    }
}

impl Admin {
    /// Starts to move a partition to these brokers, the first of which is its preferred leader. Their number may differ from
    /// the present one. The move is complete when [`list_reassignments`](Admin::list_reassignments) no longer has it.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind); `INVALID_REPLICA_ASSIGNMENT` for an unknown or repeated broker.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// admin.reassign_partition(&klamm_client::TopicPartition::new("orders", 0), &[2, 3, 4]).await?;
    /// # Ok(()) }
    /// ```
    pub async fn reassign_partition(&self, partition: &TopicPartition, brokers: &[i32]) -> Result<()> {
        let result = self.reassign(partition, Some(brokers.to_vec())).await;
        result.map_err(|fault| at_partition("reassign", partition, fault))
    }

    /// Returns a moving partition to its earlier replicas.
    ///
    /// # Errors
    /// `NO_REASSIGNMENT_IN_PROGRESS`
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for partition in admin.list_reassignments().await?.keys() {
    ///     admin.cancel_reassignment(partition).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn cancel_reassignment(&self, partition: &TopicPartition) -> Result<()> {
        let result = self.reassign(partition, None).await;
        result.map_err(|fault| at_partition("cancel the reassignment of", partition, fault))
    }

    async fn reassign(&self, partition: &TopicPartition, to: Option<Vec<i32>>) -> Result<(), ClientFault> {
        let targets = BTreeMap::from([(partition.clone(), to)]);
        only(reassignments::alter_reassignments(self.cluster(), &targets, true).await?)
    }

    /// The partitions that are moving.
    ///
    /// # Errors
    /// The controller does not respond.
    pub async fn list_reassignments(&self) -> Result<BTreeMap<TopicPartition, Reassignment>> {
        let listed = reassignments::list_reassignments(self.cluster()).await;
        let listed = listed.map_err(|fault| cannot("list reassignments", fault))?;
        let own = |reassignments::Reassignment { replicas, adding, removing }| Reassignment {
            replicas,
            adding,
            removing,
        };
        Ok(listed.into_iter().map(|(partition, moving)| (partition, own(moving))).collect())
    }

    /// Elects the leader of a partition. Returns `false` if it needs no election.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind); `PREFERRED_LEADER_NOT_AVAILABLE`; `ELIGIBLE_LEADERS_NOT_AVAILABLE`.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::{TopicPartition, admin::Election};
    ///
    /// let has_changed = admin.elect_leader(&TopicPartition::new("orders", 0), Election::Preferred).await?;
    /// # Ok(()) }
    /// ```
    pub async fn elect_leader(&self, partition: &TopicPartition, election: Election) -> Result<bool> {
        let partitions = BTreeSet::from([partition.clone()]);
        match elections::elect_leaders(self.cluster(), election.into_engine(), Some(&partitions))
            .await
            .and_then(only)
        {
            Ok(()) => Ok(true),
            Err(fault) if fault.error_code() == Some(ErrorCode::ElectionNotNeeded) => Ok(false),
            Err(fault) => Err(at_partition(ELECT, partition, fault)),
        }
    }

    /// Elects the leaders of all partitions that need an election, and returns these partitions.
    ///
    /// # Errors
    /// The controller does not respond. Each partition has its own, as for [`elect_leader`](Admin::elect_leader).
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let elected = admin.elect_all_leaders(klamm_client::admin::Election::Preferred).await?.all()?;
    /// println!("{} new leaders", elected.len());
    /// # Ok(()) }
    /// ```
    pub async fn elect_all_leaders(&self, election: Election) -> Result<PartitionResults<()>> {
        let elected = elections::elect_leaders(self.cluster(), election.into_engine(), None).await;
        Ok(by_partition(ELECT, elected.map_err(|fault| cannot("elect leaders", fault))?))
    }
}
