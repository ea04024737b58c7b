//! One round in which a consumer joins a classic group, and the assignments that it computes as the leader
//! (Kafka: `ConsumerCoordinator.metadata`, `ConsumerCoordinator.onLeaderElected`).
//!
//! | Response | Next |
//! |---|---|
//! | success of JoinGroup, MEMBER_ID_REQUIRED, REBALANCE_IN_PROGRESS | the next request of the [`Member`] |
//! | success of SyncGroup | the end: a member of the generation |
//! | UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION | the end: lost |
//! | NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, no response | the same request after a pause and a new lookup of the coordinator |
//! | anything else | the end: a fault |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::consumer_protocol::CONSUMER_PROTOCOL_TYPE;
use klamm_wire::join_group::JoinGroupRequestProtocol;
use klamm_wire::sync_group::SyncGroupRequestAssignment;
use klamm_wire::{ApiKey, JoinGroupResponse};

use super::member::{Event, Member, MemberOptions, Protocol, Refusal};
use super::status::Identity;
use crate::group::GroupOptions;
use crate::group::assignor::{Candidate, Layout, Strategy};
use crate::group::consumer_protocol::{Subscription, decode_assignment, encode_assignment};
use crate::{ClientFault, Cluster};

/// Joining has no timeout; this is 136 years.
const UNLIMITED: Duration = Duration::from_secs(u32::MAX as u64);

/// A consumer's side of a round.
pub struct Round {
    pub cluster: Cluster,
    pub options: Arc<GroupOptions>,
    /// Holds the member id, which outlives the round.
    pub identity: Arc<Identity>,
    pub protocol: Arc<ConsumerProtocol>,
    pub creates_topics: bool,
}

/// What a consumer tells the leader of its group.
pub struct ConsumerProtocol {
    pub strategies: Vec<Arc<dyn Strategy>>,
    pub subscription: Subscription,
    /// The consumer's last assignment.
    pub last: BTreeSet<TopicPartition>,
}

impl Protocol for ConsumerProtocol {
    fn protocol_type(&self) -> &str {
        CONSUMER_PROTOCOL_TYPE
    }

    fn metadata(&self) -> Vec<JoinGroupRequestProtocol> {
        let protocols = self.strategies.iter().map(|strategy| JoinGroupRequestProtocol {
            name: strategy.name().to_owned(),
            metadata: strategy.metadata(self.subscription.clone(), &self.last),
        });
        protocols.collect()
    }
}

/// How a round ends.
pub enum RoundEnd {
    Joined(Joined, Box<Member>),
    /// The coordinator does not know the member any more, so that it owns no partitions.
    Lost,
}

/// Membership in a generation.
pub struct Joined {
    pub generation_id: i32,
    pub partitions: BTreeSet<TopicPartition>,
    /// If the consumer is the leader: number of partitions of each topic that it has assigned.
    pub shared: Option<BTreeMap<String, i32>>,
}

impl Round {
    /// # Errors
    /// [`ClientFault`] that is not retriable.
    pub async fn run(self) -> Result<RoundEnd, ClientFault> {
        let mut member = self.member();
        let mut shared = None;
        loop {
            let request = member.request();
            let timeout = member.response_timeout();
            let response =
                self.cluster.retry_within(UNLIMITED, || request.send(&self.cluster, timeout)).await?;
            let event = member.receive(response);
            self.identity.set(member.id().to_owned());
            match event {
                Ok(Event::Joined | Event::Confirmed) => shared = None,
                Ok(Event::Elected(group)) => {
                    let (assignments, counts) = self.assignments(&group).await?;
                    member.assign(assignments);
                    shared = Some(counts);
                }
                Ok(Event::Assigned(assignment)) => {
                    let malformed = |error| ClientFault::Malformed { api: ApiKey::SyncGroup, error };
                    let partitions = decode_assignment(assignment).map_err(malformed)?;
                    let joined = Joined { generation_id: member.generation_id(), partitions, shared };
                    return Ok(RoundEnd::Joined(joined, Box::new(member)));
                }
                Err(error) => match Refusal::of(error) {
                    Refusal::Rejoin => {}
                    Refusal::Lost { .. } => return Ok(RoundEnd::Lost),
                    Refusal::Fault => return Err(ClientFault::refused(error)),
                },
            }
        }
    }

    fn member(&self) -> Member {
        let GroupOptions { session_timeout, rebalance_timeout, .. } = *self.options;
        let options = MemberOptions {
            group_id: self.options.group_id.clone(),
            group_instance_id: self.options.group_instance_id.clone(),
            session_timeout,
            rebalance_timeout,
            heartbeat_timeout: session_timeout.min(self.cluster.options().connection.request_timeout),
        };
        Member::new(options, self.protocol.clone(), self.identity.get())
    }

    /// Computes the assignments of all members. Also returns the numbers of partitions that they are computed from.
    async fn assignments(
        &self,
        joined: &JoinGroupResponse,
    ) -> Result<(Vec<SyncGroupRequestAssignment>, BTreeMap<String, i32>), ClientFault> {
        let name = joined.protocol_name.as_deref().unwrap_or_default();
        let strategy = self.protocol.strategies.iter().find(|strategy| strategy.name() == name);
        let strategy = strategy.ok_or(ClientFault::refused(ErrorCode::InconsistentGroupProtocol))?;
        let members = joined.members.iter().map(|member| {
            let member_id = member.member_id.clone();
            let group_instance_id = member.group_instance_id.clone();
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
            return Ok((Vec::new(), counts));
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
        Ok((shares.collect(), layout.counts))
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
