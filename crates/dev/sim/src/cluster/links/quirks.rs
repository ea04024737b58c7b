//! Responses that a real source can give, and that a simulated Klamm never gives.

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_base::codec::{Message, Records};
use klamm_base::rng::{Rng, SeededRng};
use klamm_wire::{ApiKey, FetchRequest, FetchResponse, MetadataResponse};

use crate::cluster::requests::read;

#[derive(Clone, Copy, Debug)]
pub enum Quirk {
    /// The broker is starting, and knows neither brokers nor topics (KAFKA-7924).
    EmptyMetadata,
    /// The quota of an old Kafka: a response with more bytes of records than this is throttled, and has no partitions.
    Quota(usize),
    /// The records are in tiered storage. A fetch gets none unless it waits for this many milliseconds.
    RemoteRead(i32),
    /// One in this number of responses has some other bytes.
    Garbled(u64),
}

/// A request to the source and its response.
pub struct Exchange {
    pub key: ApiKey,
    pub version: i16,
    pub request: Bytes,
    pub response: Bytes,
}

impl Quirk {
    /// The response that the link gets.
    pub fn apply(self, exchange: Exchange, rng: &mut SeededRng) -> Bytes {
        let Exchange { key, version, request, response } = exchange;
        match (self, key) {
            (Quirk::EmptyMetadata, ApiKey::Metadata) => {
                changed(response, version, |metadata: &mut MetadataResponse| {
                    metadata.brokers.clear();
                    metadata.topics.iter_mut().for_each(|topic| {
                        topic.error_code = ErrorCode::UnknownTopicOrPartition.code();
                        topic.partitions.clear();
                    });
                })
            }
            (Quirk::Quota(bytes_max), ApiKey::Fetch) => {
                changed(response, version, |it| throttle(it, bytes_max))
            }
            (Quirk::RemoteRead(ms), ApiKey::Fetch)
                if read::<FetchRequest>(request, version).max_wait_ms < ms =>
            {
                changed(response, version, |fetched: &mut FetchResponse| {
                    let partitions = fetched.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
                    partitions.for_each(|partition| partition.records = Records::Bytes(Bytes::new()));
                })
            }
            (Quirk::Garbled(one_in), _) if rng.below(one_in) == 0 => garble(&response, rng),
            _ => response,
        }
    }
}

fn changed<R: Message>(body: Bytes, version: i16, change: impl FnOnce(&mut R)) -> Bytes {
    let mut response: R = read(body, version);
    change(&mut response);
    response.to_bytes(version).expect("it was read in this version")
}

fn throttle(response: &mut FetchResponse, bytes_max: usize) {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    if partitions.map(|partition| partition.records.size_in_bytes()).sum::<usize>() > bytes_max {
        response.throttle_time_ms = 50;
        response.responses.clear();
    }
}

/// Overwrites a few bytes, mostly with the extreme values of a number.
fn garble(body: &[u8], rng: &mut SeededRng) -> Bytes {
    let patterns = [i64::MAX, i64::MIN, -1, 0, 1 << 56, rng.next_u64() as i64];
    let pattern = patterns[rng.below(patterns.len() as u64) as usize].to_be_bytes();
    let length = 1 << rng.below(4);
    let start = rng.below(body.len() as u64) as usize;
    let mut garbled = body.to_vec();
    garbled[start..].iter_mut().zip(&pattern[..length]).for_each(|(byte, other)| *byte = *other);
    garbled.into()
}
