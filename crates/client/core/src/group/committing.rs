//! The commits of a member.

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::GroupConsumer;
use super::commits::Committed;
use super::membership::Membership;
use super::task::Task;
use crate::ClientFault;
use crate::runtime::BoxFuture;

impl GroupConsumer {
    /// The positions after the records that [`GroupConsumer::poll`] has returned, where this consumer has not committed
    /// them.
    pub fn uncommitted(&self) -> BTreeMap<TopicPartition, Committed> {
        let mut offsets = self.positions();
        offsets.retain(|partition, position| self.committed.get(partition) != Some(&position.offset));
        offsets
    }

    /// All known positions, committed or not.
    pub fn positions(&self) -> BTreeMap<TopicPartition, Committed> {
        let positions = self.consumer.positions().into_iter().filter_map(|(partition, offset)| {
            let leader_epoch = self.consumer.leader_epoch(&partition).unwrap_or(-1);
            Some((partition, Committed { offset: offset?, leader_epoch, metadata: String::new() }))
        });
        positions.collect()
    }

    /// Asks for the offsets that the group has committed for the partitions of this member.
    ///
    /// # Errors
    /// [`ClientFault`]
    pub async fn committed_offsets(&self) -> Result<BTreeMap<TopicPartition, Committed>, ClientFault> {
        match self.owned.is_empty() {
            true => Ok(BTreeMap::new()),
            false => self.membership.committed(self.owned.clone()).await,
        }
    }

    /// A commit in the background has ended. After a failure the next one follows in `retry.backoff.ms`.
    pub(super) fn committed(&mut self, ended: Result<BTreeMap<TopicPartition, i64>, ClientFault>) {
        match ended {
            Ok(committed) => self.committed.extend(committed),
            Err(fault) => {
                tracing::warn!(%fault, "automatic commit failed");
                self.next_commit = Instant::now() + self.consumer.cluster().options().backoff().pause(0);
            }
        }
    }

    /// Commits the positions after the records that [`GroupConsumer::poll`] has returned.
    ///
    /// # Errors
    /// [`ClientFault`]: REBALANCE_IN_PROGRESS while the member joins, so that a later commit may succeed;
    /// ILLEGAL_GENERATION and UNKNOWN_MEMBER_ID when the partitions are no longer this member's.
    pub async fn commit(&mut self) -> Result<(), ClientFault> {
        self.commit_offsets(self.uncommitted()).await
    }

    /// Commits these offsets, each that of the next record to be read. Offsets of partitions that are not this member's are
    /// left out, because their new owner may have committed later ones.
    ///
    /// # Errors
    /// As [`GroupConsumer::commit`]; ILLEGAL_GENERATION also when some offsets were left out and the others are committed.
    pub fn commit_offsets(
        &mut self,
        mut offsets: BTreeMap<TopicPartition, Committed>,
    ) -> BoxFuture<'_, Result<(), ClientFault>> {
        Box::pin(async move {
            let is_lost = self.has_lost_partitions();
            let is_foreign = |partition: &TopicPartition| is_lost || !self.owned.contains(partition);
            let foreign: Vec<String> = offsets
                .extract_if(.., |partition, _| is_foreign(partition))
                .map(|(partition, _)| partition.to_string())
                .collect();
            self.commit_owned(offsets).await?;
            if foreign.is_empty() {
                return Ok(());
            }
            let message =
                format!("not committed, because other members may read them: {}", foreign.join(", "));
            Err(ClientFault::Refused { error: ErrorCode::IllegalGeneration, message: Some(message) })
        })
    }

    async fn commit_owned(
        &mut self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> Result<(), ClientFault> {
        if self.committing.is_some() {
            let ended = Task::end_of(&mut self.committing).await;
            self.committed(ended);
        }
        if !offsets.is_empty() {
            // If the caller stops waiting, either offset may be the committed one.
            self.committed.retain(|partition, _| !offsets.contains_key(partition));
            let committed = self.membership.commit(offsets).await?;
            self.committed.extend(committed);
        }
        Ok(())
    }

    /// As [`GroupConsumer::commit_offsets`], but waits for the end of a round instead of returning REBALANCE_IN_PROGRESS. A
    /// cooperative member keeps its partitions during a round; they change with the next poll.
    ///
    /// # Errors
    /// As [`GroupConsumer::commit_offsets`], and [`ClientFault`] of the round.
    pub fn commit_between_rounds(
        &mut self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> BoxFuture<'_, Result<(), ClientFault>> {
        Box::pin(async move {
            loop {
                let committed = self.commit_offsets(offsets.clone()).await;
                let error = committed.as_ref().err().and_then(ClientFault::error_code);
                if error != Some(ErrorCode::RebalanceInProgress) || !self.membership.is_joining() {
                    return committed;
                }
                let change = self.membership.changed().await;
                self.note_change(change)?;
            }
        })
    }

    /// Whether the next automatic commit only waits for its time.
    pub(super) fn commits_automatically(&self) -> bool {
        self.auto_commit_interval.is_some() && self.committing.is_none() && self.membership.is_member()
    }

    pub(super) fn commit_if_due(&mut self) {
        if !self.commits_automatically() || Instant::now() < self.next_commit {
            return;
        }
        self.next_commit = Instant::now() + self.auto_commit_interval.unwrap_or_default();
        let mut offsets = self.uncommitted();
        if let Membership::Standalone(_) = self.membership {
            offsets.append(&mut self.revoked);
        }
        if !offsets.is_empty() {
            self.committing = Some(Task::spawn(self.membership.commit(offsets)));
        }
    }

    /// The automatic commit before the member leaves.
    pub(super) async fn commit_last(&mut self) -> Result<(), ClientFault> {
        match self.auto_commit_interval {
            Some(_) if self.membership.is_joining() => self.commit_between_rounds(self.uncommitted()).await,
            Some(_) if self.membership.is_member() => {
                let mut offsets = self.revoked.clone();
                offsets.extend(self.uncommitted());
                self.commit_owned(offsets).await
            }
            _ => Ok(()),
        }
    }
}
