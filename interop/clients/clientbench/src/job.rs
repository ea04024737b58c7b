//! A job from the driver, its records, and the check that all of them have arrived.

use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use klamm_client::Bytes;

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Maximum time of one poll or flush.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Records are numbered from 0, and the number is their key.
#[derive(Clone)]
pub struct Job {
    pub client: String,
    pub mode: String,
    pub topic: String,
    pub partitions: i32,
    pub records: u64,
    /// Bytes of a value.
    pub size: usize,
    /// Records per second, for latencies.
    rate: u32,
    /// The values of the records, which repeat.
    values: Vec<Bytes>,
    words: BTreeMap<String, String>,
}

impl Job {
    /// Reads words of the form `NAME=VALUE`.
    pub fn parse(words: impl Iterator<Item = String>) -> Result<Job> {
        let split = |word: String| match word.split_once('=') {
            Some((name, value)) => Ok((name.to_owned(), value.to_owned())),
            None => Err(format!("{word} is not NAME=VALUE")),
        };
        let words = words.map(split).collect::<std::result::Result<BTreeMap<_, _>, _>>()?;
        let word = |name: &str| words.get(name).cloned().ok_or_else(|| format!("{name} is missing"));
        let (text, size) = (std::fs::read(word("values")?)?, word("size")?.parse()?);
        Ok(Job {
            client: word("client")?,
            mode: word("mode")?,
            topic: word("topic")?,
            partitions: word("partitions")?.parse()?,
            records: word("records")?.parse()?,
            size,
            values: text.chunks_exact(size).map(Bytes::copy_from_slice).collect(),
            rate: word("rate")?.parse()?,
            words,
        })
    }

    /// The settings whose words begin with `prefix`, without it.
    pub fn settings(&self, prefix: &'static str) -> impl Iterator<Item = (&str, &str)> {
        self.words.iter().filter_map(move |(name, value)| Some((name.strip_prefix(prefix)?, value.as_str())))
    }

    pub fn value(&self, number: u64) -> &Bytes {
        &self.values[number as usize % self.values.len()]
    }

    /// Number of records after which a producer collects its acknowledgements.
    pub fn collect_interval(&self) -> u64 {
        (10_000 / self.size as u64).max(1)
    }

    /// Calls `send` at the job's rate with the numbers of all records but the first.
    pub fn pace(&self, mut send: impl FnMut(u64) -> Result<()>) -> Result<()> {
        let (interval, mut due) = (Duration::from_secs(1) / self.rate, Instant::now());
        for number in 1..self.records {
            due += interval;
            thread::sleep(due.saturating_duration_since(Instant::now()));
            send(number)?;
        }
        Ok(())
    }
}

/// Counts the records that were read.
#[derive(Default)]
pub struct Tally {
    pub records: u64,
    numbers: u64,
    bytes: usize,
}

impl Tally {
    /// Returns the number of the record.
    pub fn add(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) -> Result<u64> {
        let number = u64::from_be_bytes(key.unwrap_or_default().try_into()?);
        self.records += 1;
        self.numbers += number;
        self.bytes += value.map_or(0, <[u8]>::len);
        Ok(number)
    }

    pub fn check(&self, job: &Job) -> Result<()> {
        let found = (self.records, self.numbers, self.bytes as u64);
        let wanted = (job.records, job.records * (job.records - 1) / 2, job.records * job.size as u64);
        if found != wanted {
            return Err(format!("records, sum of keys and bytes are {found:?}, not {wanted:?}").into());
        }
        Ok(())
    }
}

pub fn check_acknowledged(job: &Job, acknowledged: u64) -> Result<()> {
    if acknowledged != job.records {
        return Err(format!("{acknowledged} of {} records were acknowledged", job.records).into());
    }
    Ok(())
}
