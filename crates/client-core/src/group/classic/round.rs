//! One round of joining: the last commit of the old generation, JoinGroup, SyncGroup, and what the leader does between
//! them (Kafka: `ConsumerCoordinator.onJoinPrepare`, `AbstractCoordinator.initiateJoinGroup`,
//! `ConsumerCoordinator.onLeaderElected`).
//!
//! | Response | Next |
//! |---|---|
//! | MEMBER_ID_REQUIRED | JoinGroup again, with the member id it names |
//! | JoinGroup NONE | SyncGroup; the leader with the assignments of all members |
//! | SyncGroup NONE | the end: a member of the generation |
//! | REBALANCE_IN_PROGRESS | JoinGroup again, as the same member |
//! | UNKNOWN_MEMBER_ID | the end: lost, together with the member id |
//! | ILLEGAL_GENERATION | the end: lost, with the same member id |
//! | NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, no response | the same request after a pause and a new lookup of the coordinator |
//! | anything else | the end: a fault |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::consumer_protocol::CONSUMER_PROTOCOL_TYPE;
use klamm_wire::join_group::JoinGroupRequestProtocol;
use klamm_wire::sync_group::SyncGroupRequestAssignment;
use klamm_wire::{ApiKey, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest, SyncGroupResponse};

use super::status::Identity;
use crate::group::GroupOptions;
use crate::group::assignor::{Candidate, Layout, Strategy};
use crate::group::consumer_protocol::{Subscription, decode_assignment, encode_assignment};
use crate::runtime::clock::millis;
use crate::{ClientFault, Cluster, Connection, CoordinatorType, Request};

/// Time for the network, on top of the time that the coordinator waits for the other members.
const JOIN_GRACE: Duration = Duration::from_secs(5);
/// Joining has no timeout; this is 136 years.
const UNLIMITED: Duration = Duration::from_secs(u32::MAX as u64);

/// A member's side of a round.
pub struct Round {
    pub cluster: Cluster,
    pub options: Arc<GroupOptions>,
    pub strategies: Vec<Arc<dyn Strategy>>,
    /// Holds the member id, which outlives the round.
    pub identity: Arc<Identity>,
    pub topics: BTreeSet<String>,
    /// Partitions that it reads while it joins.
    pub owned: BTreeSet<TopicPartition>,
    /// Its last assignment.
    pub last: BTreeSet<TopicPartition>,
    /// Generation of its last assignment; -1 for none.
    pub generation_id: i32,
    pub creates_topics: bool,
}

/// How a round ends.
pub enum RoundEnd {
    Joined(Joined),
    /// The coordinator does not know the member any more, so that it owns no partitions.
    Lost,
}

/// Membership in a generation.
#[derive(Clone)]
pub struct Joined {
    pub generation_id: i32,
    pub partitions: BTreeSet<TopicPartition>,
    /// As the leader: number of partitions of each topic that it has assigned.
    pub shared: Option<BTreeMap<String, i32>>,
}

/// What an error code means for the round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Next {
    On,
    Again,
    Lost { keep_id: bool },
    Fault(ErrorCode),
}

fn next(error: ErrorCode) -> Next {
    match error {
        ErrorCode::None => Next::On,
        ErrorCode::MemberIdRequired | ErrorCode::RebalanceInProgress => Next::Again,
        ErrorCode::UnknownMemberId => Next::Lost { keep_id: false },
        ErrorCode::IllegalGeneration => Next::Lost { keep_id: true },
        error => Next::Fault(error),
    }
}

impl Round {
    /// # Errors
    /// [`ClientFault`] that is not retriable.
    pub async fn run(self) -> Result<RoundEnd, ClientFault> {
        loop {
            let joined =
                self.ask(&self.join_request(), |response: &JoinGroupResponse| response.error_code).await?;
            let error = ErrorCode::from_code(joined.error_code);
            if matches!(error, ErrorCode::None | ErrorCode::MemberIdRequired) {
                self.identity.set(joined.member_id.clone());
            }
            match next(error) {
                Next::On => {}
                Next::Again => continue,
                Next::Lost { keep_id } => return Ok(self.lost(keep_id)),
                Next::Fault(error) => return Err(ClientFault::refused(error)),
            }
            let (assignments, shared) = self.assignments(&joined).await?;
            let request = self.sync_request(&joined, assignments);
            let synced = self.ask(&request, |response: &SyncGroupResponse| response.error_code).await?;
            match next(ErrorCode::from_code(synced.error_code)) {
                Next::On => {}
                Next::Again => continue,
                Next::Lost { keep_id } => return Ok(self.lost(keep_id)),
                Next::Fault(error) => return Err(ClientFault::refused(error)),
            }
            let malformed = |error| ClientFault::Malformed { api: ApiKey::SyncGroup, error };
            let partitions = decode_assignment(synced.assignment).map_err(malformed)?;
            return Ok(RoundEnd::Joined(Joined { generation_id: joined.generation_id, partitions, shared }));
        }
    }

    fn lost(&self, keep_id: bool) -> RoundEnd {
        if !keep_id {
            self.identity.set(String::new());
        }
        RoundEnd::Lost
    }

    async fn ask<Q: Request>(
        &self,
        request: &Q,
        error_of: impl Fn(&Q::Response) -> i16,
    ) -> Result<Q::Response, ClientFault> {
        let (kind, group_id) = (CoordinatorType::Group, &self.options.group_id);
        let timeout = self.options.rebalance_timeout + JOIN_GRACE;
        let call = |coordinator: Connection| async move {
            coordinator.call_within(request, i16::MAX, timeout).await.map(|(response, _)| response)
        };
        let ask = || self.cluster.try_coordinator(kind, group_id, call, &error_of);
        self.cluster.retry_within(UNLIMITED, ask).await
    }

    fn join_request(&self) -> JoinGroupRequest {
        let subscription = || Subscription {
            topics: self.topics.clone(),
            user_data: None,
            owned: self.owned.clone(),
            generation_id: self.generation_id,
            rack: self.options.rack.clone(),
        };
        let protocols = self.strategies.iter().map(|assignor| JoinGroupRequestProtocol {
            name: assignor.name().to_owned(),
            metadata: assignor.metadata(subscription(), &self.last),
        });
        JoinGroupRequest {
            group_id: self.options.group_id.clone(),
            session_timeout_ms: millis(self.options.session_timeout),
            rebalance_timeout_ms: millis(self.options.rebalance_timeout),
            member_id: self.identity.get(),
            group_instance_id: self.options.group_instance_id.clone(),
            protocol_type: CONSUMER_PROTOCOL_TYPE.to_owned(),
            protocols: protocols.collect(),
            ..JoinGroupRequest::default()
        }
    }

    fn sync_request(
        &self,
        joined: &JoinGroupResponse,
        assignments: Vec<SyncGroupRequestAssignment>,
    ) -> SyncGroupRequest {
        SyncGroupRequest {
            group_id: self.options.group_id.clone(),
            generation_id: joined.generation_id,
            member_id: joined.member_id.clone(),
            group_instance_id: self.options.group_instance_id.clone(),
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.to_owned()),
            protocol_name: joined.protocol_name.clone(),
            assignments,
        }
    }

    /// As the leader: the assignments of all members, and the numbers of partitions that they are computed from.
    async fn assignments(
        &self,
        joined: &JoinGroupResponse,
    ) -> Result<(Vec<SyncGroupRequestAssignment>, Option<BTreeMap<String, i32>>), ClientFault> {
        if joined.leader != joined.member_id {
            return Ok((Vec::new(), None));
        }
        let name = joined.protocol_name.as_deref().unwrap_or_default();
        let strategy = self.strategies.iter().find(|strategy| strategy.name() == name);
        let strategy = strategy.ok_or(ClientFault::refused(ErrorCode::InconsistentGroupProtocol))?;
        let members = joined.members.iter().map(|member| {
            let (member_id, group_instance_id) = (member.member_id.clone(), member.group_instance_id.clone());
            Ok(Candidate {
                member_id,
                group_instance_id,
                subscription: Subscription::decode(member.metadata.clone())?,
            })
        });
        let members: Result<Vec<Candidate>, _> = members.collect();
        let members = members.map_err(|error| ClientFault::Malformed { api: ApiKey::JoinGroup, error })?;
        let wanted = members.iter().flat_map(|member| member.subscription.topics.clone()).collect();
        let counts = partition_counts(&self.cluster, &wanted, self.creates_topics).await?;
        if joined.skip_assignment {
            // The leader is a static member that has restarted: all members keep their partitions (KIP-814).
            return Ok((Vec::new(), Some(counts)));
        }
        let mut layout = Layout { counts, ..Layout::default() };
        if members.iter().any(|member| member.subscription.rack.is_some()) {
            let topics: Vec<String> = layout.counts.keys().cloned().collect();
            layout.racks = self.cluster.retry(|| self.cluster.replica_racks(&topics)).await?;
        }
        let shares = strategy.assign(members, &layout)?.into_iter();
        let shares = shares.map(|(member_id, partitions)| SyncGroupRequestAssignment {
            member_id,
            assignment: encode_assignment(&partitions),
        });
        Ok((shares.collect(), Some(layout.counts)))
    }
}

/// The number of partitions of each topic that exists.
///
/// # Errors
/// [`ClientFault`]
async fn partition_counts(
    cluster: &Cluster,
    topics: &BTreeSet<String>,
    create: bool,
) -> Result<BTreeMap<String, i32>, ClientFault> {
    let found = cluster.retry(|| cluster.topics(topics, create)).await?;
    let count = |(name, topic): (String, Result<_, _>)| {
        let topic: Arc<crate::Topic> = topic.ok()?;
        Some((name, i32::try_from(topic.partitions.len()).ok()?))
    };
    Ok(found.into_iter().filter_map(count).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As the table at the top of this file.
    #[test]
    fn error_codes_decide_the_next_request() {
        assert_eq!(next(ErrorCode::None), Next::On);
        assert_eq!(next(ErrorCode::MemberIdRequired), Next::Again);
        assert_eq!(next(ErrorCode::RebalanceInProgress), Next::Again);
        assert_eq!(next(ErrorCode::UnknownMemberId), Next::Lost { keep_id: false });
        assert_eq!(next(ErrorCode::IllegalGeneration), Next::Lost { keep_id: true });
        for fatal in [
            ErrorCode::FencedInstanceId,
            ErrorCode::InconsistentGroupProtocol,
            ErrorCode::InvalidSessionTimeout,
            ErrorCode::GroupAuthorizationFailed,
            ErrorCode::GroupMaxSizeReached,
            ErrorCode::InvalidGroupId,
        ] {
            assert_eq!(next(fatal), Next::Fault(fatal));
        }
    }
}
