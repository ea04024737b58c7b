//! Processor time, elapsed time, memory and latencies.

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

use crate::job::{Job, Result};

pub type Figures = Vec<(&'static str, f64)>;

/// User and system time of all threads.
fn cpu_seconds() -> f64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

pub fn peak_kib() -> Result<f64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
    Ok(peak.ok_or("the process has no VmHWM")?.trim().parse()?)
}

pub struct Stopwatch {
    cpu_seconds: f64,
    started: Instant,
}

impl Stopwatch {
    pub fn start() -> Stopwatch {
        Stopwatch { cpu_seconds: cpu_seconds(), started: Instant::now() }
    }

    /// Leaves the time for connecting out of the elapsed time. The processor time stays, because a consumer may have worked on
    /// many records before it returns the first.
    pub fn connected(&mut self) {
        self.started = Instant::now();
    }

    pub fn stop(self) -> Figures {
        vec![
            ("cpu_seconds", cpu_seconds() - self.cpu_seconds),
            ("seconds", self.started.elapsed().as_secs_f64()),
        ]
    }
}

/// For each record, when something has happened to it.
pub struct Times(Vec<OnceLock<Instant>>);

impl Times {
    pub fn mark(&self, number: u64) {
        if let Some(time) = self.0.get(number as usize) {
            time.get_or_init(Instant::now);
        }
    }
}

pub struct Timeline {
    pub sent: Times,
    pub acknowledged: Times,
    pub received: Times,
}

impl Timeline {
    pub fn new(job: &Job) -> Timeline {
        let times = || Times(vec![OnceLock::new(); job.records as usize]);
        Timeline { sent: times(), acknowledged: times(), received: times() }
    }

    /// Waits until the first record was received, so that both clients are connected.
    pub fn wait_for_first(&self, patience: Duration) -> Result<()> {
        let started = Instant::now();
        while self.received.0.first().and_then(OnceLock::get).is_none() {
            if started.elapsed() > patience {
                return Err("the first record was not received".into());
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }

    pub fn figures(&self) -> Result<Figures> {
        let [ack_p50, ack_p99] =
            self.percentiles(&self.acknowledged).ok_or("a record was not acknowledged")?;
        let [receive_p50, receive_p99] =
            self.percentiles(&self.received).ok_or("a record was not received")?;
        Ok(vec![
            ("ack_p50", ack_p50),
            ("ack_p99", ack_p99),
            ("receive_p50", receive_p50),
            ("receive_p99", receive_p99),
        ])
    }

    /// p50 and p99 in milliseconds, without the first fifth of the records.
    fn percentiles(&self, ends: &Times) -> Option<[f64; 2]> {
        let spans = self.sent.0.iter().zip(&ends.0).map(|(sent, end)| Some(*end.get()? - *sent.get()?));
        let mut spans = spans.collect::<Option<Vec<Duration>>>()?.split_off(ends.0.len() / 5);
        spans.sort_unstable();
        Some([50, 99].map(|percent| spans[spans.len() * percent / 100].as_secs_f64() * 1e3))
    }
}
