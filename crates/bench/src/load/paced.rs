//! Sends records at a fixed rate, each in a batch of its own, and measures their latency.

use std::io::{self, Read};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use klamm_records::crc::crc32c;
use klamm_records::header::position;

use super::FETCH_WAIT;
use super::batches::Batch;
use super::connection::Connection;
use super::requests::{fetch, produce};

/// Length of the time that the producer writes into a batch, before the last byte, which is the number of headers.
const STAMP: usize = 8;

/// Sends a record in every interval until the flag is set; returns the times until their acknowledgements.
pub fn acknowledgements(
    port: u16,
    topic: &str,
    batch: &Batch,
    every: Duration,
    is_done: &AtomicBool,
) -> io::Result<Vec<Duration>> {
    let mut producer = Connection::open(port)?;
    let (mut responses, (sent, in_flight)) = (producer.try_clone()?, mpsc::channel::<Instant>());
    let frame = produce(topic, &[0], &batch.bytes);
    thread::scope(move |scope| {
        let acknowledged = move |at: Instant| responses.produced().map(|()| at.elapsed());
        let receiving = scope.spawn(|| in_flight.into_iter().map(acknowledged).collect());
        let mut due = Instant::now();
        while !is_done.load(Ordering::Acquire) && sent.send(Instant::now()).is_ok() {
            producer.send(&frame)?;
            due += every;
            thread::sleep(due.saturating_duration_since(Instant::now()));
        }
        drop(sent);
        receiving.join().expect("no load panics")
    })
}

/// Sends `count` records, one in every interval, to a partition that has `first` records; returns their latencies to a
/// consumer, in the order of arrival.
pub fn end_to_end(
    port: u16,
    topic: &str,
    batch: &Batch,
    first: usize,
    every: Duration,
    count: usize,
) -> io::Result<Vec<Duration>> {
    assert_eq!(batch.records, 1, "one record per batch");
    let producer = Connection::open(port)?;
    let responses = producer.try_clone()?;
    let consumer = Connection::open(port)?;
    let began = Instant::now();
    thread::scope(|scope| {
        let sending = scope.spawn(|| send(producer, topic, batch, began, every, count));
        let acknowledged = scope.spawn(move || {
            let mut responses = responses;
            (0..count).try_for_each(|_| responses.produced())
        });
        let latencies = receive(consumer, topic, batch.bytes.len(), first, began, count);
        sending.join().expect("no load panics")?;
        acknowledged.join().expect("no load panics")?;
        latencies
    })
}

fn send(
    mut producer: Connection,
    topic: &str,
    batch: &Batch,
    began: Instant,
    every: Duration,
    count: usize,
) -> io::Result<()> {
    let mut frame = produce(topic, &[0], &batch.bytes);
    let start = frame.len() - batch.bytes.len();
    for number in 0..count {
        let due = began + every * number as u32;
        thread::sleep(due.saturating_duration_since(Instant::now()));
        let batch = &mut frame[start..];
        let stamp = batch.len() - 1 - STAMP;
        batch[stamp..stamp + STAMP].copy_from_slice(&(began.elapsed().as_nanos() as u64).to_be_bytes());
        let crc = crc32c(&batch[position::ATTRIBUTES..]);
        batch[position::CRC..position::ATTRIBUTES].copy_from_slice(&crc.to_be_bytes());
        producer.send(&frame)?;
    }
    Ok(())
}

fn receive(
    mut consumer: Connection,
    topic: &str,
    size: usize,
    first: usize,
    began: Instant,
    count: usize,
) -> io::Result<Vec<Duration>> {
    let mut latencies = Vec::with_capacity(count);
    let mut records = Vec::new();
    while latencies.len() < count {
        consumer.send(&fetch(topic, 0, (first + latencies.len()) as i64, 1 << 20, FETCH_WAIT))?;
        let bytes = consumer.fetched()?;
        records.resize(bytes, 0);
        consumer.socket.read_exact(&mut records)?;
        let now = began.elapsed();
        for batch in records.chunks_exact(size) {
            let stamp = batch[..size - 1].last_chunk().map_or(0, |stamp| u64::from_be_bytes(*stamp));
            latencies.push(now.saturating_sub(Duration::from_nanos(stamp)));
        }
    }
    Ok(latencies)
}
