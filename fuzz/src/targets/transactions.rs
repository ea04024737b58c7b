//! `__transaction_state`: records as any client with the right may have written them, replayed as at a start. Then every
//! transactional id gets all requests, and the clock runs.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::{ErrorCode, Mono, Now};
use klamm_coordinator::shard::{CoordinatorShard, RequestId};
use klamm_coordinator::txn::contract::{
    AddPartitions, EndTransaction, InitProducer, RefusedMarker, TransactionMarkers, TransactionResult,
    TransactionSettings, TransactionTask,
};
use klamm_coordinator::txn::metrics::TransactionMetrics;
use klamm_coordinator::txn::record::TransactionRecord;
use klamm_coordinator::txn::records::PartitionsSchema;
use klamm_coordinator::txn::shard::TransactionShard;

use crate::Target;
use crate::allocation::bounded;
use crate::input::{Input, put_piece};
use crate::seeds::golden;

pub const TARGET: Target = Target {
    name: "transactions",
    meaning: "records of __transaction_state: replayed, then every id gets all requests and the clock runs",
    run,
    seeds,
};

const NOW: Now = Now { mono: Mono(1_000_000), wall_ms: 1_700_000_000_000 };
const SETTINGS: TransactionSettings = TransactionSettings {
    transaction_version: 2,
    id_expiration_ms: 604_800_000,
    wait_max_ms: 100,
    memory_max: usize::MAX,
};
/// Transactional ids that get requests.
const IDS_MAX: usize = 20;
/// Timers that run before the clock is stopped.
const DUE_MAX: usize = 200;

/// A partition takes four bytes of a record, a transactional id a few more; both are kept twice.
fn memory_max(len: usize) -> usize {
    512 * len + (1 << 20)
}

/// Records: a choice, then the key and the value as pieces.
pub fn run(input: &[u8]) {
    bounded(memory_max(input.len()), || {
        let mut shard = TransactionShard::default();
        let mut rest = Input::new(input);
        let mut offset = 0;
        while !rest.is_empty() {
            let choice = rest.byte();
            let key = Bytes::copy_from_slice(rest.piece());
            let value = (choice & 1 == 0).then(|| Bytes::copy_from_slice(rest.piece()));
            if let Some(record) = TransactionShard::decode(Some(&key), value.as_ref()) {
                written_and_read(&record);
                shard.replay(offset, None, record, NOW.wall_ms);
                offset += 1;
            }
        }
        live(shard);
    });
}

/// A decoded value can be encoded and decoded again.
fn written_and_read(record: &TransactionRecord) {
    let (key, value) = record.encode(2);
    let again = TransactionRecord::decode(&key, value.as_ref());
    assert!(
        again.as_ref().is_ok_and(|again| again.as_ref() == Some(record)),
        "{record:?} is read as {again:?}"
    );
}

fn live(mut shard: TransactionShard) {
    let result = shard.loaded(&SETTINGS, NOW);
    // At first, half of the partitions have no leader.
    carry_out(&mut shard, result, NOW, true);
    let ids: Vec<String> = shard.iter().take(IDS_MAX).map(|(id, _)| id.to_owned()).collect();
    for id in &ids {
        for question in 0..QUESTIONS {
            let result = ask(&mut shard, id, question);
            carry_out(&mut shard, result, NOW, question % 2 == 0);
        }
    }
    let mut now = NOW;
    for _ in 0..DUE_MAX {
        let Some(due) = shard.next_due() else { break };
        now.wall_ms += due.ms_since(now.mono).max(0);
        now.mono = due.max(now.mono);
        while let Some(result) = shard.advance(&SETTINGS, now) {
            carry_out(&mut shard, result, now, false);
        }
    }
    let mut metrics = TransactionMetrics::default();
    shard.count(&mut metrics);
    assert_eq!(metrics.ids.values().sum::<u64>(), shard.iter().count() as u64);
    drop(shard.unload(Vec::new()));
}

const QUESTIONS: usize = 8;

/// A request of the producer that the coordinator knows.
fn ask(shard: &mut TransactionShard, id: &str, question: usize) -> TransactionResult {
    let Some(transaction) = shard.get(id) else { return TransactionResult::default() };
    let (transactional_id, producer) = (id.to_owned(), transaction.value.producer());
    let partitions = vec![PartitionsSchema { topic: "t".to_owned(), partition_ids: vec![1, 0] }];
    let (request, client_version) = (RequestId(0), if question < 4 { 2 } else { 0 });
    match question % 4 {
        0 => shard.verify_partitions(request, id, producer, &partitions),
        1 => {
            let add = AddPartitions { transactional_id, producer, partitions, client_version };
            shard.add_partitions(request, add, &SETTINGS, NOW)
        }
        2 => {
            let is_commit = question == 2;
            let end =
                EndTransaction { transactional_id, producer, is_commit, client_version, new_id: Some(7) };
            shard.end(request, &end, NOW)
        }
        _ => {
            let continues = (question == 3).then_some(producer);
            let init = InitProducer { transactional_id, timeout_ms: 1, continues, new_id: Some(8) };
            shard.init_producer(request, init, &SETTINGS, NOW)
        }
    }
}

/// As the node does with a log that accepts everything. Partitions without a leader refuse their markers.
fn carry_out(shard: &mut TransactionShard, result: TransactionResult, now: Now, some_refuse: bool) {
    let mut results = vec![result];
    while let Some(result) = results.pop() {
        for record in result.records {
            written_and_read(&record);
            if result.is_replayed {
                shard.replay(0, None, record, now.wall_ms);
            }
        }
        for task in result.tasks {
            let TransactionTask::WriteMarkers(markers) = task else { continue };
            let refused = if some_refuse { refused(&markers) } else { Vec::new() };
            results.push(shard.markers_written(&markers.transactional_id, markers.producer, refused, now));
        }
        results.extend(result.after.into_iter().map(|after| shard.after(after, Ok(()), &SETTINGS, now)));
    }
}

/// The first partition of each topic.
fn refused(markers: &TransactionMarkers) -> Vec<RefusedMarker> {
    let first = markers.partitions.iter().filter_map(|topic| {
        let (topic, partition) = (topic.topic.clone(), *topic.partition_ids.first()?);
        Some(RefusedMarker { topic, partition, error: ErrorCode::NotLeaderOrFollower })
    });
    first.collect()
}

/// Every golden record, alone, in all orders of two, and deleted.
pub fn seeds() -> Vec<Vec<u8>> {
    let mut golden: BTreeMap<String, Vec<Vec<u8>>> = BTreeMap::new();
    for golden_record in golden::read(golden::RECORDS) {
        let Some(framed) = golden_record.framed else { continue };
        golden.entry(golden_record.name).or_default().push(framed);
    }
    let of = |name: &str| golden.get(name).cloned().unwrap_or_default();
    let (keys, values) = (of("TransactionLogKey"), of("TransactionLogValue"));
    let mut seeds = Vec::new();
    for key in &keys {
        let record = |value: &[u8]| {
            let mut record = vec![0];
            put_piece(&mut record, key);
            put_piece(&mut record, value);
            record
        };
        for value in &values {
            seeds.push(record(value));
            seeds.extend(values.iter().take(4).map(|next| [record(value), record(next)].concat()));
        }
        let mut deleted = values.first().map(|value| record(value)).unwrap_or_default();
        deleted.push(1);
        put_piece(&mut deleted, key);
        seeds.push(deleted);
    }
    seeds
}
