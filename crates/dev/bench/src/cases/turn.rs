//! What a case gets for one measurement, and the steps that cases share.

use std::io;
use std::path::Path;
use std::time::Duration;

use super::effort::Effort;
use crate::load::batches::Batch;
use crate::load::connection::{Connection, Setting};
use crate::server::Server;

/// Names with units, and values. Lower is better, except for rates (`per s`).
pub type Figures = Vec<(&'static str, f64)>;

/// Number of producers or consumers, each with its own partition.
pub const FLOWS: usize = 4;

/// The turn of one server in one round.
pub struct Turn<'a> {
    pub server: &'a mut Server,
    /// A name that no topic has had.
    pub topic: &'a str,
    /// A setting for all topics that the case creates.
    pub setting: Option<Setting>,
    pub effort: Effort,
    /// The directory with Kafka's jars, if it is measured.
    pub jars: Option<&'a Path>,
}

impl Turn<'_> {
    pub fn connect(&self) -> io::Result<Connection> {
        Connection::open(self.server.port())
    }

    /// Creates a topic with a replica on each node. Returns the ports of the leaders.
    pub fn create(&self, topic: &str, partitions: usize) -> io::Result<Vec<u16>> {
        self.create_with(topic, partitions, &[])
    }

    /// The same with further settings.
    pub fn create_with(&self, topic: &str, partitions: usize, settings: &[Setting]) -> io::Result<Vec<u16>> {
        let settings = [settings, self.setting.as_slice()].concat();
        self.connect()?.create(topic, partitions, self.server.ports().len(), &settings)
    }

    pub fn delete(&self, topic: &str) -> io::Result<()> {
        self.connect()?.delete(topic)?;
        self.server.wait_for_removal(topic)
    }

    /// Runs `work` with the ports of the leaders of the turn's topic.
    pub fn with_topic<T>(
        &self,
        partitions: usize,
        work: impl FnOnce(&[u16]) -> io::Result<T>,
    ) -> io::Result<T> {
        let done = work(&self.create(self.topic, partitions)?)?;
        self.delete(self.topic)?;
        Ok(done)
    }

    /// The result of `work`, and the server's processor time for it in seconds.
    pub fn with_cpu<T>(&self, work: impl FnOnce() -> io::Result<T>) -> io::Result<(T, f64)> {
        let before = self.server.cpu_seconds()?;
        let done = work()?;
        Ok((done, self.server.cpu_seconds()? - before))
    }

    /// Processor time and elapsed time per unit of work.
    pub fn costs(&self, units: f64, work: impl FnOnce() -> io::Result<Duration>) -> io::Result<(f64, f64)> {
        let (took, cpu) = self.with_cpu(work)?;
        Ok((cpu / units, took.as_secs_f64() / units))
    }

    /// How often each of the [`FLOWS`] sends the batch.
    pub fn times(&self, batch: &Batch) -> usize {
        (self.effort.flow_bytes / FLOWS / batch.bytes.len()).max(1)
    }
}

/// A percentile of `times` in milliseconds.
pub fn percentile(times: &mut [Duration], percent: usize) -> f64 {
    times.sort_unstable();
    let at = (times.len() * percent / 100).min(times.len().saturating_sub(1));
    times.get(at).map_or(0.0, |time| time.as_secs_f64() * 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_one_of_the_times() {
        let mut times: Vec<_> = (1..=100).rev().map(Duration::from_millis).collect();
        assert_eq!((percentile(&mut times, 50), percentile(&mut times, 99)), (51.0, 100.0));
        assert_eq!(percentile(&mut [Duration::from_millis(3)], 99), 3.0);
        assert_eq!(percentile(&mut [], 50), 0.0);
    }
}
