//! AlterPartitionReassignments (key 45), versions 0-1: moves replicas to other brokers, or cancels that.
//!
//! | version | adds |
//! |---|---|
//! | 1 | whether the replication factor may change (KIP-860) |
//!
//! With a timeout of 0 or less, the response to a request with topics is REQUEST_TIMED_OUT.

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_wire::alter_partition_reassignments::{
    ReassignablePartition, ReassignablePartitionResponse, ReassignableTopicResponse,
};
use klamm_wire::{AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ApiKey};

use crate::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use crate::broker::MetadataManager;
use crate::broker::authorizer::Operation;
use crate::host::request::RequestContext;

pub const API: Api = Api {
    key: ApiKey::AlterPartitionReassignments,
    versions: 0..=1,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, request).await,
        denied: |error| refuse(&request, error)
    },
};

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: AlterPartitionReassignmentsRequest,
) -> AlterPartitionReassignmentsResponse {
    if request.topics.is_empty() {
        return AlterPartitionReassignmentsResponse::default();
    }
    if request.timeout_ms <= 0 {
        return refuse(&request, ApiError::bare(ErrorCode::RequestTimedOut));
    }
    let decided = metadata
        .controller
        .decide(context.now, |controller, _| controller.alter_partition_reassignments(&request));
    match decided.await {
        Ok(response) => response,
        Err(error) => refuse(&request, error),
    }
}

/// Responds with one error for all partitions (Kafka: `AlterPartitionReassignmentsRequest.getErrorResponse`).
fn refuse(
    request: &AlterPartitionReassignmentsRequest,
    error: ApiError,
) -> AlterPartitionReassignmentsResponse {
    let partition = |partition: &ReassignablePartition| ReassignablePartitionResponse {
        partition_index: partition.partition_index,
        error_code: error.error.code(),
        error_message: error.message.clone(),
    };
    let responses = request.topics.iter().map(|topic| ReassignableTopicResponse {
        name: topic.name.clone(),
        partitions: topic.partitions.iter().map(partition).collect(),
    });
    AlterPartitionReassignmentsResponse {
        responses: responses.collect(),
        error_code: error.error.code(),
        error_message: error.message.clone(),
        ..AlterPartitionReassignmentsResponse::default()
    }
}
