//! Finds the compression with which jobs fit into their topics.

use std::collections::BTreeMap;

use klamm_client_core::{Cluster, Compression, CompressionType};
use klamm_operations::configs::{self, ConfigKind};
use klamm_operations::{FaultKind, Result};
use klamm_records::{BatchBuilder, BatchOptions, Scratch};

use super::job::Job;

/// The default of `max.message.bytes`.
const DEFAULT_LIMIT: usize = 1_048_588;
/// Maximum size of a batch besides the contents of its only record, and of a header besides its name and value.
const OVERHEAD: usize = 100;
/// Maximum size of a batch with several jobs.
const BATCH_BYTES_MAX: usize = 64 << 10;
/// All clients can read the first two, so the others are used only if these are not enough.
const COMPRESSIONS: [Compression; 4] = [
    Compression::NONE,
    Compression { codec: CompressionType::Gzip, level: 6 },
    Compression { codec: CompressionType::Zstd, level: 3 },
    Compression { codec: CompressionType::Zstd, level: 19 },
];

#[derive(Default)]
pub struct Sizes {
    /// `max.message.bytes` of each topic; `None` if the user may not describe its settings.
    limits: BTreeMap<String, Option<usize>>,
    /// The index of the strongest compression that a job has needed.
    needed: usize,
}

impl Sizes {
    /// Whether the job fits into its topic. If the topic's limit is unknown, the broker decides.
    ///
    /// # Errors
    /// No broker returns the settings of the topic.
    pub async fn admit(&mut self, cluster: &Cluster, job: &Job) -> Result<bool> {
        let topic = &*job.partition.topic;
        if !self.limits.contains_key(topic) {
            self.limits.insert(topic.to_owned(), limit_of(cluster, topic).await?);
        }
        let limit = self.limits[topic];
        let bytes_max = limit.unwrap_or(DEFAULT_LIMIT);
        if job.size() + OVERHEAD * (1 + job.record.headers.len()) <= bytes_max {
            return Ok(true);
        }
        let fitting = COMPRESSIONS.iter().position(|compression| batch_size(job, *compression) <= bytes_max);
        self.needed = self.needed.max(fitting.unwrap_or(0));
        Ok(fitting.is_some() || limit.is_none())
    }

    /// A compression for all jobs that were admitted.
    pub fn compression(&self) -> Compression {
        COMPRESSIONS[self.needed]
    }

    /// A size of batches that all their topics accept.
    pub fn batch_bytes(&self) -> usize {
        self.limits.values().flatten().copied().fold(BATCH_BYTES_MAX, usize::min)
    }
}

async fn limit_of(cluster: &Cluster, topic: &str) -> Result<Option<usize>> {
    match configs::describe(cluster, ConfigKind::Topic, topic).await {
        Ok(settings) => {
            Ok(settings.get("max.message.bytes").and_then(|setting| setting.text()?.parse().ok()))
        }
        Err(fault) if fault.kind == FaultKind::Forbidden => Ok(None),
        Err(fault) => Err(fault),
    }
}

/// The size of a batch with only this job.
fn batch_size(job: &Job, compression: Compression) -> usize {
    let mut builder = BatchBuilder::new(BatchOptions { compression, ..BatchOptions::default() });
    match builder.append(0, job.record.key.as_deref(), job.record.value.as_deref(), &job.headers()) {
        Ok(_) => builder.build(&mut Scratch::default()).len(),
        Err(_) => usize::MAX,
    }
}
