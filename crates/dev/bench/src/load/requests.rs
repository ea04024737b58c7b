//! Requests as they are sent.

use std::time::Duration;

use crate::words::Put;
use crate::words::api::{self, Api};

const CLIENT: &str = "bench";

/// A request up to its body.
pub fn request(Api { key, version }: Api) -> Put {
    let mut put = Put::default();
    put.i32(0).i16(key).i16(version).i32(0).text(CLIENT);
    put
}

/// The same for versions with compact fields.
pub fn compact_request(api: Api) -> Put {
    let mut put = request(api);
    put.i8(0);
    put
}

/// The request as it is sent.
pub fn framed(put: Put) -> Vec<u8> {
    let mut frame = put.0;
    let len = (frame.len() - 4) as u32;
    frame[..4].copy_from_slice(&len.to_be_bytes());
    frame
}

/// One batch to each of some partitions of a topic.
pub fn produce(topic: &str, partitions: &[usize], batch: &[u8]) -> Vec<u8> {
    produce_as(None, topic, partitions, batch)
}

/// The same in a transaction.
pub fn produce_as(
    transactional_id: Option<&str>,
    topic: &str,
    partitions: &[usize],
    batch: &[u8],
) -> Vec<u8> {
    let mut put = request(api::PRODUCE);
    match transactional_id {
        Some(id) => put.text(id),
        None => put.i16(-1),
    };
    // All replicas.
    put.i16(-1).i32(30_000).i32(1).text(topic).i32(partitions.len() as i32);
    for partition in partitions {
        put.i32(*partition as i32).i32(batch.len() as i32).bytes(batch);
    }
    framed(put)
}

pub fn fetch(topic: &str, partition: usize, offset: i64, max_bytes: i32, max_wait: Duration) -> Vec<u8> {
    let mut put = request(api::FETCH);
    // Not a replica; wait for one byte; read_uncommitted.
    put.i32(-1).i32(max_wait.as_millis() as i32).i32(1).i32(max_bytes).i8(0);
    put.i32(1).text(topic).i32(1).i32(partition as i32).i64(offset).i32(max_bytes);
    framed(put)
}

pub fn ping() -> Vec<u8> {
    framed(request(api::API_VERSIONS))
}
