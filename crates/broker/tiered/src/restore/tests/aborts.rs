//! Segments without a transaction index.

use bytes::Bytes;
use klamm_records::{BatchBuilder, BatchOptions, EndTxnMarker, Scratch, end_txn_batch};
use klamm_settings::remote::LayoutSettings;

use super::{Scene, topic};
use crate::objects::manifest::BLOCK_BYTES;
use crate::restore::Unusable;

/// A transactional batch that spans two blocks.
fn data(producer_id: i64) -> Bytes {
    let options = BatchOptions {
        producer_id,
        producer_epoch: 0,
        base_sequence: 0,
        transactional: true,
        ..BatchOptions::default()
    };
    let mut batch = BatchBuilder::new(options);
    batch.append(0, None, Some(&vec![0; BLOCK_BYTES as usize]), &[]).unwrap();
    batch.build(&mut Scratch::default())
}

#[test]
fn a_segment_needs_a_transaction_index_only_if_it_aborts_records() {
    let marker = |producer_id, commits| {
        end_txn_batch(producer_id, 0, 0, commits, EndTxnMarker { coordinator_epoch: 0 })
    };
    for (batches, needs_index) in [
        (vec![data(7), marker(7, false)], true),
        // This producer's transaction is open at the end of the first segment.
        (vec![marker(1_000, false)], true),
        (vec![marker(7, false)], false),
        (vec![data(7), marker(7, true), marker(7, false)], false),
    ] {
        let mut scene = Scene::new(LayoutSettings::LocalTieredStorage);
        scene.upload(&topic(1), (0, 10), &[(0, 0)]);
        let key = scene.upload(&topic(1), (10, 10 + batches.len() as i64), &[(0, 0)]);
        scene.change(&format!("{key}.log"), |bytes| {
            bytes.clear();
            for (offset, batch) in (10_i64..).zip(&batches) {
                bytes.extend_from_slice(&offset.to_be_bytes());
                bytes.extend_from_slice(&batch[8..]);
            }
        });
        let expected = needs_index.then(|| (format!("/{key}.log"), Unusable::Incomplete));
        assert_eq!(scene.only_topic().logs[0].unusable, Vec::from_iter(expected));
        scene.objects.insert(format!("{key}.txnindex"), Bytes::from_static(&[0; 34]));
        assert!(scene.only_topic().logs[0].unusable.is_empty());
    }
}
