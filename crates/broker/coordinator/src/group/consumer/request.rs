//! What a ConsumerGroupHeartbeat must contain (Kafka:
//! `GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid`).

use klamm_base::ErrorCode;
use klamm_settings::ConsumerGroupSettings;
use klamm_wire::ConsumerGroupHeartbeatRequest;

use super::heartbeat::Refusal;
use super::member::{LEAVE, LEAVE_STATIC};

/// The first version in which clients choose their member ids.
const FIRST_VERSION_WITH_CLIENT_IDS: i16 = 1;

/// # Errors
/// INVALID_REQUEST, UNSUPPORTED_ASSIGNOR
pub fn check(
    request: &ConsumerGroupHeartbeatRequest,
    version: i16,
    settings: &ConsumerGroupSettings,
) -> Result<(), Refusal> {
    let epoch = request.member_epoch;
    let needs_id = version >= FIRST_VERSION_WITH_CLIENT_IDS || epoch > 0 || epoch == LEAVE;
    let is_blank = |text: &str| text.trim().is_empty();
    let is_empty = |text: &Option<String>| text.as_deref().is_some_and(is_blank);
    let has_subscription =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let errors = [
        (needs_id && is_blank(&request.member_id), "MemberId can't be empty."),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (is_empty(&request.instance_id), "InstanceId can't be empty."),
        (is_empty(&request.rack_id), "RackId can't be empty."),
        (epoch < LEAVE_STATIC, "MemberEpoch is invalid."),
        (epoch == LEAVE_STATIC && request.instance_id.is_none(), "InstanceId can't be null."),
        (epoch == 0 && request.rebalance_timeout_ms == -1, "RebalanceTimeoutMs must be set to join."),
        (
            epoch == 0 && request.topic_partitions.as_ref().is_none_or(|owned| !owned.is_empty()),
            "TopicPartitions must be empty to join.",
        ),
        (
            epoch == 0 && !has_subscription,
            "SubscribedTopicNames or SubscribedTopicRegex must be set to join.",
        ),
    ];
    if let Some((_, message)) = errors.into_iter().find(|(is_wrong, _)| *is_wrong) {
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    match &request.server_assignor {
        Some(name) if !settings.has_assignor(name) => Err(Refusal::new(
            ErrorCode::UnsupportedAssignor,
            format!(
                "ServerAssignor {name} is not supported. Supported assignors: {}.",
                settings.assignor_names()
            ),
        )),
        _ => Ok(()),
    }
}
