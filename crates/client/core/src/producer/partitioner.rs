//! The partition of a record (Kafka: `BuiltInPartitioner`, `Utils.murmur2`; KIP-480, KIP-794).

pub use klamm_base::murmur2;

/// The partition of a key in a topic with this number of partitions.
pub fn partition_for_key(key: &[u8], partitions: i32) -> i32 {
    assert!(partitions > 0, "a topic of {partitions} partitions");
    (murmur2(key) & i32::MAX) % partitions
}

/// The partition of a key with librdkafka's partitioners `consistent` and `consistent_random`, its default.
pub fn partition_by_crc32(key: &[u8], partitions: i32) -> i32 {
    (klamm_records::crc::crc32(key) % partitions.unsigned_abs()).cast_signed()
}

/// The partition of a key with Sarama's default, and librdkafka's partitioners `fnv1a` and `fnv1a_random`.
pub fn partition_by_fnv1a(key: &[u8], partitions: i32) -> i32 {
    let hash =
        key.iter().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(*byte)).wrapping_mul(0x0100_0193));
    (hash.cast_signed() % partitions).abs()
}

/// Chooses the partition of records that name none (Kafka: `partitioner.class`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Partitioner {
    /// The key selects the partition. Records without a key go to one partition up to `batch.size`, then to another one.
    #[default]
    BuiltIn,
    /// One record to each partition in turn, with or without a key (Kafka: `RoundRobinPartitioner`).
    RoundRobin,
}

impl Partitioner {
    /// The partitioner of a Java class; `None` when this client does not have it.
    pub fn from_class(class: &str) -> Option<Partitioner> {
        (class == "org.apache.kafka.clients.producer.RoundRobinPartitioner")
            .then_some(Partitioner::RoundRobin)
    }
}

/// The partition of records without a key, until `batch.size` bytes have been appended to it (KIP-794).
#[derive(Clone, Copy, Debug)]
pub struct StickyPartition {
    partition: i32,
    taken: usize,
}

impl StickyPartition {
    pub fn new(partition: i32) -> StickyPartition {
        StickyPartition { partition, taken: 0 }
    }

    pub fn partition(&self) -> i32 {
        self.partition
    }

    /// Whether the next record goes to another partition. While the open batch has room for it, the maximum is the size
    /// of two batches, so that slow producers do not send partly filled ones.
    pub fn is_done(&self, batch_size: usize, open_batch_has_room: bool) -> bool {
        let max = if open_batch_has_room { batch_size.saturating_mul(2) } else { batch_size };
        self.taken >= max
    }

    /// Counts a record of this size that was appended to the partition.
    pub fn add(&mut self, size: usize) {
        self.taken += size;
    }
}

/// Chooses one of the partitions, each given with its number of waiting batches: one with fewer batches is more likely
/// (KIP-794, adaptive partitioning). `None` when there is no partition.
pub fn choose_partition(partitions: &[(i32, usize)], random: u64) -> Option<i32> {
    let longest = partitions.iter().map(|(_, waiting)| *waiting).max()?;
    let weight = |waiting: usize| (longest - waiting) as u64 + 1;
    let total: u64 = partitions.iter().map(|(_, waiting)| weight(*waiting)).sum();
    let mut rest = random % total;
    let chosen = partitions.iter().find(|(_, waiting)| {
        let is_here = rest < weight(*waiting);
        rest = rest.saturating_sub(weight(*waiting));
        is_here
    });
    chosen.map(|(partition, _)| *partition)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Values of Kafka's own `UtilsTest.testMurmur2`.
    #[test]
    fn hashes_are_those_of_kafka() {
        let known: [(&[u8], i32); 7] = [
            (b"21", -973_932_308),
            (b"foobar", -790_332_482),
            (b"a-little-bit-long-string", -985_981_536),
            (b"a-little-bit-longer-string", -1_486_304_829),
            (b"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58_897_971),
            (b"abc", 479_470_107),
            (b"", 275_646_681),
        ];
        for (data, hash) in known {
            assert_eq!(murmur2(data), hash, "{}", String::from_utf8_lossy(data));
        }
    }

    #[test]
    fn a_partition_gets_one_batch_or_two_while_the_last_one_has_room() {
        let mut sticky = StickyPartition::new(1);
        sticky.add(99);
        assert!(!sticky.is_done(100, false));
        sticky.add(1);
        assert!(sticky.is_done(100, false));
        assert!(!sticky.is_done(100, true));
        sticky.add(100);
        assert!(sticky.is_done(100, true));
    }

    #[test]
    fn partitions_with_fewer_batches_are_more_likely() {
        let chosen = |random| choose_partition(&[(4, 0), (5, 3), (7, 1)], random);
        let counts =
            [4, 5, 7].map(|partition| (0..8).filter(|random| chosen(*random) == Some(partition)).count());
        assert_eq!(counts, [4, 1, 3]);
        assert_eq!(choose_partition(&[], 1), None);
    }
}
