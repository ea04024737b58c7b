//! An idempotent producer against a partition that checks sequence numbers as Kafka's broker does, while requests and
//! responses get lost: no record is stored twice or out of order, and no acknowledged record is missing.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_base::codec::Records;
use klamm_client_core::producer::{NewRecord, Producer, ProducerOptions};
use klamm_client_core::{Cluster, Rng, SeededRng};
use klamm_records::{BatchView, Limits, Scratch};
use klamm_testing::random::seeds;
use klamm_wire::{ApiKey, InitProducerIdResponse, ProduceRequest};

use crate::broker::{Asked, Broker, Reply};
use crate::producing::answer;

/// Kafka: `ProducerStateEntry.NUM_BATCHES_TO_RETAIN`
const KNOWN_BATCHES: usize = 5;
const RECORDS: usize = 60;

/// Values in their order, and the state of the only producer (Kafka: `ProducerAppendInfo`).
#[derive(Default)]
struct Log {
    values: Vec<usize>,
    epoch: i16,
    /// First and last sequence number, and offset, of the last batches.
    batches: VecDeque<(i32, i32, i64)>,
}

impl Log {
    fn append(&mut self, asked: &Asked) -> Result<i64, ErrorCode> {
        let request: ProduceRequest = asked.read();
        let Records::Bytes(records) = &request.topic_data[0].partition_data[0].records else {
            panic!("records")
        };
        let batch = BatchView::parse(records).expect("a batch");
        let header = batch.header();
        let (first, last) = (header.base_sequence, header.base_sequence + header.record_count - 1);
        if header.producer_epoch < self.epoch {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        let is_new_epoch = header.producer_epoch > self.epoch;
        let known = self.batches.iter().find(|known| (known.0, known.1) == (first, last));
        if let Some((_, _, offset)) = known.filter(|_| !is_new_epoch) {
            return Ok(*offset);
        }
        let next = self.batches.back().filter(|_| !is_new_epoch).map_or(0, |(_, last, _)| last + 1);
        if first != next {
            return Err(ErrorCode::OutOfOrderSequenceNumber);
        }
        if is_new_epoch {
            self.batches.clear();
        }
        let offset = self.values.len() as i64;
        let (mut scratch, limits) = (Scratch::default(), Limits::default());
        let mut records = batch.records(&mut scratch, &limits).expect("records");
        while let Some(record) = records.next() {
            let value = record.expect("a record").value.expect("a value");
            self.values.push(std::str::from_utf8(value).expect("digits").parse().expect("a number"));
        }
        self.epoch = header.producer_epoch;
        self.batches.push_back((first, last, offset));
        if self.batches.len() > KNOWN_BATCHES {
            self.batches.pop_front();
        }
        Ok(offset)
    }

    /// Answers a request; `chance` selects a failure.
    fn produce(&mut self, asked: &Asked, chance: u64) -> Reply {
        match chance {
            0 => return answer(asked, ErrorCode::NotLeaderOrFollower, -1),
            1 => return answer(asked, ErrorCode::NotEnoughReplicas, -1),
            2 => return answer(asked, ErrorCode::InvalidRecord, -1),
            3 => return Reply::HangUp,
            _ => {}
        }
        match (self.append(asked), chance) {
            (Err(error), _) => answer(asked, error, -1),
            (Ok(_), 4) => answer(asked, ErrorCode::RequestTimedOut, -1),
            (Ok(_), 5) => answer(asked, ErrorCode::NotEnoughReplicasAfterAppend, -1),
            (Ok(_), 6) => Reply::HangUp,
            (Ok(_), 7) => Reply::Silence,
            (Ok(offset), _) => answer(asked, ErrorCode::None, offset),
        }
    }
}

async fn run(seed: u64, retries: u32) {
    let log = Arc::new(Mutex::new(Log::default()));
    let (served, mut rng) = (log.clone(), SeededRng::new(seed));
    let broker = Broker::start(&[("t", 1)], move |asked| match asked.api {
        ApiKey::InitProducerId => Some(
            asked.answer(&InitProducerIdResponse { producer_id: 7, ..InitProducerIdResponse::default() }),
        ),
        ApiKey::Produce => Some(served.lock().expect("no panic").produce(asked, rng.below(32))),
        _ => None,
    })
    .await;
    let mut options = broker.cluster().options().clone();
    options.connection.request_timeout = Duration::from_millis(1500);
    let producer = ProducerOptions { batch_size: 1, retries, ..ProducerOptions::default() };
    let producer = Producer::start(Cluster::new(options), producer);
    let mut sent = Vec::new();
    for number in 0..RECORDS {
        let value = Some(number.to_string().into());
        let record = NewRecord { topic: "t".to_owned(), value, ..NewRecord::default() };
        sent.push(producer.send(record).await.expect("room"));
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let mut acknowledged = Vec::new();
    for (number, delivery) in sent.into_iter().enumerate() {
        acknowledged.extend(delivery.delivered().await.is_ok().then_some(number));
    }
    let log = log.lock().expect("no panic");
    assert!(log.values.is_sorted_by(|one, next| one < next), "seed {seed}: {:?}", log.values);
    let missing: Vec<usize> =
        acknowledged.iter().copied().filter(|number| !log.values.contains(number)).collect();
    assert_eq!(missing, [0; 0], "seed {seed}");
    assert!(acknowledged.len() > RECORDS / 2, "seed {seed}: {acknowledged:?}");
}

#[tokio::test(start_paused = true)]
async fn no_record_is_stored_twice_or_out_of_order_randomized() {
    for seed in seeds(0..12) {
        run(seed, u32::MAX).await;
    }
}

#[tokio::test(start_paused = true)]
async fn no_record_is_stored_twice_or_out_of_order_with_one_retry_randomized() {
    for seed in seeds(0..12) {
        run(seed, 1).await;
    }
}
