//! Rings of samples: the traffic of an hour (12 kB), and the disk usage of a day (12 kB for each log directory).
//!
//! The main thread sums the counters of the partitions. A disk is measured by its own writer thread, so a disk that
//! hangs delays nothing else. Stored times are monotonic, and become wall times when they are read.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::Mono;
use klamm_base::lock::Mutex;
use klamm_console::node::{DiskHistory, DiskSample, NodeHistory, SPAN_MS, STEP_MS, TrafficSample};
use klamm_log::disk::real::RealDisk;
use klamm_node::Services;

use klamm_server::host::work::Work;

/// One more than the steps of the span, and one for the step in progress.
const TRAFFIC_SAMPLES_MAX: usize = (SPAN_MS / STEP_MS) as usize + 2;
/// Number of traffic samples for each disk sample: two minutes.
const DISK_EVERY: usize = 12;
const DISK_SAMPLES_MAX: usize = 720;

pub struct Samples {
    work: Arc<Work>,
    traffic: Mutex<VecDeque<TrafficSample>>,
    /// The samples of each log directory, by its number.
    disks: Vec<Arc<Disk>>,
}

struct Disk {
    path: PathBuf,
    /// The samples, and the number of free bytes at the last one.
    samples: Mutex<(VecDeque<DiskSample>, u64)>,
}

impl Samples {
    pub fn new(work: Arc<Work>) -> Samples {
        let in_use = work.node.directory_metrics().into_iter().take(work.node.directories());
        let disks =
            in_use.map(|directory| Arc::new(Disk { path: directory.path, samples: Mutex::default() }));
        Samples { disks: disks.collect(), traffic: Mutex::default(), work }
    }

    /// Samples are taken at the times of the chart's points, so that these need no interpolation.
    pub async fn take_regularly(self: Arc<Samples>) {
        loop {
            self.measure_disks();
            for _ in 0..DISK_EVERY {
                let sample = self.traffic_now();
                push(&mut self.traffic.lock(), sample, TRAFFIC_SAMPLES_MAX);
                let pause_ms = STEP_MS - self.work.clock.now().wall_ms.rem_euclid(STEP_MS);
                tokio::time::sleep(Duration::from_millis(pause_ms.unsigned_abs())).await;
            }
        }
    }

    fn traffic_now(&self) -> TrafficSample {
        let counts = Services(&self.work.node).counts();
        let time_ms = self.work.clock.mono().ms_since(Mono::ZERO);
        TrafficSample {
            time_ms,
            bytes_in: counts.bytes_in,
            bytes_out: counts.bytes_out,
            records_in: counts.messages_in,
        }
    }

    fn measure_disks(&self) {
        for (dir, disk) in self.disks.iter().cloned().enumerate() {
            let clock = self.work.clock;
            self.work.on_writer(dir, move || disk.measure(clock.mono()));
        }
    }

    pub fn history(&self) -> NodeHistory {
        let now = self.work.clock.now();
        let node_id = self.work.node.settings().identity.node_id;
        let start_ms = now.wall_ms - now.mono.ms_since(Mono::ZERO);
        let mut traffic = Vec::from(self.traffic.lock().clone());
        traffic.push(self.traffic_now());
        traffic.iter_mut().for_each(|sample| sample.time_ms += start_ms);
        NodeHistory {
            node_id,
            traffic,
            disks: self.disks.iter().map(|disk| disk.history(start_ms)).collect(),
        }
    }
}

impl Disk {
    /// A disk that cannot be measured gets no sample.
    fn measure(&self, now: Mono) {
        let Ok(space) = RealDisk::shared().space(&self.path) else { return };
        let time_ms = now.ms_since(Mono::ZERO);
        let used_bytes = space.total.saturating_sub(space.usable);
        let (samples, free_bytes) = &mut *self.samples.lock();
        push(samples, DiskSample { time_ms, used_bytes }, DISK_SAMPLES_MAX);
        *free_bytes = space.usable;
    }

    fn history(&self, start_ms: i64) -> DiskHistory {
        let (mut samples, free_bytes) = self.samples.lock().clone();
        samples.iter_mut().for_each(|sample| sample.time_ms += start_ms);
        DiskHistory::new(self.path.display().to_string(), samples.make_contiguous(), free_bytes)
    }
}

fn push<T>(ring: &mut VecDeque<T>, sample: T, len_max: usize) {
    if ring.len() == len_max {
        ring.pop_front();
    }
    ring.reserve_exact(len_max - ring.len());
    ring.push_back(sample);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_keeps_the_samples_of_a_day() {
        let dir = tempfile::tempdir().expect("a directory");
        let disk = Disk { path: dir.path().to_owned(), samples: Mutex::default() };
        (0..1_000).for_each(|number| disk.measure(Mono::ZERO.plus_ms(number)));
        drop(dir);
        disk.measure(Mono::ZERO.plus_ms(5_000));
        let (samples, _) = &*disk.samples.lock();
        let times = (samples[0].time_ms, samples[DISK_SAMPLES_MAX - 1].time_ms);
        assert_eq!((samples.capacity(), times), (DISK_SAMPLES_MAX, (280, 999)));
    }
}
