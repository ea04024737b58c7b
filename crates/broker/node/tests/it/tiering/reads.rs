//! Fetch and ListOffsets of remote records.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_records::BatchOptions;
use klamm_sim::requests::{fetch, marker, values};
use klamm_sim::store::Mishap;
use klamm_wire::FetchRequest;

use super::{LOCAL, PLAIN, TIERING_MS, Tiered, URL, bytes_of};

fn begin_transaction(node: &mut Tiered, producer_id: i64) {
    let options = BatchOptions {
        producer_id,
        producer_epoch: 0,
        base_sequence: 0,
        transactional: true,
        ..Default::default()
    };
    assert_eq!(node.send(0, options).0, ErrorCode::None);
}

fn end_transaction(node: &mut Tiered, producer_id: i64, commits: bool) {
    let response = node.call(1, &marker(("t", 0), (producer_id, 0), commits));
    assert_eq!(response.markers[0].topics[0].partitions[0].error_code, 0);
}

/// Producer ids and first offsets, as a fetch at `offset` lists them.
fn aborted(node: &mut Tiered, offset: i64) -> Vec<(i64, i64)> {
    let data = node.fetch(offset);
    assert!(!bytes_of(&data).is_empty(), "{data:?}");
    data.aborted_transactions.iter().flatten().map(|it| (it.producer_id, it.first_offset)).collect()
}

#[test]
fn aborted_transactions_are_listed_wherever_their_markers_are() {
    for layout in [PLAIN, LOCAL] {
        let mut node =
            Tiered::new(layout, &[("local.retention.ms", "-2"), ("local.retention.bytes", "1000")]);
        [1, 2, 3].into_iter().for_each(|id| begin_transaction(&mut node, id));
        node.append(6);
        end_transaction(&mut node, 3, false);
        end_transaction(&mut node, 2, true);
        node.append(9);
        end_transaction(&mut node, 1, false);
        assert_eq!(aborted(&mut node, 0), [(1, 0), (3, 4)]);
        node.pass(5_000);
        assert!((20..38).contains(&node.starts().1), "one marker is remote, and one is local");
        assert_eq!(aborted(&mut node, 0), [(1, 0), (3, 4)]);
        node.configure(&[("local.retention.ms", "1")]);
        node.tier(0);
        assert_eq!(aborted(&mut node, 0), [(1, 0), (3, 4)]);
    }
}

#[test]
fn a_fetch_begins_with_the_batch_of_its_offset_and_keeps_to_its_size() {
    let mut node = Tiered::new(PLAIN, &[("index.interval.bytes", "100")]);
    node.tier(10);
    for offset in 0..20 {
        let mut request = fetch("t", &[(0, offset)]);
        request.topics[0].partitions[0].partition_max_bytes = 10;
        let data = &node.call(12, &request).responses[0].partitions[0];
        let offsets: Vec<i64> = values(&data.records).into_iter().map(|(offset, _)| offset).collect();
        assert_eq!(
            (offsets, data.log_start_offset, data.high_watermark),
            (vec![offset & !1, offset | 1], 0, 20)
        );
    }
}

#[test]
fn list_offsets_tells_where_the_tiers_begin_and_end() {
    let mut node = Tiered::new(PLAIN, &[]);
    let offsets = |node: &mut Tiered| [-2, -3, -4, -5, -6].map(|timestamp| node.offset(timestamp));
    node.append(1);
    node.pass(2_000);
    assert_eq!(offsets(&mut node), [0, 0, 0, -1, 0]);
    node.append(9);
    node.pass(2_000);
    assert_eq!(offsets(&mut node), [0, 2, 0, 17, 18]);
    node.pass(TIERING_MS);
    assert_eq!([-5, -6].map(|timestamp| node.offset(timestamp)), [19, -1], "no record is pending");
    node.append(1);
    assert_eq!(offsets(&mut node), [0, 20, 20, 19, 20]);
}

#[test]
fn a_search_by_timestamp_has_the_same_results_as_on_the_disk() {
    let mut node = Tiered::new(PLAIN, &[("index.interval.bytes", "100")]);
    let first_ms = node.sim.now.wall_ms;
    for _ in 0..10 {
        node.append(1);
        node.pass(100);
    }
    let search = |node: &mut Tiered| Vec::from_iter((-1..22).map(|step| node.offset(first_ms + 50 * step)));
    let local = search(&mut node);
    assert_eq!(BTreeSet::from_iter(local.clone()).len(), 11, "{local:?}");
    node.tier(0);
    assert_eq!(search(&mut node), local);
    node.append(1);
    node.delete_records(7);
    assert_eq!((node.offset(0), node.offset(first_ms + 5_000)), (7, 20));
}

#[test]
fn a_search_in_a_hanging_store_ends_at_its_timeout() {
    let (mut node, _) =
        Tiered::with_remote_records(&[URL, ("remote.list.offsets.request.timeout.ms", "700")]);
    node.sim.store.faults.always = Some(Mishap::Hang);
    for (timeout_ms, expected_ms) in [(300, 300), (0, 700)] {
        let began = node.sim.now.mono;
        assert_eq!(node.list_offset(0, timeout_ms).0, ErrorCode::RequestTimedOut);
        assert!((expected_ms..expected_ms + 10).contains(&node.sim.now.mono.ms_since(began)));
    }
}

#[test]
fn above_the_fetch_quota_only_local_records_are_served() {
    let (mut node, _) =
        Tiered::with_remote_records(&[URL, ("remote.log.manager.fetch.max.bytes.per.second", "200")]);
    node.send(1, BatchOptions::default());
    assert_eq!(bytes_of(&node.fetch(0)).len(), 837);
    let response = node.call(12, &FetchRequest { max_wait_ms: 0, ..fetch("t", &[(0, 6), (1, 0)]) });
    let sizes = response.responses[0].partitions.iter().map(|data| (data.error_code, bytes_of(data).len()));
    assert_eq!(Vec::from_iter(sizes), [(0, 0), (0, 279)]);
    node.pass(4_500);
    assert_eq!(bytes_of(&node.fetch(6)).len(), 837);
}
