//! What ShareFetch and ShareAcknowledge have in common: the member, its rights, and its acknowledgements.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::{ErrorCode, SortedMap, TopicIdPartition};
use klamm_config::ShareGroupConfig;
use klamm_coordinator::share::SharePartitionKey;
use klamm_coordinator::share::partition::Acknowledgement;
use klamm_coordinator::share::session::SessionKey;
use klamm_coordinator::share::shard::contract::StateRefusal;

use super::storage::commit;
use crate::api::share::{check_enabled, is_member_id};
use crate::broker::ReplicaManager;
use crate::broker::authorizer::{Operation, Resource};
use crate::host::request::RequestContext;
use crate::partitions::shares::Led;
use crate::waiting::tasks::{Completing, join_all};

/// The sender of a request.
pub struct Member<'a> {
    pub replicas: &'a Arc<ReplicaManager>,
    pub context: &'a RequestContext,
    pub key: SessionKey,
    pub config: Arc<ShareGroupConfig>,
}

/// Maximum number of ranges with one type each in a request. A range needs 24 times the byte that describes it.
const RANGES_MAX: usize = 1_000_000;

/// The acknowledgements of a request.
#[derive(Default)]
pub struct Acknowledged {
    /// With an error if they are malformed.
    by_partition: SortedMap<TopicIdPartition, Result<Vec<Acknowledgement>, ErrorCode>>,
    ranges: usize,
}

impl Acknowledged {
    /// Adds batches, each with its first and last offset and its types.
    pub fn add(
        &mut self,
        id: TopicIdPartition,
        batches: &mut dyn Iterator<Item = ((i64, i64), &[i8])>,
        may_renew: bool,
    ) {
        let entry = self.by_partition.entry(id).or_insert(Ok(Vec::new()));
        for (offsets, types) in batches {
            let Ok(all) = entry else { return };
            self.ranges += types.chunk_by(i8::eq).count();
            if self.ranges > RANGES_MAX {
                *entry = Err(ErrorCode::InvalidRequest);
            } else if let Err(error) = Acknowledgement::add_batch(all, offsets, types, may_renew) {
                *entry = Err(error);
            }
        }
    }
}

impl<'a> Member<'a> {
    /// # Errors
    /// UNSUPPORTED_VERSION, GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST
    pub fn of(
        replicas: &'a Arc<ReplicaManager>,
        context: &'a RequestContext,
        group_id: Option<String>,
        member_id: Option<String>,
    ) -> Result<Member<'a>, ErrorCode> {
        check_enabled(&replicas.common)?;
        let group_id = group_id.ok_or(ErrorCode::InvalidRequest)?;
        replicas.common.rights(context).check(Operation::Read, Resource::Group(&group_id))?;
        let member_id = member_id.filter(|id| is_member_id(id)).ok_or(ErrorCode::InvalidRequest)?;
        let config = replicas.common.share_group_config(&group_id);
        Ok(Member {
            replicas,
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
        let image = self.replicas.common.image.get();
        let topic = image.topics.by_id(id.topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        self.replicas.common.rights(self.context).check(Operation::Read, Resource::Topic(&topic.name))?;
        topic.partition(id.partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        Ok(self.share_key(id))
    }

    pub fn share_key(&self, id: TopicIdPartition) -> SharePartitionKey {
        key_of(&self.key, id)
    }

    /// Applies acknowledgements, and optionally closes the session. Returns the outcomes when they are committed.
    pub async fn acknowledge(
        &self,
        acknowledged: Acknowledged,
        closes: bool,
    ) -> SortedMap<TopicIdPartition, StateRefusal> {
        let mut outcomes = SortedMap::new();
        let mut ids = Vec::new();
        let mut commits = Vec::new();
        for (id, all) in acknowledged.by_partition {
            match self.begin(id, all) {
                Ok(Some(commit)) => {
                    ids.push(id);
                    commits.push(commit);
                }
                other => _ = outcomes.insert(id, other.err().unwrap_or(ErrorCode::None).into()),
            }
        }
        if closes {
            commits.append(&mut close_session(self.replicas, &self.key, None));
        }
        let committed = ids.into_iter().zip(join_all(commits).await);
        outcomes.extend(committed.map(|(id, outcome)| (id, outcome.err().unwrap_or(ErrorCode::None.into()))));
        outcomes
    }

    fn begin(
        &self,
        id: TopicIdPartition,
        all: Result<Vec<Acknowledgement>, ErrorCode>,
    ) -> Result<Option<Completing<Result<(), StateRefusal>>>, ErrorCode> {
        let (key, all) = match (self.check(id), all) {
            (Err(error @ ErrorCode::UnknownTopicId), _) | (_, Err(error)) | (Err(error), _) => {
                return Err(error);
            }
            (Ok(_), Ok(all)) if all.is_empty() => return Ok(None),
            (Ok(key), Ok(all)) => (key, all),
        };
        let shares = &self.replicas.shares;
        let now = self.replicas.common.now();
        let share = shares.get(&key).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        Ok(Some(commit(self.replicas, share, &mut |partition| {
            partition.set_config(&self.config);
            partition.acknowledge(&self.key.member_id, &all, now)?;
            for Acknowledgement { first, last, kind } in &all {
                shares.acknowledged[*kind as usize]
                    .fetch_add(last.abs_diff(*first).saturating_add(1), Ordering::Relaxed);
            }
            Ok(())
        })))
    }
}

/// Closes a session and releases its records; if an `id` is given, only the session with that id.
/// After a group's last session, an administrator may change its state.
pub fn close_session(
    replicas: &Arc<ReplicaManager>,
    key: &SessionKey,
    id: Option<u64>,
) -> Vec<Completing<Result<(), StateRefusal>>> {
    let shares = &replicas.shares;
    let (ids, has_others) = {
        let mut sessions = shares.sessions.lock();
        if id.is_some() && id != sessions.id(key) {
            return Vec::new();
        }
        (sessions.close(key), sessions.has_group(&key.group_id))
    };
    let read = ids.into_iter().filter_map(|id| shares.get(&key_of(key, id)));
    let releases = read.map(|share| {
        commit(replicas, share, &mut |partition| {
            partition.release_member(&key.member_id);
            Ok(())
        })
    });
    let releases = releases.collect();
    if !has_others {
        for share in shares.all().into_iter().filter(|share| share.key.group_id == key.group_id) {
            shares.change(&share, replicas.common.now(), Led::doubt);
        }
    }
    releases
}

fn key_of(session: &SessionKey, id: TopicIdPartition) -> SharePartitionKey {
    SharePartitionKey { topic_id: id.topic_id, partition: id.partition, group_id: session.group_id.clone() }
}

/// The leaders that a response names for partitions that this broker does not lead (KIP-951).
#[derive(Default)]
pub struct NewLeaders {
    /// Host, port and rack by broker.
    pub endpoints: SortedMap<i32, (String, i32, Option<String>)>,
}

impl NewLeaders {
    /// The leader and its epoch if the error needs them, else zeros.
    pub fn add(&mut self, member: &Member<'_>, id: TopicIdPartition, error: ErrorCode) -> (i32, i32) {
        if !matches!(error, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch) {
            return (0, 0);
        }
        let image = member.replicas.common.image.get();
        let leader = image.current_leader(id.topic_id, id.partition, &member.context.connection.listener);
        self.endpoints.extend(leader.endpoint.map(|endpoint| (leader.leader_id, endpoint)));
        (leader.leader_id, leader.leader_epoch)
    }
}
