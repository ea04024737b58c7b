//! A member of a share group that reads one partition and accepts every record.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use super::FETCH_WAIT;
use super::connection::{Connection, check};
use super::coordinator::{self, PAUSE, repeated};
use super::requests::{compact_request, framed};
use crate::words::{Take, UUID_LEN, api};

/// `max.poll.records` of Kafka's consumer.
const RECORDS_MAX: i32 = 500;
const ACCEPT: i8 = 1;
const ASSIGNMENT_MAX: Duration = Duration::from_secs(60);

pub struct ShareConsumer {
    leader: Connection,
    group: String,
    member: String,
    topic_id: Vec<u8>,
    partition: i32,
    session_epoch: i32,
    /// The first and last offsets of the records that the next fetch accepts.
    acquired: Vec<(i64, i64)>,
}

impl ShareConsumer {
    /// Joins the group that has the name of the topic. It ignores its assignment, which leaders do not check.
    pub fn join(leader: u16, topic: &str, partition: usize) -> io::Result<ShareConsumer> {
        Ok(ShareConsumer {
            leader: Connection::open(leader)?,
            group: topic.to_owned(),
            // It has the form of a UUID in Base64.
            member: format!("{partition:021}A"),
            topic_id: subscribe(leader, topic)?,
            partition: partition as i32,
            session_epoch: 0,
            acquired: Vec::new(),
        })
    }

    /// Accepts the records of the last call, and acquires others. Returns false if there are none.
    pub fn poll(&mut self) -> io::Result<bool> {
        let mut put = compact_request(api::SHARE_FETCH);
        put.compact_text(&self.group).compact_text(&self.member).i32(self.session_epoch);
        put.i32(FETCH_WAIT.as_millis() as i32).i32(1).i32(i32::MAX).i32(RECORDS_MAX).i32(RECORDS_MAX);
        put.varint(2).bytes(&self.topic_id).varint(2).i32(self.partition).varint(self.acquired.len() + 1);
        for (first, last) in &self.acquired {
            put.i64(*first).i64(*last).varint(2).i8(ACCEPT).i8(0);
        }
        // The tags of the partition and the topic, no forgotten topics, and the tags of the request.
        put.i8(0).i8(0).varint(1).i8(0);
        self.session_epoch += 1;
        self.acquired = read_acquired(&mut self.leader.ask(&framed(put))?)?;
        Ok(!self.acquired.is_empty())
    }
}

/// Sends heartbeats until the coordinator has initialised the topic for the group. Returns the id of the topic.
fn subscribe(port: u16, topic: &str) -> io::Result<Vec<u8>> {
    let mut connection = coordinator::find(port, coordinator::GROUP, topic)?;
    let mut put = compact_request(api::SHARE_GROUP_HEARTBEAT);
    // With the epoch 0, each response has the whole assignment.
    put.compact_text(topic).compact_text("subscriber").i32(0).i8(0).varint(2).compact_text(topic).i8(0);
    let heartbeat = framed(put);
    let began = Instant::now();
    while began.elapsed() < ASSIGNMENT_MAX {
        if let Some(topic_id) = repeated(&mut connection, &heartbeat, read_assigned_topic)? {
            return Ok(topic_id);
        }
        thread::sleep(PAUSE);
    }
    Err(io::Error::other(format!("the share group has no assignment after {ASSIGNMENT_MAX:?}")))
}

fn read_assigned_topic(take: &mut Take<'_>) -> io::Result<(i16, Option<Vec<u8>>)> {
    // The tags of the header, and the throttle time.
    take.skip("bi")?;
    let code = take.i16()?;
    take.compact_text()?;
    take.compact_text()?;
    take.skip("ii")?;
    let has_topic = take.bytes(1)? != [u8::MAX] && take.varint()? > 1;
    Ok((code, if has_topic { Some(take.bytes(UUID_LEN)?.to_vec()) } else { None }))
}

fn read_acquired(take: &mut Take<'_>) -> io::Result<Vec<(i64, i64)>> {
    let check_error = |take: &mut Take<'_>| check(take.i16()?).and_then(|()| take.compact_text().map(drop));
    take.skip("bi")?;
    check_error(take)?;
    take.skip("i")?;
    if take.varint()? <= 1 {
        return Ok(Vec::new());
    }
    // The id of the topic, and its one partition.
    take.skip("qqbi")?;
    // The fetch and the acknowledgement have an error each. The leader follows.
    check_error(take)?;
    check_error(take)?;
    take.skip("iib")?;
    let records = take.varint()?.saturating_sub(1);
    take.bytes(records)?;
    let mut acquired = Vec::new();
    for _ in 1..take.varint()? {
        acquired.push((take.i64()?, take.i64()?));
        take.skip("hb")?;
    }
    Ok(acquired)
}
