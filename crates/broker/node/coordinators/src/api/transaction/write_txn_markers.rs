//! WriteTxnMarkers (key 27), versions 1-2: ends transactions in the partitions that this broker leads. Coordinators of
//! transactions send it, and `kafka-transactions abort`.
//!
//! | version | adds |
//! |---|---|
//! | 2 | the `transaction.version` of the producer (KIP-1228) |

use klamm_base::ErrorCode;
use klamm_coordinator::txn::contract::Producer;
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopic,
    WritableTxnMarkerTopicResult,
};
use klamm_wire::{ApiKey, WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use crate::{Coordinators, Marker};

pub static API: Api<Coordinators> = Api {
    key: ApiKey::WriteTxnMarkers,
    versions: 1..=2,
    owner: Owner::PartitionLeader,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Alter, ResourceType::Cluster),
        (Operation::ClusterAction, ResourceType::Cluster),
    ]),
    cost: Cost::Request,
    handler: handler!(coordinators, |context, request| handle(coordinators, context, request).await),
};

pub async fn handle(
    coordinators: &Coordinators,
    context: &RequestContext,
    request: WriteTxnMarkersRequest,
) -> WriteTxnMarkersResponse {
    let rights = coordinators.common.rights(context);
    let denied = match rights.quiet().allow(Operation::Alter, Resource::Cluster) {
        true => None,
        false => rights.check(Operation::ClusterAction, Resource::Cluster).err().map(ErrorCode::from),
    };
    let writer = coordinators.marker_writer(context.now);
    // All are written before the first response is awaited.
    let written: Vec<_> = request
        .markers
        .into_iter()
        .map(|marker| {
            let written = denied.is_none().then(|| writer.write_here(&read(&marker)));
            (marker, written)
        })
        .collect();
    let mut markers = Vec::with_capacity(written.len());
    for (marker, written) in written {
        let refused = match written {
            Some(written) => written.refusals(&coordinators.common.host.events).await,
            None => Vec::new(),
        };
        let error = |topic: &str, partition: i32| {
            let found = refused.iter().find(|marker| marker.topic == topic && marker.partition == partition);
            denied.or(found.map(|marker| marker.error)).unwrap_or(ErrorCode::None)
        };
        markers.push(result(&marker, error));
    }
    WriteTxnMarkersResponse { markers }
}

fn read(marker: &WritableTxnMarker) -> Marker {
    let partitions = marker.topics.iter().map(|topic| PartitionsSchema {
        topic: topic.name.clone(),
        partition_ids: topic.partition_indexes.clone(),
    });
    Marker {
        producer: Producer { id: marker.producer_id, epoch: marker.producer_epoch },
        is_commit: marker.transaction_result,
        version: marker.transaction_version.into(),
        coordinator_epoch: marker.coordinator_epoch,
        partitions: partitions.collect(),
    }
}

fn result(marker: &WritableTxnMarker, error: impl Fn(&str, i32) -> ErrorCode) -> WritableTxnMarkerResult {
    let partition = |topic: &WritableTxnMarkerTopic, index: i32| WritableTxnMarkerPartitionResult {
        partition_index: index,
        error_code: error(&topic.name, index).code(),
    };
    let topics = marker.topics.iter().map(|topic| WritableTxnMarkerTopicResult {
        name: topic.name.clone(),
        partitions: topic.partition_indexes.iter().map(|index| partition(topic, *index)).collect(),
    });
    WritableTxnMarkerResult { producer_id: marker.producer_id, topics: topics.collect() }
}
