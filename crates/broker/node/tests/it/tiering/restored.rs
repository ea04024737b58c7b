//! The appends of `klamm restore`.

use klamm_base::ErrorCode;
use klamm_node::{Operation, ResourceType};
use klamm_records::BatchOptions;
use klamm_sim::requests::{marker, produce, values};
use klamm_wire::ProduceRequest;

use super::{LATEST, PLAIN, Tiered};
use crate::authorization::Recorder;

fn restore(node: &mut Tiered, batches: &[u8]) -> ErrorCode {
    let mut request = produce("t", &[(0, batches.to_vec().into())]);
    request.acks = ProduceRequest::ACKS_OF_RESTORE;
    ErrorCode::from_code(node.call(9, &request).responses[0].partition_responses[0].error_code)
}

/// Two batches, and an aborted transaction at offsets 4 to 6.
fn batches() -> Vec<u8> {
    let mut old = Tiered::new(PLAIN, &[]);
    old.append(2);
    old.send(
        0,
        BatchOptions {
            producer_id: 7,
            producer_epoch: 0,
            base_sequence: 0,
            transactional: true,
            ..Default::default()
        },
    );
    old.call(1, &marker(("t", 0), (7, 0), false));
    old.read()
}

#[test]
fn batches_keep_their_offsets_and_their_aborts() {
    let (mut node, batches) = (Tiered::new(PLAIN, &[]), batches());
    assert_eq!(restore(&mut node, &batches[279..]), ErrorCode::None);
    assert_eq!(restore(&mut node, &batches[279..]), ErrorCode::OffsetOutOfRange);
    node.sim.kill();
    node.start();
    let data = node.fetch(0);
    assert_eq!((values(&data.records)[0].0, data.last_stable_offset), (2, 7));
    assert_eq!(data.aborted_transactions.unwrap()[0].first_offset, 4);
}

#[test]
fn nothing_is_appended_if_a_batch_is_wrong_or_a_right_is_missing() {
    let (mut node, batches) = (Tiered::new(PLAIN, &[]), batches());
    let mut damaged = batches.clone();
    damaged[500] ^= 1;
    for wrong in [damaged, batches[..500].to_vec(), batches.repeat(2)] {
        assert_eq!(restore(&mut node, &wrong), ErrorCode::CorruptMessage);
    }
    let authorizer = Recorder::default();
    assert!(node.sim.node().set_authorizer(Box::new(authorizer.clone())));
    authorizer.deny(&[(Operation::Alter, ResourceType::Cluster)]);
    assert_eq!(restore(&mut node, &batches), ErrorCode::ClusterAuthorizationFailed);
    authorizer.deny(&[(Operation::Write, ResourceType::Topic)]);
    assert_eq!(restore(&mut node, &batches), ErrorCode::TopicAuthorizationFailed);
    assert_eq!(node.offset(LATEST), 0);
}
