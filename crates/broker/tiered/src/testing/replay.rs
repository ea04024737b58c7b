//! Consumers that replay many partitions of one broker, in simulated time.
//!
//! Fetches behave as those of the node: a response has at most 1/32 of the cache and is sent as soon as it has
//! any records. A fetch without records reads again when one of its loads has ended, and every 50 ms.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use klamm_base::{Mono, Uuid};

use super::bucket::Broker;
use super::logs::{equal_batches, replica};
use super::{catalogue, id};
use crate::cache::PartKey;
use crate::objects::load::{Load, Loaded, Part};
use crate::reader::{ReadFault, ReadLimits, Reader};
use crate::{Layout, RemoteSegment, RemoteSegments, StoreRequest};

const STEP_MS: i64 = 10;
const POLL_MS: i64 = 50;
/// The default of `max.partition.fetch.bytes`.
const PARTITION_BYTES: u32 = 1 << 20;

#[derive(Default)]
pub struct Consumer {
    /// Its unfinished partitions with their offsets, in the order of its next fetch.
    pub positions: Vec<(usize, i64)>,
    /// Time that it needs for a response.
    pause_ms: i64,
    pub next_fetch: Mono,
    waiting_since: Option<Mono>,
    pub longest_wait_ms: i64,
}

/// All partitions have the same records, so that their objects are in memory only once.
pub struct Replay {
    pub broker: Broker,
    pub consumers: Vec<Consumer>,
    pub latency_ms: i64,
    /// A fetch session moves the partitions with records to the end. librdkafka has none, and rotates by one.
    pub has_sessions: bool,
    /// If false, the consumers read as searches do.
    pub takes_turns: bool,
    partitions: Vec<RemoteSegments>,
    /// For each segment, the one of `broker` that has its objects.
    originals: BTreeMap<Uuid, Uuid>,
    /// The parts of those, with their sizes in the store.
    decoded: BTreeMap<PartKey, (Loaded, usize)>,
    /// Each load with its end and its partition.
    loading: VecDeque<(Mono, usize, PartKey, Load)>,
    bytes_read: usize,
    /// Bytes of the blocks after decompression.
    block_bytes_read: usize,
}

impl Replay {
    /// Each partition has `count` batches of about `batch_bytes`.
    pub fn new(
        layout: Layout,
        partitions: usize,
        (count, batch_bytes): (i64, usize),
        segment_bytes: u32,
        cache_bytes: usize,
    ) -> Replay {
        let broker = Broker::of(layout, &replica(&equal_batches(count, batch_bytes), segment_bytes, 4096));
        broker.cache.lock().set_limits(cache_bytes, 110);
        let mut originals = BTreeMap::new();
        let mut copy = |original: &RemoteSegment| {
            let id = id(originals.len());
            originals.insert(id, original.id);
            RemoteSegment { id, ..original.clone() }
        };
        let partition = |index| {
            let mut segments =
                catalogue(&broker.segments.readable_after(0).map(&mut copy).collect::<Vec<_>>());
            segments.partition.id.partition = index as i32;
            segments
        };
        Replay {
            partitions: (0..partitions).map(partition).collect(),
            broker,
            originals,
            consumers: Vec::new(),
            latency_ms: 30,
            has_sessions: false,
            takes_turns: true,
            decoded: BTreeMap::new(),
            loading: VecDeque::new(),
            bytes_read: 0,
            block_bytes_read: 0,
        }
    }

    /// Adds consumers that share these partitions.
    pub fn add_group(&mut self, consumers: usize, partitions: Range<usize>, pause_ms: i64) {
        for number in 0..consumers {
            let positions = partitions.clone().skip(number).step_by(consumers).map(|it| (it, 0)).collect();
            self.consumers.push(Consumer { positions, pause_ms, ..Consumer::default() });
        }
    }

    /// Runs until all is read, and returns how many times the store was read. The test records compress so well
    /// that indexes would hide the blocks, so the blocks are also counted alone.
    pub fn finish(&mut self) -> f64 {
        self.run_until(|replay| replay.consumers.iter().all(|it| it.positions.is_empty()));
        let stored: usize = self.broker.bucket.0.values().map(|object| object.len()).sum();
        let blocks: u32 = self.broker.segments.readable_after(0).map(|segment| segment.size).sum();
        let times =
            (self.bytes_read as f64 / stored as f64).max(self.block_bytes_read as f64 / f64::from(blocks));
        times / self.partitions.len() as f64
    }

    /// Returns the milliseconds that have passed.
    pub fn run_until(&mut self, is_done: impl Fn(&Replay) -> bool) -> i64 {
        let start = self.broker.now;
        while !is_done(self) {
            assert!(self.broker.now.ms_since(start) < 3_600_000, "the consumers make no progress");
            self.step();
        }
        self.broker.now.ms_since(start)
    }

    pub fn step(&mut self) {
        let now = self.broker.now.plus_ms(STEP_MS);
        self.broker.now = now;
        let mut woken = Vec::new();
        while let Some((_, partition, key, load)) = self.loading.pop_front_if(|(end, ..)| *end <= now) {
            self.finish_load(partition, key, &load);
            woken.push(partition);
        }
        let mut consumers = std::mem::take(&mut self.consumers);
        for consumer in consumers.iter_mut().filter(|it| !it.positions.is_empty()) {
            let is_woken = consumer.waiting_since.is_some()
                && consumer.positions.iter().any(|(it, _)| woken.contains(it));
            if is_woken || consumer.next_fetch <= now {
                self.fetch(consumer);
            }
        }
        self.consumers = consumers;
        let mut cache = self.broker.cache.lock();
        assert!(cache.usage().0 <= cache.bytes_max());
        if now.ms_since(Mono::ZERO) % 10_000 == 0 {
            cache.expire(now);
        }
    }

    /// One attempt to read a partition, whose loads begin.
    pub fn attempt<T>(&mut self, partition: usize, read: impl FnOnce(&mut Reader<'_>) -> T) -> T {
        let Broker { ref layout, ref cache, ref history, local_start, now, .. } = self.broker;
        let segments = &self.partitions[partition];
        let mut reader = Reader { layout, cache, segments, history, local_start, now, loads: Vec::new() };
        let result = read(&mut reader);
        let end = now.plus_ms(self.latency_ms);
        self.loading.extend(reader.loads.into_iter().map(|(key, load)| (end, partition, key, load)));
        result
    }

    fn fetch(&mut self, consumer: &mut Consumer) {
        let now = self.broker.now;
        let asked: Vec<_> = consumer
            .positions
            .iter()
            .map(|(it, offset)| (self.partitions[*it].partition.id, *offset))
            .collect();
        let bytes_max = self.broker.cache.lock().bytes_max() / 32;
        let max_bytes = PARTITION_BYTES.min(bytes_max as u32);
        let takes_turns = self.takes_turns;
        let mut bytes = 0;
        let mut served = Vec::new();
        for (partition, offset) in &mut consumer.positions {
            if bytes >= bytes_max {
                break;
            }
            let limits = ReadLimits { upper: i64::MAX, max_bytes, min_one_batch: bytes == 0 };
            let found = self.attempt(*partition, |reader| match takes_turns {
                true => reader.consume(*offset, limits, true).map(|found| found.batches),
                false => reader.batches(*offset, limits),
            });
            match found {
                Ok(batches) => {
                    assert_eq!(batches.offsets.start, *offset);
                    *offset = batches.offsets.end;
                    bytes += batches.pieces.iter().map(|piece| piece.len()).sum::<usize>();
                    served.push(*partition);
                }
                Err(fault) => assert_eq!(fault, ReadFault::Pending),
            }
        }
        self.broker.cache.lock().note_fetch(&asked, now);
        let since = *consumer.waiting_since.get_or_insert(now);
        consumer.longest_wait_ms = consumer.longest_wait_ms.max(now.ms_since(since));
        consumer.next_fetch = now.plus_ms(if bytes == 0 { POLL_MS } else { consumer.pause_ms });
        if bytes > 0 {
            consumer.waiting_since = None;
            match self.has_sessions {
                true => consumer.positions.sort_by_key(|(partition, _)| served.contains(partition)),
                false => consumer.positions.rotate_left(1),
            }
            consumer.positions.retain(|(_, offset)| *offset < self.broker.local_start);
        }
    }

    fn finish_load(&mut self, partition: usize, (id, part): PartKey, load: &Load) {
        let original = self.originals[&id];
        let (loaded, stored_bytes) = self.decoded.entry((original, part)).or_insert_with(|| {
            let StoreRequest::Get { key, range } = load.request() else { panic!("a load reads") };
            let key =
                key.replace(&format!("/{partition}/"), "/0/").replace(&id.to_string(), &original.to_string());
            let bytes = self.broker.bucket.call(StoreRequest::Get { key, range }).unwrap();
            (load.decode(bytes.clone()).unwrap(), bytes.len())
        });
        self.bytes_read += *stored_bytes;
        self.block_bytes_read += if matches!(part, Part::Block(_)) { loaded.size() } else { 0 };
        self.broker.cache.lock().fill((id, part), Ok(loaded.clone()), self.broker.now);
    }
}
