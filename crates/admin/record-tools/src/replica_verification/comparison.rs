//! Compares the batches of a partition's replicas, one round of fetches after the other (Kafka:
//! `ReplicaVerificationTool.ReplicaBuffer`).
//!
//! Batches are compared by their last offset and the checksum in their header, up to the high watermark that each
//! replica reports. The next round begins after the last batch that all replicas have.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_java::JavaHashMap;
use klamm_records::{BatchFault, Batches};

/// One replica's response for a partition. The default is that of a replica without a response, or with an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetched {
    pub high_watermark: i64,
    pub records: Bytes,
}

impl Default for Fetched {
    fn default() -> Fetched {
        Fetched { high_watermark: -1, records: Bytes::new() }
    }
}

/// The responses of one round, by partition and broker id.
pub type Round = BTreeMap<TopicPartition, JavaHashMap<i32, Fetched>>;

/// What a comparison found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    /// Batches with the same last offset have other checksums. `first` and `other` are broker ids with their values.
    Checksum { partition: TopicPartition, offset: i64, first: (i32, u32), other: (i32, u32) },
    /// The next batches end at other offsets.
    Offset { partition: TopicPartition, first: (i32, i64), other: (i32, i64) },
    /// A replica's next batch cannot be parsed.
    Corrupt { partition: TopicPartition, replica: i32, offset: i64, fault: BatchFault },
}

impl Difference {
    /// Whether the replicas cannot be compared any further.
    pub fn is_final(&self) -> bool {
        !matches!(self, Difference::Checksum { .. })
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Difference::Checksum { partition, offset, first, other } => write!(
                f,
                "partition {partition} has unmatched checksum at offset {offset}; replica {}'s checksum {}; replica \
                 {}'s checksum {}",
                first.0, first.1, other.0, other.1
            ),
            Difference::Offset { partition, first, other } => write!(
                f,
                "partition {partition}: replica {}'s offset {} doesn't match replica {}'s offset {}",
                first.0, first.1, other.0, other.1
            ),
            Difference::Corrupt { partition, replica, offset, fault } => write!(
                f,
                "Error in processing replica {replica} in partition {partition} at offset {offset}: {fault}"
            ),
        }
    }
}

/// The partition whose verified offset is furthest behind its high watermark.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Lag {
    records: i64,
    /// `None` until a replica has responded.
    partition: Option<TopicPartition>,
    offset: i64,
}

/// The partitions with the offsets up to which their replicas are equal.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The partitions in the order in which Kafka's tool compares them, which decides between equal lags.
    partitions: Vec<(TopicPartition, i64)>,
    lag: Lag,
}

impl Comparison {
    /// `start`: where the comparison of each partition begins.
    pub fn new(start: JavaHashMap<TopicPartition, i64>) -> Comparison {
        let lag = Lag { records: -1, partition: None, offset: -1 };
        Comparison { partitions: start.into_iter().collect(), lag }
    }

    /// The offset from which each partition is to be fetched next.
    pub fn offsets(&self) -> BTreeMap<TopicPartition, i64> {
        self.partitions.iter().cloned().collect()
    }

    /// Compares the responses of a round, up to the first finding that is final.
    pub fn compare(&mut self, round: &Round) -> Vec<Difference> {
        self.lag.records = -1;
        let mut findings = Vec::new();
        for (partition, offset) in &mut self.partitions {
            let Some(replicas) = round.get(partition) else { continue };
            if let Err(last) = compare_partition(partition, replicas, offset, &mut findings) {
                findings.push(last);
                return findings;
            }
            let high_watermark = replicas.values().map(|fetched| fetched.high_watermark).max().unwrap_or(-1);
            let records = high_watermark - *offset;
            if records > self.lag.records {
                self.lag = Lag { records, partition: Some(partition.clone()), offset: *offset };
            }
        }
        findings
    }

    /// The line that reports the largest lag of the last round.
    pub fn report(&self) -> String {
        let Lag { records, partition, offset } = &self.lag;
        let partition = partition.as_ref().map_or_else(|| "null".to_owned(), TopicPartition::to_string);
        let count = self.partitions.len();
        format!("max lag is {records} for partition {partition} at offset {offset} among {count} partitions")
    }
}

/// The first replica's batch, with which those of the other replicas are compared.
struct First {
    replica: i32,
    last_offset: i64,
    checksum: u32,
}

/// Moves `offset` behind the last batch that all replicas have.
fn compare_partition(
    partition: &TopicPartition,
    replicas: &JavaHashMap<i32, Fetched>,
    offset: &mut i64,
    findings: &mut Vec<Difference>,
) -> Result<(), Difference> {
    let mut sources: Vec<(i32, i64, Batches<'_>)> = replicas
        .iter()
        .map(|(replica, fetched)| (*replica, fetched.high_watermark, Batches::new(&fetched.records)))
        .collect();
    loop {
        let mut first: Option<First> = None;
        let mut is_in_all: bool = true;
        for (replica, high_watermark, batches) in &mut sources {
            let (last_offset, checksum) = match batches.next() {
                // The last batch of a response may be incomplete.
                None | Some(Err(BatchFault::Truncated { .. })) => {
                    is_in_all = false;
                    continue;
                }
                Some(Err(fault)) => {
                    let partition = partition.clone();
                    let replica = *replica;
                    let offset = *offset;
                    return Err(Difference::Corrupt { partition, replica, offset, fault });
                }
                Some(Ok(batch)) => (batch.last_offset(), batch.header().crc),
            };
            if last_offset >= *high_watermark {
                is_in_all = false;
                continue;
            }
            match &first {
                None => first = Some(First { replica: *replica, last_offset, checksum }),
                Some(first) if first.last_offset != last_offset => {
                    return Err(Difference::Offset {
                        partition: partition.clone(),
                        first: (first.replica, first.last_offset),
                        other: (*replica, last_offset),
                    });
                }
                Some(first) if first.checksum != checksum => findings.push(Difference::Checksum {
                    partition: partition.clone(),
                    offset: last_offset,
                    first: (first.replica, first.checksum),
                    other: (*replica, checksum),
                }),
                Some(_) => {}
            }
        }
        match first {
            Some(first) if is_in_all => *offset = first.last_offset + 1,
            _ => return Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
