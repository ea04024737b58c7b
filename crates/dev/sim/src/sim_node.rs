//! One machine with a node, whose disk, time and requests a script controls.
//!
//! Everything that needs no time happens in a fixed order. The clock moves only on request.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::rng::{Rng, SeededRng, random_uuid};
use klamm_base::{Mono, Now};
use klamm_log::disk::sim::SimDisk;
use klamm_metadata::bootstrap::FormatQuorum;
use klamm_node::{Cleaner, Connection, ListenerRole, Node, Phase, Principal, RequestOutcome, StartFault};
use klamm_settings::Settings;

use crate::executor::TaskId;
use crate::machine::{Clocks, DIR, Machine, WALL_MS};
use crate::store::SimStore;

/// Port of the broker's listener in metadata responses.
pub const PORT: u16 = 9092;
const NODE_ID: i32 = 1;

/// A node whose disk, time and requests a script controls.
pub struct SimNode {
    pub machine: Machine,
    pub now: Now,
    pub rng: SeededRng,
    pub store: SimStore,
}

impl SimNode {
    /// A machine with a formatted disk and no running node. `overrides` change the settings of `klamm dev`.
    pub fn new(seed: u64, overrides: &[(&str, &str)]) -> SimNode {
        let mut rng = SeededRng::new(seed);
        let cluster_id = random_uuid(&mut rng).to_string();
        let mut sim = SimNode::with(SimDisk::new(), rng, WALL_MS, overrides, &cluster_id);
        let directory_id = random_uuid(&mut sim.rng.clone());
        sim.machine.format(directory_id, FormatQuorum::Static);
        sim
    }

    /// A machine with the disk of an earlier one.
    pub fn on(disk: SimDisk, seed: u64, overrides: &[(&str, &str)], cluster_id: &str) -> SimNode {
        SimNode::with(disk, SeededRng::new(seed), WALL_MS + 10_000_000, overrides, cluster_id)
    }

    fn with(
        disk: SimDisk,
        rng: SeededRng,
        wall_ms: i64,
        overrides: &[(&str, &str)],
        cluster_id: &str,
    ) -> SimNode {
        SimNode {
            machine: Machine::new(NODE_ID, disk, cluster_id, settings(overrides), Clocks::default()),
            now: Now { mono: Mono::ZERO, wall_ms },
            rng,
            store: SimStore::new(1),
        }
    }

    /// A second process with the same settings on the same disk.
    pub fn another_process(&self) -> SimNode {
        let Machine { id, disk, cluster_id, settings, .. } = &self.machine;
        SimNode {
            machine: Machine::new(*id, disk.clone(), cluster_id, settings.clone(), Clocks::default()),
            now: self.now,
            rng: self.rng.clone(),
            store: SimStore::new(1),
        }
    }

    /// A running node.
    pub fn started(seed: u64, overrides: &[(&str, &str)]) -> SimNode {
        let mut sim = SimNode::new(seed, overrides);
        sim.start().unwrap_or_else(|fault| panic!("seed {seed}: {fault}"));
        sim
    }

    /// Replaces the overrides from the next start on.
    pub fn set_overrides(&mut self, overrides: &[(&str, &str)]) {
        self.machine.settings = settings(overrides);
    }

    /// Starts the node with the data on the disk.
    pub fn start(&mut self) -> Result<(), StartFault> {
        self.machine.start(SeededRng::new(self.rng.next_u64()), self.now)?;
        let started = self.run_until(Phase::Running);
        if started.is_err() {
            self.machine.exit();
        }
        started
    }

    /// Runs the node until it has reached `phase`. The clock advances only to the node's next deadline.
    fn run_until(&mut self, phase: Phase) -> Result<(), StartFault> {
        /// Maximum number of turns.
        const TURNS_MAX: usize = 10_000;
        let node = self.node().clone();
        for _ in 0..TURNS_MAX {
            node.advance(self.now);
            self.run();
            let is_starting = node.phase() < Phase::Running;
            while is_starting && node.phase() < Phase::Running && node.background_turn(self.now) {
                self.run();
            }
            match node.take_start_fault() {
                Some(fault) if is_starting => return Err(fault),
                _ if node.phase() >= phase || node.fault().is_some() => return Ok(()),
                _ => {}
            }
            self.set_time(node.next_deadline().max(self.now.mono));
        }
        panic!("the node is still {:?}", node.phase());
    }

    fn set_time(&mut self, mono: Mono) {
        self.now.wall_ms += mono.ms_since(self.now.mono);
        self.now.mono = mono;
    }

    pub fn node(&self) -> &Arc<Node> {
        self.machine.node().expect("no node is running")
    }

    pub fn is_running(&self) -> bool {
        self.machine.node().is_some()
    }

    /// Stops the node as SIGTERM does.
    pub fn stop(&mut self) {
        self.run();
        self.node().begin_controlled_shutdown(self.now);
        let _ = self.run_until(Phase::Stopped);
        self.store.process_ended(NODE_ID);
        self.machine.stop(self.now).unwrap_or_else(|fault| panic!("the stop failed: {fault}"));
    }

    /// Ends the node as SIGKILL does: unsynced writes survive.
    pub fn kill(&mut self) {
        self.machine.kill();
        self.store.process_ended(NODE_ID);
    }

    /// Cuts the power: the seed decides which unsynced data survives.
    pub fn power_cut(&mut self) {
        self.machine.cut_power(self.rng.next_u64());
        self.store.process_ended(NODE_ID);
    }

    /// A client's connection to the broker's listener.
    pub fn connect(&self) -> Arc<Connection> {
        self.connect_to("PLAINTEXT", ListenerRole::Broker)
    }

    pub fn connect_to(&self, listener: &str, role: ListenerRole) -> Arc<Connection> {
        let address = IpAddr::V4(Ipv4Addr::LOCALHOST);
        Arc::new(Connection::new(Principal::anonymous(), listener.into(), role, address))
    }

    /// Sends a request frame to the node; its future is polled once.
    pub fn send(&mut self, connection: &Arc<Connection>, frame: Bytes) -> TaskId {
        self.machine.serve(connection, frame, self.now).expect("no node is running")
    }

    /// The response to a request; `None` while it is pending.
    pub fn answer(&mut self, task: TaskId) -> Option<RequestOutcome> {
        self.machine.take_outcome(task)
    }

    pub fn is_waiting(&self, task: TaskId) -> bool {
        self.machine.is_waiting(task)
    }

    /// Drops a request, as when its client disconnects.
    pub fn give_up(&mut self, task: TaskId) {
        self.machine.drop_task(task);
    }

    /// Runs writers, syncs, requests and the store until all of them wait for time to pass or for a client.
    pub fn run(&mut self) {
        loop {
            self.machine.settle(self.now);
            self.machine.node().into_iter().for_each(|node| self.store.accept(NODE_ID, node, self.now.mono));
            let Some(index) = self.store.ready(self.now.mono).next() else { return };
            self.store.advance(index, self.now.mono);
        }
    }

    /// One turn of every writer, every sync and the slow work; false when there was nothing to do.
    pub fn write(&mut self) -> bool {
        self.machine.write(self.now)
    }

    /// Runs all background work: flushes, checkpoints, removals, compaction.
    pub fn background(&mut self) {
        let node = self.node().clone();
        while node.background_work() && node.background_turn(self.now)
            || Cleaner(&node).turn_and_compact(self.now)
        {}
    }

    /// Advances the clock, and runs the node at each deadline.
    pub fn advance(&mut self, ms: i64) {
        let end = self.now.mono.plus_ms(ms);
        loop {
            let next =
                self.node().next_deadline().min(self.store.next_deadline()).min(end).max(self.now.mono);
            self.set_time(next);
            self.node().advance(self.now);
            self.run();
            if next >= end {
                return;
            }
        }
    }
}

/// Settings of `klamm dev` with these changes.
fn settings(overrides: &[(&str, &str)]) -> Settings {
    let overrides: Vec<_> =
        overrides.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    Settings::dev(Path::new(DIR), PORT, PORT + 1, &overrides)
        .unwrap_or_else(|fault| panic!("the settings are refused: {fault:?}"))
}
