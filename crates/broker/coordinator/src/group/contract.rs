//! Requests, settings and results of the group coordinator.

use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_config::Properties;
use klamm_settings::{
    ConsumerGroupSettings, ShareGroupConfig, ShareSettings, StreamsGroupConfig, StreamsGroupSettings,
};
use klamm_wire::ShareGroupHeartbeatResponse;
use klamm_wire::offset_fetch::OffsetFetchResponseGroup;
use klamm_wire::{
    ConsumerGroupHeartbeatResponse, DeleteGroupsResponse, HeartbeatResponse, JoinGroupResponse,
    LeaveGroupResponse, OffsetCommitResponse, OffsetDeleteResponse,
    StreamsGroupTopologyDescriptionUpdateResponse, SyncGroupResponse,
};

use super::classic::After;
use super::metadata::{GroupMetadata, NoMetadata};
use super::shard::GroupShard;
use super::share::partitions::StateWork;
use super::streams::response::StreamsHeartbeat;
use crate::shard::{CoordinatorResult, RequestId};

/// What a decision about groups asks for.
pub type GroupResult = CoordinatorResult<GroupShard>;

/// The client that sent a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The client id; empty if the client has none.
    pub client_id: String,
    /// The client's address as Java prints it: `/127.0.0.1`.
    pub client_host: String,
    /// Version of the request.
    pub version: i16,
}

/// Settings that decisions depend on, and the cluster's metadata. They may change between two decisions.
#[derive(Clone, Debug)]
pub struct GroupLimits {
    /// `group.min.session.timeout.ms`, `group.max.session.timeout.ms`
    pub session_timeout_ms_min: i32,
    pub session_timeout_ms_max: i32,
    /// `group.initial.rebalance.delay.ms`
    pub initial_rebalance_delay_ms: i32,
    /// `group.max.size`
    pub members_max: i32,
    /// Maximum number of groups of one shard.
    pub groups_max: usize,
    /// Maximum bytes of the metadata of one member, over all its protocols.
    pub member_bytes_max: usize,
    /// Maximum memory, see [`super::memory`].
    pub memory_max: usize,
    pub uncommitted_max: usize,
    /// Maximum bytes of the keys and values in one batch of the log.
    pub records_bytes_max: usize,
    /// How long the join of a new member may wait for its response (Kafka: `CLASSIC_GROUP_NEW_MEMBER_JOIN_TIMEOUT_MS`).
    pub new_member_join_timeout_ms: i32,
    /// `offset.metadata.max.bytes`
    pub offset_metadata_bytes_max: i32,
    /// `offsets.retention.minutes`
    pub offsets_retention_ms: i64,
    pub share: ShareSettings,
    pub consumer: ConsumerGroupSettings,
    pub metadata: Arc<dyn GroupMetadata>,
    pub streams: Arc<StreamsGroupSettings>,
}

impl GroupLimits {
    /// The settings in effect for a streams group.
    pub fn streams_group(&self, group_id: &str) -> StreamsGroupConfig {
        self.streams.of_group(self.metadata.group_properties(group_id))
    }
}

impl Default for GroupLimits {
    fn default() -> GroupLimits {
        GroupLimits {
            session_timeout_ms_min: 6_000,
            session_timeout_ms_max: 1_800_000,
            initial_rebalance_delay_ms: 3_000,
            members_max: i32::MAX,
            groups_max: usize::MAX,
            member_bytes_max: 1 << 20,
            memory_max: usize::MAX,
            uncommitted_max: usize::MAX,
            records_bytes_max: usize::MAX,
            new_member_join_timeout_ms: 5 * 60 * 1_000,
            offset_metadata_bytes_max: 4_096,
            offsets_retention_ms: 7 * 24 * 60 * 60 * 1_000,
            share: ShareSettings::default(),
            consumer: ConsumerGroupSettings::default(),
            metadata: Arc::new(NoMetadata),
            streams: Arc::default(),
        }
    }
}

/// Responses of a shard.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupResponse {
    Join(JoinGroupResponse),
    Sync(SyncGroupResponse),
    Heartbeat(HeartbeatResponse),
    Leave(LeaveGroupResponse),
    OffsetCommit(OffsetCommitResponse),
    OffsetFetch(OffsetFetchResponseGroup),
    OffsetDelete(OffsetDeleteResponse),
    Share(Box<ShareAnswer>),
    Delete(DeleteGroupsResponse),
    ConsumerHeartbeat(Box<ConsumerHeartbeat>),
    /// New topics of regular expressions are stored, or were refused.
    Matched,
    StreamsHeartbeat(Box<StreamsHeartbeat>),
    StreamsDescription(StreamsGroupTopologyDescriptionUpdateResponse),
}

/// Response about a share group. Only its error applies to requests other than heartbeats.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ShareAnswer {
    pub response: ShareGroupHeartbeatResponse,
    /// The caller must do this, and report the outcome with [`GroupShard::share_state_step`].
    pub work: StateWork,
}

impl ShareAnswer {
    pub fn refused(error: ErrorCode, error_message: Option<String>) -> ShareAnswer {
        let response =
            ShareGroupHeartbeatResponse { error_code: error.code(), error_message, ..Default::default() };
        ShareAnswer { response, work: StateWork::default() }
    }
}

impl GroupLimits {
    /// The settings in effect for a share group.
    pub fn share_group(&self, group_id: &str) -> ShareGroupConfig {
        self.share.of_group(self.metadata.group_properties(group_id).unwrap_or(&Properties::new()))
    }
}

/// Response to a heartbeat of a consumer group.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerHeartbeat {
    pub response: ConsumerGroupHeartbeatResponse,
    /// The caller must match these regular expressions with all topics, see [`GroupShard::matched`].
    pub to_match: Vec<String>,
}

/// What remains to be done when the records of a result are committed, or refused.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupAfter {
    /// Sends the response, or the error.
    Respond(RequestId, GroupResponse),
    /// The same for a member of a consumer group. If the record of a new member was refused, its timers are cancelled.
    Member {
        request: RequestId,
        group_id: String,
        response: GroupResponse,
    },
    /// A timeout of a member of a consumer group has expired. Its removal is tried again if it was refused.
    Expired {
        group_id: String,
        member_id: String,
    },
    Classic(After),
}

/// The error for clients when the log refuses a record (Kafka: `appendGroupMetadataErrorToResponseError`).
pub fn response_to_append_error(error: ErrorCode) -> ErrorCode {
    match error {
        ErrorCode::UnknownTopicOrPartition | ErrorCode::NotEnoughReplicas | ErrorCode::RequestTimedOut => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge | ErrorCode::InvalidFetchSize => {
            ErrorCode::UnknownServerError
        }
        other => other,
    }
}

impl GroupResponse {
    /// The same response with an error instead of its contents.
    pub fn refused(self, error: ErrorCode) -> GroupResponse {
        let error_code = error.code();
        match self {
            GroupResponse::Join(answer) => GroupResponse::Join(JoinGroupResponse {
                error_code,
                member_id: answer.member_id,
                ..Default::default()
            }),
            GroupResponse::Sync(_) => {
                GroupResponse::Sync(SyncGroupResponse { error_code, ..Default::default() })
            }
            GroupResponse::Heartbeat(_) => {
                GroupResponse::Heartbeat(HeartbeatResponse { error_code, ..Default::default() })
            }
            GroupResponse::Leave(_) => {
                GroupResponse::Leave(LeaveGroupResponse { error_code, ..Default::default() })
            }
            GroupResponse::OffsetCommit(mut answer) => {
                let partitions = answer.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
                partitions.for_each(|partition| partition.error_code = error_code);
                GroupResponse::OffsetCommit(answer)
            }
            GroupResponse::OffsetFetch(answer) => {
                // Consumers before 3.9 look for another coordinator only after this error.
                let is_elsewhere = error == ErrorCode::CoordinatorNotAvailable;
                let error_code = if is_elsewhere { ErrorCode::NotCoordinator.code() } else { error_code };
                let group_id = answer.group_id;
                GroupResponse::OffsetFetch(OffsetFetchResponseGroup {
                    group_id,
                    error_code,
                    topics: Vec::new(),
                })
            }
            GroupResponse::OffsetDelete(_) => {
                GroupResponse::OffsetDelete(OffsetDeleteResponse { error_code, ..Default::default() })
            }
            GroupResponse::Share(_) => GroupResponse::Share(Box::new(ShareAnswer::refused(error, None))),
            GroupResponse::Delete(mut answer) => {
                answer.results.iter_mut().for_each(|result| result.error_code = error_code);
                GroupResponse::Delete(answer)
            }
            GroupResponse::ConsumerHeartbeat(_) => {
                let response = ConsumerGroupHeartbeatResponse { error_code, ..Default::default() };
                let to_match = Vec::new();
                GroupResponse::ConsumerHeartbeat(Box::new(ConsumerHeartbeat { response, to_match }))
            }
            GroupResponse::Matched => GroupResponse::Matched,
            GroupResponse::StreamsHeartbeat(_) => {
                GroupResponse::StreamsHeartbeat(Box::new(StreamsHeartbeat::refused(error, None)))
            }
            GroupResponse::StreamsDescription(mut answer) => {
                answer.error_code = error_code;
                GroupResponse::StreamsDescription(answer)
            }
        }
    }
}
