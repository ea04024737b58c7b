//! Records in the batches of their partitions, and their memory.

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_base::rng::SeededRng;
use klamm_records::Scratch;

use super::*;
use crate::PartitionLeader;
use crate::producer::partitioner::Partitioner;
use crate::producer::results::Appended;

const BACKOFF: Backoff =
    Backoff { first: Duration::from_millis(100), max: Duration::from_millis(1000), jitter: || 1.0 };

fn accumulator(change: impl FnOnce(&mut ProducerOptions)) -> Accumulator {
    let mut options = ProducerOptions {
        linger: Duration::ZERO,
        batch_size: 200,
        idempotent: false,
        ..ProducerOptions::default()
    };
    change(&mut options);
    Accumulator::new(options, BACKOFF, Box::new(SeededRng::new(1)), None)
}

/// Topic `t`, with these leaders of its partitions.
fn topic(leaders: &[Option<i32>]) -> Topic {
    let leader = |(index, leader): (usize, &Option<i32>)| PartitionLeader {
        index: index as i32,
        leader: *leader,
        leader_epoch: 0,
    };
    let partitions = leaders.iter().enumerate().map(leader).collect();
    Topic { name: "t".to_owned(), id: Uuid::ZERO, is_internal: false, partitions }
}

fn append_to(accumulator: &Accumulator, topic: &Topic, records: &[RecordRef<'_>]) -> Vec<Delivery> {
    let mut all = Vec::new();
    let mut records = records.iter().copied().enumerate().peekable();
    let appended = accumulator.append(topic, &mut records, None, 5, |_, placed| all.push(placed.delivery));
    assert!(appended.is_ok(), "there is memory");
    all
}

/// Appends values to the only partition.
fn append(accumulator: &Accumulator, values: &[&str]) -> Vec<Delivery> {
    let records: Vec<RecordRef<'_>> = values
        .iter()
        .map(|value| RecordRef { value: Some(value.as_bytes()), ..RecordRef::default() })
        .collect();
    append_to(accumulator, &topic(&[Some(0)]), &records)
}

fn partitions(placed: &[Delivery]) -> Vec<i32> {
    placed.iter().map(Delivery::partition).collect()
}

/// Sends the batch that is due; returns its values, and the attempt.
fn send(accumulator: &Accumulator) -> Option<(String, u64)> {
    let due = accumulator.due(Instant::now(), |_| None);
    let (partition, _) = due.partitions.first()?;
    let mut batch = accumulator.take(partition, None, 0)?;
    Some((values(&mut batch), accumulator.sent(batch)))
}

fn values(batch: &mut Batch) -> String {
    let bytes: Bytes = batch.seal(&mut Scratch::default()).joined();
    let view = klamm_records::BatchView::parse(&bytes).expect("a batch");
    let (mut scratch, limits) = (Scratch::default(), klamm_records::Limits::default());
    let mut records = view.records(&mut scratch, &limits).expect("records");
    let mut all = String::new();
    while let Some(record) = records.next() {
        all += std::str::from_utf8(record.expect("a record").value.unwrap_or_default()).expect("letters");
    }
    all
}

fn respond(accumulator: &Accumulator, attempt: u64, response: Response) {
    accumulator.respond(&TopicPartition::new("t", 0), attempt, response);
}

fn appended(base_offset: i64) -> Response {
    Response::Appended(Appended { base_offset, append_time_ms: -1 })
}

#[test]
fn round_robin_ignores_keys() {
    let accumulator = accumulator(|options| options.partitioner = Partitioner::RoundRobin);
    let key = Some(&b"k"[..]);
    let asked = [(None, key), (None, key), (Some(0), None), (None, None), (None, key)];
    let records = asked.map(|(partition, key)| RecordRef { partition, key, ..RecordRef::default() });
    let leaders = [Some(1), Some(1), None, Some(1)];
    assert_eq!(partitions(&append_to(&accumulator, &topic(&leaders), &records)), [0, 1, 0, 3, 0]);
}

#[test]
fn records_without_a_key_avoid_partitions_without_a_leader() {
    let accumulator = accumulator(|options| options.batch_size = 1);
    let records = [RecordRef::default(); 30];
    let leaders = [None, Some(1), None, Some(1)];
    let mut used = partitions(&append_to(&accumulator, &topic(&leaders), &records));
    used.sort_unstable();
    used.dedup();
    assert_eq!(used, [1, 3]);
    let nowhere = append_to(&accumulator, &topic(&[None; 2]), &records[..1]);
    assert!(nowhere[0].partition() < 2, "the record waits for a leader");
}

#[test]
fn records_without_a_key_change_the_partition_when_it_loses_its_leader() {
    let accumulator = accumulator(|options| options.batch_size = 16384);
    let records = [RecordRef::default(); 2];
    let placed = partitions(&append_to(&accumulator, &topic(&[Some(1), Some(2)]), &records));
    assert_eq!(placed[0], placed[1]);
    let mut leaders = [Some(1), Some(2)];
    leaders[placed[0] as usize] = None;
    let other = partitions(&append_to(&accumulator, &topic(&leaders), &records));
    assert_eq!(other, [1 - placed[0]; 2]);
}

#[tokio::test]
async fn records_of_a_partition_are_sent_together_and_each_gets_its_result() {
    let accumulator = accumulator(|_| {});
    let placed = append(&accumulator, &["a", "b", "c"]);
    let (values, attempt) = send(&accumulator).expect("due");
    assert_eq!(values, "abc");
    respond(&accumulator, attempt, appended(40));
    for (place, offset) in placed.into_iter().zip(40..) {
        let delivered = place.await.expect("appended");
        assert_eq!((delivered.offset, delivered.timestamp_ms, delivered.partition), (offset, 5, 0));
    }
}

#[test]
fn a_batch_lingers_unless_it_is_full_or_a_later_one_exists() {
    let accumulator = accumulator(|options| options.linger = Duration::from_secs(60));
    append(&accumulator, &["a"]);
    let due = accumulator.due(Instant::now(), |_| None);
    assert!(due.partitions.is_empty());
    assert!(due.next.is_some_and(|next| next > Instant::now() + Duration::from_secs(50)));
    append(&accumulator, &["b".repeat(120).as_str()]);
    assert_eq!(send(&accumulator).expect("no room for the second").0, "a");
    assert!(send(&accumulator).is_none(), "the second lingers");
    append(&accumulator, &["c".repeat(300).as_str()]);
    assert!(send(&accumulator).is_some());
    assert!(send(&accumulator).is_some(), "full by itself");
}

#[tokio::test]
async fn a_batch_that_is_too_large_is_sent_in_halves() {
    let accumulator = accumulator(|_| {});
    let too_large =
        || Response::TooLarge(crate::ClientFault::refused(klamm_base::ErrorCode::MessageTooLarge));
    let placed = append(&accumulator, &["a", "b", "c"]);
    let (_, attempt) = send(&accumulator).expect("due");
    respond(&accumulator, attempt, too_large());
    append(&accumulator, &["d"]);
    for (expected, offset) in [("a", 7), ("bc", 20), ("d", 22)] {
        let (values, attempt) = send(&accumulator).expect("both halves, then the next batch");
        assert_eq!(values, expected);
        respond(&accumulator, attempt, appended(offset));
    }
    let mut offsets = Vec::new();
    for place in placed {
        offsets.push(place.await.expect("appended").offset);
    }
    assert_eq!(offsets, [7, 20, 21]);
    let placed = append(&accumulator, &["x"]).remove(0);
    let (_, attempt) = send(&accumulator).expect("due");
    respond(&accumulator, attempt, too_large());
    let fault = placed.await.expect_err("one record has no halves");
    assert!(fault.to_string().contains("MESSAGE_TOO_LARGE"), "{fault}");
    accumulator.flush(&Notify::new()).await;
}

#[tokio::test]
async fn batches_expire_after_the_delivery_timeout() {
    let accumulator = accumulator(|options| options.delivery_timeout = Duration::ZERO);
    let placed = append(&accumulator, &["a"]).remove(0);
    assert!(send(&accumulator).is_none());
    let fault = placed.await.expect_err("too late");
    assert!(matches!(fault, ProduceFault::Expired { .. }));
    accumulator.flush(&Notify::new()).await;
}

#[test]
fn an_idempotent_batch_waits_for_a_producer_id() {
    let accumulator = accumulator(|options| options.idempotent = true);
    append(&accumulator, &["a"]);
    let partition = TopicPartition::new("t", 0);
    assert!(accumulator.take(&partition, None, 0).is_none());
    let batch = accumulator.take(&partition, Some(ProducerId { id: 7, epoch: 0 }), 0).expect("a batch");
    assert_eq!(batch.sequence.map(|sequence| sequence.producer.id), Some(7));
}

#[tokio::test]
async fn batches_that_are_dropped_give_their_records_a_result() {
    let accumulator = accumulator(|_| {});
    let placed = append(&accumulator, &["a"]).remove(0);
    drop(accumulator);
    let fault = placed.await.expect_err("gone");
    assert!(matches!(fault, ProduceFault::Closed));
}

#[tokio::test(start_paused = true)]
async fn buffer_memory_limits_the_size_of_waiting_records() {
    let accumulator = accumulator(|options| {
        options.buffer_memory = 400;
        options.linger = Duration::from_secs(60);
    });
    append(&accumulator, &["a".repeat(100).as_str(), "b".repeat(100).as_str()]);
    let third = RecordRef { partition: Some(0), value: Some(&[0; 100]), ..RecordRef::default() };
    let mut records = [(0, third)].into_iter().peekable();
    let refused = accumulator.append(&topic(&[Some(0)]), &mut records, None, 5, |_, _| panic!("no memory"));
    let size = refused.err().map(|needs| needs.size).unwrap_or_default();
    let ready = Notify::new();
    let fault = accumulator.memory(size, Duration::from_secs(1), &ready).await.err();
    assert!(matches!(fault, Some(ProduceFault::NoMemory { .. })), "{fault:?}");
    let (_, attempt) = send(&accumulator).expect("a later batch exists");
    assert!(send(&accumulator).is_none(), "the second lingers");
    let asked = accumulator.memory(size, Duration::from_secs(5), &ready);
    let freed = async {
        tokio::task::yield_now().await;
        assert!(send(&accumulator).is_some(), "it does not linger while a caller needs its memory");
        respond(&accumulator, attempt, appended(0));
    };
    let (memory, ()) = tokio::join!(asked, freed);
    let memory = memory.expect("a batch has ended");
    let taken = accumulator.append(&topic(&[Some(0)]), &mut records, Some(memory), 5, |_, _| {});
    assert!(taken.is_ok());
}

#[test]
fn compressed_batches_fill_the_batch_size_and_give_memory_back() {
    const BATCH_SIZE: usize = 4096;
    let accumulator = accumulator(|options| {
        options.batch_size = BATCH_SIZE;
        options.compression = klamm_records::Compression::of(CompressionType::Zstd);
    });
    let lines: Vec<String> =
        (0..5000_u64).map(|n| format!(r#"{{"id":{},"state":"shipped","city":"Bergen"}}"#, n * n)).collect();
    append(&accumulator, &lines.iter().map(String::as_str).collect::<Vec<_>>());
    let plain: usize = lines.iter().map(String::len).sum();
    assert!(accumulator.used_memory() > plain, "uncompressed records count towards buffer.memory");
    let mut batches = Vec::new();
    while let Some(mut batch) = accumulator.take(&TopicPartition::new("t", 0), None, 0) {
        batch.seal(&mut Scratch::default());
        batches.push(batch);
    }
    let sizes: Vec<usize> = batches.iter().map(Batch::size).collect();
    let full = &sizes[1..sizes.len() - 1];
    assert!(full.iter().all(|size| (BATCH_SIZE * 6 / 10..BATCH_SIZE * 11 / 10).contains(size)), "{sizes:?}");
    assert_eq!(accumulator.used_memory(), sizes.iter().sum::<usize>());
}

#[test]
fn a_batch_wakes_the_sender_unless_two_wait_before_it() {
    let accumulator = accumulator(|options| options.batch_size = 1);
    let wakes = |count| {
        let (mut records, mut wakes) =
            (vec![RecordRef::default(); count].into_iter().enumerate().peekable(), Vec::new());
        let note = |_, placed: Placed| wakes.push(placed.wakes_sender);
        assert!(accumulator.append(&topic(&[Some(0)]), &mut records, None, 5, note).is_ok());
        wakes
    };
    assert_eq!(wakes(3), [true, true, false]);
    for _ in 0..2 {
        send(&accumulator).expect("a batch is due");
    }
    assert_eq!(wakes(2), [true, false]);
}
