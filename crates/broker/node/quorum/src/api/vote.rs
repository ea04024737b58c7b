//! Vote (key 52), versions 0-2: a voter asks for this node's vote for the leadership of the quorum (KIP-595).
//!
//! | version | adds |
//! |---|---|
//! | 1 | directory ids, and the leader's address (KIP-853) |
//! | 2 | the question whether this node would vote, before an election (KIP-996) |

use klamm_base::ErrorCode;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_raft::{Event, OffsetAndEpoch, ReplicaKey};
use klamm_wire::vote::request;
use klamm_wire::{ApiKey, VoteRequest, VoteResponse};

use super::quorum_epoch;
use crate::MetadataManager;
use crate::raft_client::metadata_log::METADATA_TOPIC;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::Vote,
    versions: 0..=2,
    owner: Owner::Node,
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::ClusterAction),
    cost: Cost::ClusterForNode,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, &request),
        denied: |error| refuse(error.error)
    },
};

fn handle(metadata: &MetadataManager, context: &RequestContext, request: &VoteRequest) -> VoteResponse {
    quorum_epoch::answer!(
        vote,
        VoteResponse,
        metadata,
        context,
        request,
        |asked| vote(metadata, context, request.voter_id, &request.klamm_registered, asked),
        voted => vote_granted: voted == Ok(true)
    )
}

fn vote(
    metadata: &MetadataManager,
    context: &RequestContext,
    voter_id: i32,
    registered: &[i32],
    asked: &request::PartitionData,
) -> Result<bool, ErrorCode> {
    let epoch = asked.replica_epoch;
    let is_log_possible =
        if asked.pre_vote { asked.last_offset_epoch <= epoch } else { asked.last_offset_epoch < epoch };
    if asked.last_offset < 0 || asked.last_offset_epoch < 0 || !is_log_possible {
        return Err(ErrorCode::InvalidRequest);
    }
    quorum_epoch::check(metadata, asked.replica_id, epoch)?;
    if !quorum_epoch::names_this_voter(metadata, voter_id, asked.voter_directory_id) {
        metadata.raft.told(Event::LeaderSeen { epoch, leader_id: None }, context.now)?;
        return Err(ErrorCode::InvalidVoterKey);
    }
    let request = klamm_raft::VoteRequest {
        candidate: ReplicaKey::new(asked.replica_id, asked.replica_directory_id),
        epoch,
        end: OffsetAndEpoch { offset: asked.last_offset, epoch: asked.last_offset_epoch },
        is_pre_vote: asked.pre_vote,
    };
    metadata.raft.vote(&request, registered, context.now)
}

fn refuse(error: ErrorCode) -> VoteResponse {
    VoteResponse { error_code: error.code(), ..VoteResponse::default() }
}
