//! Requests that this client sends, with their API keys, their responses, and the first version in which the client
//! applies the throttle time of the response (KIP-219; Kafka: `AbstractResponse.shouldClientThrottle`).

use std::time::Duration;

use klamm_wire::*;

/// A request that this client sends.
pub trait Request: klamm_wire::Request {
    /// Time for which the client sends no further request on the connection. Zero in versions in which the broker
    /// delays the response instead.
    fn throttle_time(response: &Self::Response, version: i16) -> Duration;
}

/// `from VERSION`: first version in which the client applies the throttle time.
macro_rules! requests {
    ($(from $first:literal: $request:ident => $response:ident;)*) => {
        $(impl Request for $request {
            fn throttle_time(response: &$response, version: i16) -> Duration {
                let ms = if version >= $first { response.throttle_time_ms } else { 0 };
                Duration::from_millis(u64::try_from(ms).unwrap_or(0))
            }
        })*
    };
}

requests! {
    from 6: ProduceRequest => ProduceResponse;
    from 8: FetchRequest => FetchResponse;
    from 3: ListOffsetsRequest => ListOffsetsResponse;
    from 6: MetadataRequest => MetadataResponse;
    from 4: OffsetCommitRequest => OffsetCommitResponse;
    from 4: OffsetFetchRequest => OffsetFetchResponse;
    from 2: FindCoordinatorRequest => FindCoordinatorResponse;
    from 3: JoinGroupRequest => JoinGroupResponse;
    from 2: HeartbeatRequest => HeartbeatResponse;
    from 2: LeaveGroupRequest => LeaveGroupResponse;
    from 2: SyncGroupRequest => SyncGroupResponse;
    from 2: DescribeGroupsRequest => DescribeGroupsResponse;
    from 2: ListGroupsRequest => ListGroupsResponse;
    from 2: ApiVersionsRequest => ApiVersionsResponse;
    from 3: CreateTopicsRequest => CreateTopicsResponse;
    from 2: DeleteTopicsRequest => DeleteTopicsResponse;
    from 1: DeleteRecordsRequest => DeleteRecordsResponse;
    from 1: InitProducerIdRequest => InitProducerIdResponse;
    from 0: OffsetForLeaderEpochRequest => OffsetForLeaderEpochResponse;
    from 1: AddPartitionsToTxnRequest => AddPartitionsToTxnResponse;
    from 1: AddOffsetsToTxnRequest => AddOffsetsToTxnResponse;
    from 1: EndTxnRequest => EndTxnResponse;
    from 1: TxnOffsetCommitRequest => TxnOffsetCommitResponse;
    from 2: DescribeConfigsRequest => DescribeConfigsResponse;
    from 1: DescribeLogDirsRequest => DescribeLogDirsResponse;
    from 1: CreatePartitionsRequest => CreatePartitionsResponse;
    from 1: DeleteGroupsRequest => DeleteGroupsResponse;
    from 0: IncrementalAlterConfigsRequest => IncrementalAlterConfigsResponse;
    from 0: OffsetDeleteRequest => OffsetDeleteResponse;
    from 0: UpdateFeaturesRequest => UpdateFeaturesResponse;
    from 0: DescribeClusterRequest => DescribeClusterResponse;
    from 0: DescribeProducersRequest => DescribeProducersResponse;
    from 0: DescribeTransactionsRequest => DescribeTransactionsResponse;
    from 0: ListTransactionsRequest => ListTransactionsResponse;
    from 0: UnregisterBrokerRequest => UnregisterBrokerResponse;
    from 0: UnregisterControllerRequest => UnregisterControllerResponse;
    from 0: ConsumerGroupDescribeRequest => ConsumerGroupDescribeResponse;
    from 0: ConsumerGroupHeartbeatRequest => ConsumerGroupHeartbeatResponse;
    from 0: ShareGroupHeartbeatRequest => ShareGroupHeartbeatResponse;
    from 0: ShareGroupDescribeRequest => ShareGroupDescribeResponse;
    from 0: ShareFetchRequest => ShareFetchResponse;
    from 0: ShareAcknowledgeRequest => ShareAcknowledgeResponse;
    from 0: DescribeShareGroupOffsetsRequest => DescribeShareGroupOffsetsResponse;
    from 0: AlterShareGroupOffsetsRequest => AlterShareGroupOffsetsResponse;
    from 0: DeleteShareGroupOffsetsRequest => DeleteShareGroupOffsetsResponse;
    from 0: StreamsGroupDescribeRequest => StreamsGroupDescribeResponse;
    from 0: StreamsGroupHeartbeatRequest => StreamsGroupHeartbeatResponse;
    from 0: StreamsGroupTopologyDescriptionUpdateRequest => StreamsGroupTopologyDescriptionUpdateResponse;
    from 0: ListConfigResourcesRequest => ListConfigResourcesResponse;
    from 0: DescribeTopicPartitionsRequest => DescribeTopicPartitionsResponse;
    from 0: ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse;
    from 0: DescribeClientQuotasRequest => DescribeClientQuotasResponse;
    from 0: AlterClientQuotasRequest => AlterClientQuotasResponse;
    from 0: AlterUserScramCredentialsRequest => AlterUserScramCredentialsResponse;
    from 0: DescribeUserScramCredentialsRequest => DescribeUserScramCredentialsResponse;
    from 0: ElectLeadersRequest => ElectLeadersResponse;
    from 0: AddRaftVoterRequest => AddRaftVoterResponse;
    from 0: RemoveRaftVoterRequest => RemoveRaftVoterResponse;
    from 0: AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse;
    from 1: AlterReplicaLogDirsRequest => AlterReplicaLogDirsResponse;
    from 0: GetTelemetrySubscriptionsRequest => GetTelemetrySubscriptionsResponse;
    from 0: PushTelemetryRequest => PushTelemetryResponse;
    from 1: DescribeAclsRequest => DescribeAclsResponse;
    from 1: CreateAclsRequest => CreateAclsResponse;
    from 1: DeleteAclsRequest => DeleteAclsResponse;
    from 1: CreateDelegationTokenRequest => CreateDelegationTokenResponse;
    from 1: RenewDelegationTokenRequest => RenewDelegationTokenResponse;
    from 1: ExpireDelegationTokenRequest => ExpireDelegationTokenResponse;
    from 1: DescribeDelegationTokenRequest => DescribeDelegationTokenResponse;
}

/// Responses without a throttle time.
macro_rules! never_throttled {
    ($($request:ident => $response:ident;)*) => {
        $(impl Request for $request {
            fn throttle_time(_: &$response, _: i16) -> Duration {
                Duration::ZERO
            }
        })*
    };
}

never_throttled! {
    DescribeQuorumRequest => DescribeQuorumResponse;
    WriteTxnMarkersRequest => WriteTxnMarkersResponse;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttle_times_of_old_versions_are_ignored() {
        let response = FetchResponse { throttle_time_ms: 5, ..FetchResponse::default() };
        assert_eq!(FetchRequest::throttle_time(&response, 7), Duration::ZERO);
        assert_eq!(FetchRequest::throttle_time(&response, 8), Duration::from_millis(5));
        let negative = FetchResponse { throttle_time_ms: -1, ..FetchResponse::default() };
        assert_eq!(FetchRequest::throttle_time(&negative, 8), Duration::ZERO);
    }
}
