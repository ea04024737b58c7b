//! ElectLeaders (key 43), versions 0-2.
//!
//! | version | adds |
//! |---|---|
//! | 1 | the kind of election (preferred before), an error for the whole request (KIP-460) |
//! | 2 | flexible |
//!
//! With a timeout of 0 or less, the response to a request with topics is REQUEST_TIMED_OUT.

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::elect_leaders::{PartitionResult, ReplicaElectionResult, TopicPartitions};
use klamm_wire::{ApiKey, ElectLeadersRequest, ElectLeadersResponse};

use crate::MetadataManager;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::ElectLeaders,
    versions: 0..=2,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, request).await,
        denied: |error| refuse(&request, error, context.api_version)
    },
};

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: ElectLeadersRequest,
) -> ElectLeadersResponse {
    if request.topic_partitions.as_ref().is_some_and(Vec::is_empty) {
        return ElectLeadersResponse::default();
    }
    if request.timeout_ms <= 0 {
        return refuse(&request, ApiError::bare(ErrorCode::RequestTimedOut), context.api_version);
    }
    let decided = metadata.controller.decide(context.now, |controller, _| controller.elect_leaders(&request));
    match decided.await {
        Ok(response) => response,
        Err(error) => refuse(&request, error, context.api_version),
    }
}

/// Responds with one error for all partitions (Kafka: `ElectLeadersRequest.getErrorResponse`).
fn refuse(request: &ElectLeadersRequest, error: ApiError, version: i16) -> ElectLeadersResponse {
    let partition = |&partition_id: &i32| PartitionResult {
        partition_id,
        error_code: error.error.code(),
        error_message: error.message.clone(),
    };
    let topic = |topic: &TopicPartitions| ReplicaElectionResult {
        topic: topic.topic.clone(),
        partition_result: topic.partitions.iter().map(partition).collect(),
    };
    ElectLeadersResponse {
        // Version 0 does not have this field.
        error_code: if version >= 1 { error.error.code() } else { 0 },
        replica_election_results: request.topic_partitions.iter().flatten().map(topic).collect(),
        ..ElectLeadersResponse::default()
    }
}
