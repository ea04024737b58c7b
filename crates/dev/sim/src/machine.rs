//! A simulated machine: a disk, clocks, and at most one process with a node.
//!
//! Each call does one piece of the work that the server's threads share. The caller chooses their order: a
//! [`Cluster`](crate::cluster) by its seed, a [`SimNode`](crate::SimNode) always the same one.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use bytes::Bytes;
use klamm_base::rng::{Rng, SeededRng};
use klamm_base::{Mono, Now, Uuid};
use klamm_log::disk::sim::{Faults, SimDisk};
use klamm_log::{Disk, LogDir, MetaProperties, MetadataDir, SnapshotId, Writes};
use klamm_metadata::bootstrap::{Format, FormatQuorum};
use klamm_node::{
    Cleaner, Connection, Node, NodeFault, NodeOptions, OneWorker, PeerResponse, Phase, Recipient,
    RequestOutcome, SlowWork, StartFault, WallClock,
};
use klamm_settings::Settings;

use crate::executor::{Executor, TaskId};

/// The node's data directory on the simulated disk.
pub const DIR: &str = "/data";
/// Start of the wall clock.
pub(crate) const WALL_MS: i64 = 1_700_000_000_000;
/// Maximum difference between the wall clocks of two machines in milliseconds.
const WALL_DIFFERENCE_MAX_MS: u64 = 60_000;

/// The clocks as the node reads them: `SimNode::now` as of the last call into the node.
#[derive(Clone, Debug, Default)]
pub struct SimClock(Arc<Shown>);

#[derive(Debug, Default)]
struct Shown {
    wall_ms: AtomicI64,
    mono: AtomicU64,
    micros_per_reading: AtomicU64,
}

impl SimClock {
    /// Sets the time that the node reads, in milliseconds since 1970.
    pub fn set(&self, wall_ms: i64) {
        self.0.wall_ms.store(wall_ms, Ordering::Relaxed);
    }

    /// Lets requests take time: each reading of the monotonic clock advances it, until the next call into the node.
    pub fn set_micros_per_reading(&self, micros: u64) {
        self.0.micros_per_reading.store(micros, Ordering::Relaxed);
    }
}

impl WallClock for SimClock {
    fn wall_ms(&self) -> i64 {
        self.0.wall_ms.load(Ordering::Relaxed)
    }

    fn mono(&self) -> Mono {
        Mono(self.0.mono.fetch_add(self.0.micros_per_reading.load(Ordering::Relaxed), Ordering::Relaxed))
    }
}

/// A piece of the node's work that is ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Turn {
    Timers,
    /// Polls one of the requests that have been woken.
    Request(usize),
    /// Writes appended records of a log directory.
    Write(usize),
    Sync(usize),
    SlowWork,
    /// A read that waits for the disk of a log directory.
    Read(usize),
    Background,
    Cleaner,
    /// The controlled shutdown has ended: closes the logs and ends the process.
    Stop,
}

/// The clocks of a machine.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// Microseconds of the monotonic clock in a millisecond of simulated time.
    rate: u64,
    /// Difference between the wall clock and simulated time.
    wall_ahead_ms: i64,
}

/// Both show simulated time.
impl Default for Clocks {
    fn default() -> Clocks {
        Clocks { rate: 1_000, wall_ahead_ms: 0 }
    }
}

impl Clocks {
    /// The monotonic clock differs by up to 5 % from simulated time.
    pub fn random(rng: &mut SeededRng) -> Clocks {
        Clocks { rate: 950 + rng.below(101), wall_ahead_ms: rng.below(WALL_DIFFERENCE_MAX_MS) as i64 }
    }

    /// What the clocks show.
    fn read(self, now: Now) -> Now {
        Now { mono: Mono(now.mono.0 * self.rate / 1_000), wall_ms: now.wall_ms + self.wall_ahead_ms }
    }

    /// The first simulated time at which the monotonic clock shows `shown`.
    fn when(self, shown: Mono) -> Mono {
        match shown {
            Mono::NEVER => Mono::NEVER,
            Mono(shown) => Mono(shown.saturating_mul(1_000).div_ceil(self.rate)),
        }
    }
}

struct Process {
    node: Arc<Node>,
    executor: Executor<RequestOutcome>,
    /// Set during a controlled shutdown: when the process stops without the controller's permission.
    stop_at: Option<Mono>,
}

/// A simulated disk, clock and process.
pub struct Machine {
    pub id: i32,
    pub disk: SimDisk,
    pub cluster_id: String,
    /// The id of [`DIR`]; a new disk gets another one.
    pub directory_id: Uuid,
    /// Those of the next process.
    pub settings: Settings,
    pub audit: klamm_node::Audit,
    /// Set while no process runs: when the next one starts.
    pub start_at: Mono,
    /// The disk is busy: the next sync ends after this time.
    pub busy_until: Mono,
    /// Number of a log directory whose disk hangs: it gets no write and sync turns.
    pub hanging: Option<usize>,
    /// The disk fails at one of the next operations, as planned by [`Machine::cut_power_at`].
    pub is_cut_planned: bool,
    /// A log directory has failed. A later process may find it repaired.
    pub has_failed_directory: bool,
    clocks: Clocks,
    /// The wall clock as the node reads it.
    clock: SimClock,
    process: Option<Process>,
}

impl Machine {
    /// A machine without a process.
    pub fn new(id: i32, disk: SimDisk, cluster_id: &str, settings: Settings, clocks: Clocks) -> Machine {
        Machine {
            id,
            disk,
            cluster_id: cluster_id.to_owned(),
            directory_id: Uuid::default(),
            audit: klamm_node::Audit::default(),
            settings,
            start_at: Mono::ZERO,
            busy_until: Mono::ZERO,
            hanging: None,
            is_cut_planned: false,
            has_failed_directory: false,
            clocks,
            clock: SimClock::default(),
            process: None,
        }
    }

    /// Formats the data directory on a new disk, as `kafka-storage format` does.
    pub fn format(&mut self, directory_id: Uuid, quorum: FormatQuorum) {
        self.directory_id = directory_id;
        format_log_dir(&self.disk, DIR, &self.cluster_id, self.id, directory_id);
        let disk: Arc<dyn Disk> = Arc::new(self.disk.clone());
        let formatted = Format::latest(quorum).check().expect("the newest release goes with itself");
        let metadata = MetadataDir::open(disk.clone(), Path::new(DIR)).expect("a new disk takes a directory");
        let id = SnapshotId { end_offset: 0, epoch: 0 };
        metadata.write_snapshot(id, &formatted.snapshot(WALL_MS), 1).expect("a new disk takes a file");
        disk.sync_dir(Path::new("/")).expect("a new disk syncs");
    }

    pub fn node(&self) -> Option<&Arc<Node>> {
        self.process.as_ref().map(|process| &process.node)
    }

    /// Starts a process.
    ///
    /// # Errors
    /// [`StartFault`]
    pub fn start(&mut self, rng: SeededRng, now: Now) -> Result<(), StartFault> {
        assert!(self.process.is_none(), "node {} is already running", self.id);
        let now = self.read_clocks(now);
        let node = Node::open(NodeOptions {
            audit: self.audit.clone(),
            disk: Arc::new(self.disk.clone()),
            settings: self.settings.clone(),
            rng: Box::new(rng),
            workers: Box::new(OneWorker),
            clock: Box::new(self.clock.clone()),
            now,
        })?;
        self.process = Some(Process { node, executor: Executor::default(), stop_at: None });
        Ok(())
    }

    /// Sets the clock that the node reads, and returns what its callers pass to it.
    pub fn read_clocks(&self, now: Now) -> Now {
        let shown = self.clocks.read(now);
        self.clock.set(shown.wall_ms);
        self.clock.0.mono.store(shown.mono.0, Ordering::Relaxed);
        shown
    }

    /// Sets the wall clock forward.
    pub fn skip_wall_clock(&mut self, ms: i64) {
        self.clocks.wall_ahead_ms += ms;
    }

    /// The wall clock that the node reads.
    pub fn clock(&self) -> SimClock {
        self.clock.clone()
    }

    /// The work that is ready, in a fixed order.
    pub fn ready(&self, now: Mono) -> Vec<Turn> {
        let Some(Process { node, executor, stop_at }) = &self.process else { return Vec::new() };
        let directories = self.working(node);
        let writes = directories.clone().filter(|dir| node.write_work(*dir, Writes::All)).map(Turn::Write);
        let syncs = directories.filter(|dir| self.busy_until <= now && node.sync_work(*dir)).map(Turn::Sync);
        let reads = self.working(node).filter(|dir| node.reads(*dir).has_work()).map(Turn::Read);
        let must_stop = stop_at.is_some_and(|at| node.phase() == Phase::Stopped || at <= now);
        let requests = (0..executor.woken()).map(Turn::Request);
        let others = [
            (self.clocks.when(node.next_deadline()) <= now, Turn::Timers),
            (node.slow_work().has_work(), Turn::SlowWork),
            (node.background_work(), Turn::Background),
            (Cleaner(node).has_work(), Turn::Cleaner),
            (must_stop, Turn::Stop),
        ];
        let others = others.into_iter().filter_map(|(is_ready, turn)| is_ready.then_some(turn));
        writes.chain(syncs).chain(reads).chain(requests).chain(others).collect()
    }

    /// The log directories that do not hang.
    fn working(&self, node: &Node) -> impl Iterator<Item = usize> + Clone + use<> {
        let hanging = self.hanging;
        (0..node.directories()).filter(move |dir| Some(*dir) != hanging)
    }

    /// When there is work without an event from outside.
    pub fn next_deadline(&self) -> Mono {
        match &self.process {
            Some(Process { node, stop_at, .. }) => {
                let has_syncs = self.working(node).any(|dir| node.sync_work(dir));
                let sync = if has_syncs { self.busy_until } else { Mono::NEVER };
                self.clocks.when(node.next_deadline()).min(stop_at.unwrap_or(Mono::NEVER)).min(sync)
            }
            None => self.start_at,
        }
    }

    /// Does one piece of work; false if there was none.
    pub fn turn(&mut self, turn: Turn, now: Now) -> bool {
        let now = self.read_clocks(now);
        let is_cut_planned = self.is_cut_planned;
        let Some(Process { node, executor, .. }) = &mut self.process else { return false };
        match turn {
            Turn::Timers => node.advance(now),
            Turn::Request(index) => executor.poll_woken(index),
            Turn::Write(dir) => return node.write_turn(dir, Writes::All, now),
            Turn::Sync(dir) => return node.sync_turn(dir, now),
            Turn::SlowWork => return node.slow_work().take().map(SlowWork::run).is_some(),
            Turn::Read(dir) => return node.reads(dir).take().map(SlowWork::run).is_some(),
            Turn::Background => return node.background_turn(now),
            Turn::Cleaner => return Cleaner(node).turn_and_compact(now),
            Turn::Stop => {
                let stopped = self.stop(now);
                assert!(
                    stopped.is_ok() || is_cut_planned,
                    "node {} cannot stop: {:?}",
                    self.id,
                    stopped.err().map(|fault| fault.to_string())
                );
            }
        }
        true
    }

    /// One turn of every writer, every sync, the reads and the slow work; false when there was nothing to do.
    pub fn write(&mut self, now: Now) -> bool {
        let Some(node) = self.node().cloned() else { return false };
        let mut wrote = false;
        for dir in self.working(&node) {
            wrote |= node.write_work(dir, Writes::All) && self.turn(Turn::Write(dir), now);
            wrote |= node.sync_work(dir) && self.turn(Turn::Sync(dir), now);
            wrote |= self.turn(Turn::Read(dir), now);
        }
        wrote | self.turn(Turn::SlowWork, now)
    }

    /// Runs writers, syncs and requests until all of them wait for time to pass or for a client.
    pub fn settle(&mut self, now: Now) {
        self.read_clocks(now);
        loop {
            let wrote = self.write(now);
            let polled = self.process.as_mut().is_some_and(|process| process.executor.turn());
            if !wrote && !polled {
                return;
            }
        }
    }

    /// Serves a request; its future is polled once.
    pub fn serve(&mut self, connection: &Arc<Connection>, frame: Bytes, now: Now) -> Option<TaskId> {
        let now = self.read_clocks(now);
        let process = self.process.as_mut()?;
        Some(process.executor.spawn(process.node.handle(connection, frame, now)))
    }

    /// Passes the response of another node to this node.
    pub fn deliver(&self, recipient: Recipient, response: PeerResponse, now: Now) {
        let now = self.read_clocks(now);
        if let Some(node) = self.node() {
            node.deliver(recipient, response, now);
        }
    }

    /// The response to a request, if it is complete.
    pub fn take_outcome(&mut self, task: TaskId) -> Option<RequestOutcome> {
        self.process.as_mut()?.executor.take(task)
    }

    pub fn is_waiting(&self, task: TaskId) -> bool {
        self.process.as_ref().is_some_and(|process| process.executor.is_waiting(task))
    }

    /// Drops a request whose connection is closed.
    pub fn drop_task(&mut self, task: TaskId) {
        if let Some(process) = &mut self.process {
            process.executor.drop_task(task);
        }
    }

    /// Begins a clean stop. Without the controller's permission the process stops at `stop_at`.
    pub fn begin_stop(&mut self, stop_at: Mono, now: Now) {
        let now = self.read_clocks(now);
        if let Some(process) = &mut self.process {
            process.node.begin_controlled_shutdown(now);
            process.stop_at = Some(stop_at);
        }
    }

    pub fn is_stopping(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.stop_at.is_some())
    }

    /// Closes the logs and ends the process, after a controlled shutdown.
    ///
    /// # Errors
    /// [`NodeFault`]
    pub fn stop(&mut self, now: Now) -> Result<(), NodeFault> {
        let Some(Process { node, mut executor, .. }) = self.process.take() else { return Ok(()) };
        executor.clear();
        node.prepare_stop();
        node.stop(now)
    }

    /// The process ends by itself.
    pub fn exit(&mut self) {
        self.process = None;
    }

    /// Ends the process as SIGKILL does: unsynced writes survive.
    pub fn kill(&mut self) {
        // The disk first, so that the dropped node cannot write to it.
        self.disk.kill();
        self.process = None;
        self.is_cut_planned = false;
    }

    /// Cuts the power: `seed` decides which unsynced data survives.
    pub fn cut_power(&mut self, seed: u64) {
        self.disk.power_cut(seed);
        self.process = None;
        self.is_cut_planned = false;
    }

    /// Lets the disk fail at its `count`th operation from now on. The caller cuts the power when the node has noticed.
    pub fn cut_power_at(&mut self, count: u64) {
        let power_cut_at = Some(self.disk.operations() + count);
        self.disk.set_faults(Faults { power_cut_at, ..Faults::default() });
        self.is_cut_planned = true;
    }

    /// Everything in a log directory fails from now on.
    pub fn fail_directory(&mut self, dir: &str) {
        let failing = BTreeSet::from([PathBuf::from(dir)]);
        self.disk.set_faults(Faults { failing, ..Faults::default() });
        self.has_failed_directory = true;
    }

    /// The next process can use all directories.
    pub fn repair_directories(&mut self) {
        if self.has_failed_directory {
            self.disk.set_faults(Faults::default());
            self.has_failed_directory = false;
        }
    }
}

/// Formats a log directory without the metadata log.
pub fn format_log_dir(disk: &SimDisk, dir: &str, cluster_id: &str, node_id: i32, directory_id: Uuid) {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let dir = LogDir::open(disk.clone(), dir).expect("a new disk takes a directory");
    let meta = MetaProperties {
        version: 1,
        cluster_id: Some(cluster_id.to_owned()),
        node_id: Some(node_id),
        directory_id: Some(directory_id),
    };
    dir.write_meta_properties(&meta, WALL_MS).expect("a new disk takes a file");
    disk.sync_dir(Path::new("/")).expect("a new disk syncs");
}
