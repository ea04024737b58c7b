//! What Vote, BeginQuorumEpoch and EndQuorumEpoch have in common.

use klamm_base::{ErrorCode, Uuid};
use klamm_node_host::Common;
use klamm_node_host::request::RequestContext;

use crate::MetadataManager;
use crate::raft_client::copying::LeaderView;

/// Maximum epoch to which a request can make this node jump. The rest is left for elections and recoveries. A node
/// learns of a recovery beyond it from the responses to its own requests.
const JUMP_TARGET_MAX: i32 = i32::MAX / 2;
/// Maximum number of epochs by which a request may be ahead beyond that.
const STEP_MAX: i32 = 1_000;

/// Whether a request names this cluster, or none.
pub fn is_own_cluster(common: &Common, cluster_id: Option<&String>) -> bool {
    cluster_id.is_none_or(|id| *id == common.cluster_id)
}

/// Whether a request names this voter. Its node may have a new disk, and then also a new directory id; old versions
/// of the request have neither.
pub fn names_this_voter(metadata: &MetadataManager, voter_id: i32, directory_id: Uuid) -> bool {
    let own = metadata.raft.replica();
    (voter_id < 0 || voter_id == own.id)
        && (directory_id == Uuid::ZERO || directory_id == own.directory_id_or_zero())
}

/// # Errors
/// FENCED_LEADER_EPOCH; INVALID_REQUEST without a sender, or with an epoch that would use up the remaining ones.
pub fn check(metadata: &MetadataManager, sender: i32, epoch: i32) -> Result<(), ErrorCode> {
    let own = metadata.raft.leader().epoch;
    match sender {
        _ if epoch < own => Err(ErrorCode::FencedLeaderEpoch),
        _ if epoch > JUMP_TARGET_MAX.max(own.saturating_add(STEP_MAX)) => Err(ErrorCode::InvalidRequest),
        ..0 => Err(ErrorCode::InvalidRequest),
        _ => Ok(()),
    }
}

/// Id and address of the leader for a response, on the listener of the connection.
pub fn endpoint_of(leader: &LeaderView, context: &RequestContext, since: i16) -> Option<(i32, String, u16)> {
    let endpoint = leader.endpoints.get(&*context.connection.listener);
    let endpoint = endpoint.filter(|_| context.api_version >= since);
    endpoint.map(|endpoint| (leader.id, endpoint.host.clone(), endpoint.port))
}

/// Answers Vote, BeginQuorumEpoch or EndQuorumEpoch, whose messages have the same fields: `$take` gets the part about the
/// metadata log. A further `$field` of the response can depend on its result.
macro_rules! answer {
    (
        $messages:ident,
        $response:ident,
        $metadata:expr,
        $context:expr,
        $request:expr,
        $take:expr
        $(, $result:ident => $field:ident: $value:expr)?
    ) => {{
        use klamm_wire::$messages::{request, response};
        if !$crate::api::quorum_epoch::is_own_cluster(&$metadata.common, $request.cluster_id.as_ref()) {
            $metadata.common.refused_request(&$context.connection, ErrorCode::InconsistentClusterId);
            return refuse(ErrorCode::InconsistentClusterId);
        }
        let told = match &$request.topics[..] {
            [topic] if topic.topic_name == METADATA_TOPIC => &topic.partitions[..],
            _ => &[],
        };
        let [told @ request::PartitionData { partition_index: 0, .. }] = told else {
            return refuse(ErrorCode::InvalidRequest);
        };
        let taken = $take(told);
        let leader = $metadata.raft.leader_for_responses();
        let partition = response::PartitionData {
            partition_index: 0,
            error_code: taken.err().unwrap_or(ErrorCode::None).code(),
            leader_id: leader.id,
            leader_epoch: leader.epoch,
            $($field: { let $result = taken; $value },)?
        };
        let endpoint = $crate::api::quorum_epoch::endpoint_of(&leader, $context, 1);
        let endpoint = endpoint.map(|(node_id, host, port)| response::NodeEndpoint { node_id, host, port });
        let topic =
            response::TopicData { topic_name: METADATA_TOPIC.to_owned(), partitions: vec![partition] };
        $response {
            topics: vec![topic],
            node_endpoints: endpoint.into_iter().collect(),
            ..$response::default()
        }
    }};
}
pub(super) use answer;
