//! A producer that continues when the leader of its partition fails.

use std::io;
use std::thread;
use std::time::{Duration, Instant};

use super::batches::Batch;
use super::connection::{Connection, check};
use super::requests::{compact_request, framed, produce};
use crate::words::api;

/// The time between an error and the next try is this fraction of the pause so far, and at least a millisecond. So it
/// adds little to any pause.
const BACKOFF_DIVISOR: u32 = 50;
const BACKOFF_MIN: Duration = Duration::from_millis(1);
/// Time with acknowledgements before the failure and after it.
const QUIET: Duration = Duration::from_millis(200);
/// Maximum time without an acknowledgement; then the benchmark fails.
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// Sends one record after the other to a partition, while `fail` lets its leader fail. Returns the longest time without
/// an acknowledgement.
pub fn longest_pause(
    ports: &[u16],
    topic: &str,
    partition: usize,
    batch: &Batch,
    fail: impl FnOnce() -> io::Result<()> + Send,
) -> io::Result<Duration> {
    let frame = produce(topic, &[partition], &batch.bytes);
    let mut producer = Producer { ports, topic, partition, frame, leader: None };
    // Kafka's followers may begin to copy a new partition only after a second.
    producer.write()?;
    thread::scope(|scope| {
        let failing = scope.spawn(|| {
            thread::sleep(QUIET);
            fail()
        });
        let before = producer.write_until(|| failing.is_finished())?;
        failing.join().expect("no failure panics")?;
        // The last acknowledgement may have come from the old leader.
        let first = producer.write()?;
        let recovered = Instant::now();
        let after = producer.write_until(|| recovered.elapsed() > QUIET)?;
        Ok(before.max(first).max(after))
    })
}

struct Producer<'a> {
    ports: &'a [u16],
    topic: &'a str,
    partition: usize,
    frame: Vec<u8>,
    leader: Option<Connection>,
}

impl Producer<'_> {
    /// Returns the longest time that a record took.
    fn write_until(&mut self, is_done: impl Fn() -> bool) -> io::Result<Duration> {
        let mut longest = Duration::ZERO;
        while !is_done() {
            longest = longest.max(self.write()?);
        }
        Ok(longest)
    }

    /// Sends a record until it is acknowledged; returns the time for that.
    fn write(&mut self) -> io::Result<Duration> {
        let began = Instant::now();
        while let Err(error) = self.try_write() {
            if began.elapsed() > PAUSE_MAX {
                return Err(io::Error::other(format!("no acknowledgement for {PAUSE_MAX:?}: {error}")));
            }
            thread::sleep(BACKOFF_MIN.max(began.elapsed() / BACKOFF_DIVISOR));
        }
        Ok(began.elapsed())
    }

    fn try_write(&mut self) -> io::Result<()> {
        let leader = self.leader.take().or_else(|| self.ports.iter().find_map(|port| self.leader_at(*port)));
        let mut leader = leader.ok_or_else(|| io::Error::other("no node names a leader that runs"))?;
        leader.send(&self.frame)?;
        leader.produced()?;
        self.leader = Some(leader);
        Ok(())
    }

    /// A connection to the leader that a node names.
    fn leader_at(&self, port: u16) -> Option<Connection> {
        let partitions = Connection::open(port).ok()?.partitions(self.topic).ok()?;
        Connection::open(partitions.get(self.partition)?.leader).ok()
    }
}

/// The id of the node that leads the quorum.
pub fn active_controller(connection: &mut Connection) -> io::Result<i32> {
    let mut put = compact_request(api::DESCRIBE_QUORUM);
    // One topic with one partition; three lists of tagged fields.
    put.varint(2).compact_text("__cluster_metadata").varint(2).i32(0).bytes(&[0; 3]);
    let mut take = connection.ask(&framed(put))?;
    take.skip("b")?;
    check(take.i16()?)?;
    take.skip("b")?;
    take.compact_text()?;
    take.skip("bi")?;
    check(take.i16()?)?;
    take.i32()
}
