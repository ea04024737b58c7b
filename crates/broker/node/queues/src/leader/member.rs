//! What ShareFetch and ShareAcknowledge have in common: the member, its rights, and its acknowledgements.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::{ErrorCode, TopicIdPartition};
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::partition::{Acknowledgement, SessionEnd};
use klamm_coordinator::share::session::{DETACHED, SessionKey, ShareSessions};
use klamm_coordinator::share::shard::contract::StateRefusal;
use klamm_node_coordinators::api::share::{check_enabled, is_member_id};
use klamm_node_host::access::authorizer::{Operation, Resource};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::tasks::{Completing, join_all};
use klamm_settings::ShareGroupConfig;

use super::storage::commit;
use crate::Queues;
use crate::shares::{LeaderShare, LeaderState};

/// The sender of a request.
pub struct Member<'a> {
    pub queues: &'a Arc<Queues>,
    pub context: &'a RequestContext,
    pub key: SessionKey,
    pub config: Arc<ShareGroupConfig>,
}

/// Maximum number of ranges with one type each in a request. One byte of a request can describe a range,
/// which then needs 24 bytes of memory.
const RANGES_MAX: usize = 1_000_000;

/// The acknowledgements of a request.
#[derive(Default)]
pub struct Acknowledgements {
    /// A partition has an error if its acknowledgements are malformed.
    by_partition: BTreeMap<TopicIdPartition, Result<Vec<Acknowledgement>, ErrorCode>>,
    /// Number of ranges in all partitions.
    ranges: usize,
}

/// An acknowledgement batch of either kind of request.
pub struct Batch<'a> {
    pub first: i64,
    pub last: i64,
    /// One type for all offsets, or one for each.
    pub types: &'a [i8],
}

impl Acknowledgements {
    /// Adds the batches of a partition. The first malformed one replaces all of them by an error.
    pub fn add(
        &mut self,
        id: TopicIdPartition,
        batches: &mut dyn Iterator<Item = Batch<'_>>,
        may_renew: bool,
    ) {
        let entry = self.by_partition.entry(id).or_insert(Ok(Vec::new()));
        for Batch { first, last, types } in batches {
            let Ok(all) = entry else { return };
            self.ranges += types.chunk_by(i8::eq).count();
            if self.ranges > RANGES_MAX {
                *entry = Err(ErrorCode::InvalidRequest);
            } else if let Err(error) = Acknowledgement::add_batch(all, first, last, types, may_renew) {
                *entry = Err(error);
            }
        }
    }
}

impl<'a> Member<'a> {
    /// Checks the ids in a request, and the sender's right to the group.
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST
    pub fn from_request(
        queues: &'a Arc<Queues>,
        context: &'a RequestContext,
        group_id: Option<String>,
        member_id: Option<String>,
    ) -> Result<Member<'a>, ErrorCode> {
        check_enabled(&queues.common)?;
        let group_id = group_id.ok_or(ErrorCode::InvalidRequest)?;
        queues.common.rights(context).check(Operation::Read, Resource::Group(&group_id))?;
        let member_id = member_id.filter(|id| is_member_id(id)).ok_or(ErrorCode::InvalidRequest)?;
        let config = queues.common.share_group_config(&group_id);
        Ok(Member {
            queues,
            context,
            key: SessionKey { group_id: group_id.into(), member_id: member_id.into() },
            config,
        })
    }

    /// Checks that the partition exists and that the member may read it.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_ID, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION
    pub fn check(&self, id: TopicIdPartition) -> Result<SharePartitionKey, ErrorCode> {
        let image = self.queues.common.image.get();
        let topic = image.topics.by_id(id.topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        self.queues.common.rights(self.context).check(Operation::Read, Resource::Topic(&topic.name))?;
        topic.partition(id.partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.queues.common.audit_read(self.context, id.topic_id, &topic.name);
        Ok(self.share_key(id))
    }

    pub fn share_key(&self, id: TopicIdPartition) -> SharePartitionKey {
        SharePartitionKey {
            topic_id: id.topic_id,
            partition: id.partition,
            group_id: self.key.group_id.clone(),
        }
    }

    /// Checks the epoch of a request in an open session.
    ///
    /// # Errors
    /// SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH
    pub fn continue_session(&self, sessions: &mut ShareSessions, epoch: i32) -> Result<(), ErrorCode> {
        sessions.advance(&self.key, epoch)?;
        // The client may have replaced an idle connection.
        if self.config.has_lasting_locks() {
            sessions.attach(&self.key, self.queues.shares.connection_number(&self.context.connection));
        }
        Ok(())
    }

    /// Orphans the locks that the member has acquired in an earlier session.
    pub fn orphan_locks(&self, ids: &[TopicIdPartition]) {
        for share in ids.iter().filter_map(|id| self.queues.shares.get(&self.share_key(*id))) {
            if let Ok(partition) = share.state.lock().active() {
                partition.orphan_locks(&self.key.member_id);
            }
        }
    }

    /// Applies acknowledgements, and optionally closes the session. Returns the outcomes when they are
    /// committed.
    pub async fn acknowledge(
        &self,
        acknowledgements: Acknowledgements,
        closes_session: bool,
    ) -> BTreeMap<TopicIdPartition, StateRefusal> {
        let mut outcomes: BTreeMap<TopicIdPartition, StateRefusal> = BTreeMap::new();
        let mut ids = Vec::new();
        let mut commits = Vec::new();
        for (id, all) in acknowledgements.by_partition {
            match self.begin_commit(id, all) {
                Ok(Some(commit)) => {
                    ids.push(id);
                    commits.push(commit);
                }
                Ok(None) => {
                    outcomes.insert(id, ErrorCode::None.into());
                }
                Err(error) => {
                    outcomes.insert(id, error.into());
                }
            }
        }
        if closes_session {
            // The response waits for these releases too. They come after the commits in `ids`, and have no
            // outcome in it.
            commits.append(&mut close_session(self.queues, &self.key, None, SessionEnd::Closed));
        }
        let committed = join_all(commits).await;
        for (id, outcome) in ids.into_iter().zip(committed) {
            outcomes.insert(id, outcome.err().unwrap_or(ErrorCode::None.into()));
        }
        outcomes
    }

    /// Applies the acknowledgements of a partition, and returns their commit; `None` if there are none.
    fn begin_commit(
        &self,
        id: TopicIdPartition,
        all: Result<Vec<Acknowledgement>, ErrorCode>,
    ) -> Result<Option<Completing<Result<(), StateRefusal>>>, ErrorCode> {
        // An unknown topic is reported before malformed acknowledgements, and these before the other errors.
        let checked = self.check(id);
        if matches!(checked, Err(ErrorCode::UnknownTopicId)) {
            return Err(ErrorCode::UnknownTopicId);
        }
        let all = all?;
        let key = checked?;
        if all.is_empty() {
            return Ok(None);
        }
        let shares = &self.queues.shares;
        let now = self.queues.common.now();
        let share = shares.get(&key).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let committing = commit(self.queues, share, &mut |partition| {
            partition.set_config(&self.config);
            partition.acknowledge(&self.key.member_id, &all, now)?;
            for &Acknowledgement { first, last, kind } in &all {
                let count = last.abs_diff(first).saturating_add(1);
                shares.acknowledged[kind as usize].fetch_add(count, Ordering::Relaxed);
            }
            Ok(())
        });
        Ok(Some(committing))
    }
}

/// Ends a session whose connection is closed. It is only detached while its member has locks that outlast
/// connections.
pub fn end_connection(queues: &Arc<Queues>, key: &SessionKey, session_id: u64) {
    let has_lasting_locks = queues.common.share_group_config(&key.group_id).has_lasting_locks();
    if has_lasting_locks && has_locks(queues, key) {
        let mut sessions = queues.shares.sessions.lock();
        if sessions.id(key) == Some(session_id) {
            sessions.attach(key, DETACHED);
        }
    } else {
        drop(close_session(queues, key, Some(session_id), SessionEnd::Disconnected));
    }
}

/// Whether a member has locks at this broker.
pub fn has_locks(queues: &Queues, key: &SessionKey) -> bool {
    queues.shares.of_group(&key.group_id).iter().any(|share| has_locks_in(share, key))
}

fn has_locks_in(share: &LeaderShare, key: &SessionKey) -> bool {
    share.state.lock().active().is_ok_and(|partition| partition.has_locks_of(&key.member_id))
}

/// Closes a member's session and releases its records. Returns the commits of these releases.
///
/// With a `session_id`, it closes only that session, and not a later one of the member.
pub fn close_session(
    queues: &Arc<Queues>,
    key: &SessionKey,
    session_id: Option<u64>,
    end: SessionEnd,
) -> Vec<Completing<Result<(), StateRefusal>>> {
    let shares = &queues.shares;
    let mut sessions = shares.sessions.lock();
    if session_id.is_some() && session_id != sessions.id(key) {
        return Vec::new();
    }
    let ids = sessions.close(key);
    let was_last_session = !sessions.has_group(&key.group_id);
    drop(sessions);

    // As in Kafka, locks stay in partitions that the session has forgotten. But those of a queue may last for hours.
    let is_released = |share: &&Arc<LeaderShare>| {
        let id = TopicIdPartition { topic_id: share.key.topic_id, partition: share.key.partition };
        let is_queue = share.state.lock().active().is_ok_and(|partition| partition.has_index());
        (is_queue || ids.binary_search(&id).is_ok()) && has_locks_in(share, key)
    };
    let of_group = shares.of_group(&key.group_id);
    let mut releases = Vec::new();
    for share in of_group.iter().filter(is_released).cloned() {
        releases.push(commit(queues, share, &mut |partition| {
            partition.release_member(&key.member_id, end, queues.common.now());
            Ok(())
        }));
    }
    // An administrator may now change the state of the group, and the leaders only learn about that later.
    if was_last_session {
        for share in &of_group {
            shares.change(share, queues.common.now(), LeaderState::invalidate);
        }
    }
    releases
}

/// The leaders that a response names for partitions that this broker does not lead (KIP-951).
#[derive(Default)]
pub struct NewLeaders {
    /// Host, port and rack by broker.
    pub endpoints: BTreeMap<i32, (String, i32, Option<String>)>,
}

impl NewLeaders {
    /// Notes the leader of a partition if the error says that it has moved. Returns the leader's id and epoch
    /// for the response. Kafka sends zeros for other errors, after which franz-go looks for the partition at broker 0.
    pub fn add(&mut self, member: &Member<'_>, id: TopicIdPartition, error: ErrorCode) -> (i32, i32) {
        if !matches!(error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch) {
            return if error == ErrorCode::None { (0, 0) } else { (-1, -1) };
        }
        let image = member.queues.common.image.get();
        let leader = image.current_leader(id.topic_id, id.partition, &member.context.connection.listener);
        if let Some(endpoint) = leader.endpoint {
            self.endpoints.insert(leader.leader_id, endpoint);
        }
        (leader.leader_id, leader.leader_epoch)
    }
}
