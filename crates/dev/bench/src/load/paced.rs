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
use super::coordinator;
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
    let mut responses = producer.try_clone()?;
    let (sent, in_flight) = mpsc::channel::<Instant>();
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

/// Records for one partition, which has `first` records before them.
#[derive(Clone, Copy)]
pub struct Paced<'a> {
    pub port: u16,
    pub topic: &'a str,
    /// It has one record.
    pub batch: &'a Batch,
    pub first: usize,
    pub every: Duration,
    pub count: usize,
}

/// Sends the records; returns their latencies to a consumer, in the order of arrival.
pub fn end_to_end(paced: Paced<'_>) -> io::Result<Vec<Duration>> {
    let consumer = Connection::open(paced.port)?;
    with_producer(paced, |began| receive(consumer, paced, began, &mut |_| Ok(())))
}

/// Sends the records; returns their latencies to the consumers of several groups, which commit after every 100 records.
pub fn to_groups(paced: Paced<'_>, groups: usize) -> io::Result<Vec<Duration>> {
    let join = |number| {
        let group = format!("{}-{number}", paced.topic);
        let mut coordinator = coordinator::find(paced.port, coordinator::GROUP, &group)?;
        coordinator::commit(&mut coordinator, &group, paced.topic, paced.first)?;
        Ok((group, coordinator, Connection::open(paced.port)?))
    };
    let joined = (0..groups).map(join).collect::<io::Result<Vec<_>>>()?;
    let consume = |(group, mut coordinator, consumer): (String, Connection, Connection), began| {
        receive(consumer, paced, began, &mut |offset| match offset % 100 {
            0 => coordinator::commit(&mut coordinator, &group, paced.topic, offset),
            _ => Ok(()),
        })
    };
    with_producer(paced, |began| {
        thread::scope(|scope| {
            let running: Vec<_> =
                joined.into_iter().map(|it| scope.spawn(move || consume(it, began))).collect();
            let ended = running.into_iter().map(|thread| thread.join().expect("no load panics"));
            Ok(ended.collect::<io::Result<Vec<_>>>()?.concat())
        })
    })
}

/// `consume` gets the time from which the stamps in the records count.
fn with_producer(
    paced: Paced<'_>,
    consume: impl FnOnce(Instant) -> io::Result<Vec<Duration>>,
) -> io::Result<Vec<Duration>> {
    assert_eq!(paced.batch.records, 1, "one record per batch");
    let producer = Connection::open(paced.port)?;
    let mut responses = producer.try_clone()?;
    let began = Instant::now();
    thread::scope(|scope| {
        let sending = scope.spawn(|| send(producer, paced, began));
        let acknowledged = scope.spawn(move || (0..paced.count).try_for_each(|_| responses.produced()));
        let latencies = consume(began);
        sending.join().expect("no load panics")?;
        acknowledged.join().expect("no load panics")?;
        latencies
    })
}

fn send(mut producer: Connection, paced: Paced<'_>, began: Instant) -> io::Result<()> {
    let Paced { topic, batch, every, count, .. } = paced;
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

/// `has_read` gets the offset after each record.
fn receive(
    mut consumer: Connection,
    paced: Paced<'_>,
    began: Instant,
    has_read: &mut dyn FnMut(usize) -> io::Result<()>,
) -> io::Result<Vec<Duration>> {
    let Paced { topic, first, count, .. } = paced;
    let size = paced.batch.bytes.len();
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
            has_read(first + latencies.len())?;
        }
    }
    Ok(latencies)
}
