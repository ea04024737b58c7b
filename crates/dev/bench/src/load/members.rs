//! Members of a consumer group of KIP-848, which send heartbeats as Kafka's consumer does: at the interval that the
//! coordinator names, and at once after a new assignment.

use std::io;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use super::connection::{Connection, check};
use super::coordinator::{self, PAUSE, RETRIABLE};
use super::flow::on_each;
use super::requests::{compact_request, framed};
use crate::words::{Take, UUID_LEN, api, malformed};

/// Number of connections, which share the members.
const CONNECTIONS: usize = 10;
/// Maximum time until the group is stable.
const STABLE_MAX: Duration = Duration::from_secs(300);

#[derive(Clone, Default)]
struct Member {
    id: String,
    epoch: i32,
    topic_id: Vec<u8>,
    partitions: Vec<i32>,
    due: Option<Instant>,
}

/// Epoch and number of partitions of each member.
type Known = Mutex<Vec<(i32, usize)>>;

/// Lets `count` members join a new group that reads a topic with `count` partitions, until each has one. Then all leave.
pub fn join(port: u16, topic: &str, count: usize) -> io::Result<Duration> {
    let known: Known = Mutex::new(vec![(0, 0); count]);
    let stable = Mutex::new(None);
    let port = coordinator::find(port, coordinator::GROUP, topic)?.socket.peer_port()?;
    let began = Instant::now();
    on_each(&[port; CONNECTIONS], |connection_number, mut connection| {
        let numbers = (0..count).filter(|number| number % CONNECTIONS == connection_number);
        let mut members: Vec<(usize, Member)> = numbers
            .map(|number| (number, Member { id: format!("member-{number}"), ..Member::default() }))
            .collect();
        while stable.lock().expect("no load panics").is_none() {
            if began.elapsed() > STABLE_MAX {
                return Err(io::Error::other(format!("the group is not stable after {STABLE_MAX:?}")));
            }
            for (number, member) in &mut members {
                if member.due.is_none_or(|due| due <= Instant::now()) {
                    member.heartbeat(&mut connection, topic)?;
                    let mut known = known.lock().expect("no load panics");
                    known[*number] = (member.epoch, member.partitions.len());
                    if known.iter().all(|(epoch, partitions)| *epoch == known[0].0 && *partitions == 1) {
                        stable.lock().expect("no load panics").get_or_insert(began.elapsed());
                    }
                }
            }
            thread::sleep(Duration::from_millis(1));
        }
        members.iter_mut().try_for_each(|(_, member)| {
            member.epoch = -1;
            member.heartbeat(&mut connection, topic)
        })
    })?;
    let took = *stable.lock().expect("no load panics");
    took.ok_or_else(malformed)
}

impl Member {
    fn heartbeat(&mut self, connection: &mut Connection, topic: &str) -> io::Result<()> {
        let mut put = compact_request(api::CONSUMER_GROUP_HEARTBEAT);
        put.compact_text(topic).compact_text(&self.id).i32(self.epoch);
        // No instance, no rack.
        put.i8(0).i8(0);
        match self.epoch {
            0 => put.i32(300_000).varint(2).compact_text(topic),
            _ => put.i32(-1).i8(0),
        };
        // No regular expression, no assignor.
        put.i8(0).i8(0);
        match self.partitions.len() {
            0 => put.varint(1),
            len => {
                put.varint(2).bytes(&self.topic_id).varint(len + 1);
                for partition in &self.partitions {
                    put.i32(*partition);
                }
                put.i8(0)
            }
        };
        put.i8(0);
        let mut take = connection.ask(&framed(put))?;
        // Tags of the header; throttle time.
        take.skip("bi")?;
        let code = take.i16()?;
        if RETRIABLE.contains(&code) {
            self.due = Some(Instant::now() + PAUSE);
            return Ok(());
        }
        check(code)?;
        take.compact_text()?;
        take.compact_text()?;
        self.epoch = take.i32()?;
        let interval = Duration::from_millis(take.i32()?.unsigned_abs().into());
        let is_new = take.bytes(1)? != [u8::MAX];
        self.due = (!is_new).then(|| Instant::now() + interval);
        if is_new { self.assign(&mut take) } else { Ok(()) }
    }

    fn assign(&mut self, take: &mut Take<'_>) -> io::Result<()> {
        self.partitions.clear();
        for _ in 1..take.varint()? {
            self.topic_id = take.bytes(UUID_LEN)?.to_vec();
            for _ in 1..take.varint()? {
                self.partitions.push(take.i32()?);
            }
            take.skip("b")?;
        }
        Ok(())
    }
}
