//! The faults of a run, and its end: a kill in a cluster without other faults.

use klamm_base::Mono;
use klamm_base::rng::Rng;

use super::controllers::ELECTION_MS;
use super::host::Address;
use super::world::{Event, NODES, World};

const FAULTS: usize = 16;
/// Maximum duration of a fault in milliseconds. The session timeout has 9000 ms.
const FAULT_MAX_MS: u64 = 12_000;
/// Maximum time in milliseconds from a kill until the broker is fenced, without an election.
const FAILOVER_MS: u64 = 150;

impl World<'_> {
    pub fn run_with_faults(&mut self) {
        self.run_until(Mono::ZERO.plus_ms(2_500));
        for _ in 0..FAULTS {
            // Many faults meet in the moments in which a controller probes.
            let max_ms = if self.rng.below(2) == 0 { 100 } else { 3_000 };
            let next = self.within(max_ms);
            self.run_until(next);
            let id = 1 + self.rng.below(NODES as u64) as i32;
            let name = self.cause_fault(id);
            self.count(name);
        }
    }

    /// Returns the name of the fault. Many come with the end of the broker's connection.
    fn cause_fault(&mut self, id: i32) -> &'static str {
        let (until, now, kind) = (self.within(FAULT_MAX_MS), self.now, self.rng.below(10));
        if self.rng.below(2) == 0 {
            self.disconnect(id);
            self.count("resets");
        }
        let host = self.host(id);
        match kind {
            0 | 1 => host.paused_until = until,
            2 | 3 => host.cut_until = until,
            4 | 5 => host.slow_until = until,
            // Only once: two reloads could refuse two probes in a row.
            6 if host.refuses_until == Mono::ZERO => host.refuses_until = now.plus_ms(40),
            7 | 8 => self.end_process(id, true),
            _ => self.begin_election(),
        }
        match kind {
            0 | 1 => "pauses",
            2 | 3 => "broken links",
            4 | 5 => "slow brokers",
            7 | 8 => "kills",
            _ => "elections and reloads",
        }
    }

    fn end_process(&mut self, id: i32, starts_again: bool) {
        self.disconnect(id);
        let (lingers_until, now) = (self.within(20), self.now);
        let host = self.host(id);
        let Some(process) = host.process.take() else { return };
        if process.listens_from <= now {
            host.lingers_until = lingers_until;
        }
        if self.controller(id).is_some() {
            self.begin_election();
        }
        if starts_again {
            let at = self.within(3_000).max(lingers_until);
            self.schedule(at, (id, None), Event::Start);
        }
    }

    /// Lets all faults end, and kills a broker whose address leads to it.
    pub fn kill_in_quiet_cluster(&mut self) {
        self.recover();
        let first = self.rng.below(NODES as u64) as i32;
        let mut ids = (0..NODES).map(|step| 1 + (first + step) % NODES);
        let Some(id) = ids.find(|id| self.host(*id).address == Address::Direct) else { return };
        let is_active_controller = self.controller(id).is_some();
        if is_active_controller {
            self.count("dead active controllers");
        }
        self.end_process(id, false);
        let max_ms = FAILOVER_MS + if is_active_controller { ELECTION_MS } else { 0 };
        self.run_until(self.now.plus_ms(max_ms as i64));
        assert!(!self.images.latest().cluster.is_active(id), "seed {}: broker {id} is not fenced", self.seed);
    }

    /// Waits until all brokers listen, and until all controllers have probed them since.
    fn recover(&mut self) {
        let limit = self.now.plus_ms(60_000);
        while !(1..=NODES).all(|id| self.is_serving(id)) {
            assert!(self.now < limit, "seed {}: the cluster does not recover", self.seed);
            self.run_until(self.now.plus_ms(1_000));
        }
        self.run_until(self.now.plus_ms(11_000));
    }

    fn is_serving(&mut self, id: i32) -> bool {
        let (now, is_active) = (self.now, self.images.latest().cluster.is_active(id));
        let host = self.host(id);
        let has_faults = now < host.paused_until.max(host.cut_until).max(host.slow_until);
        is_active && !has_faults && host.process.as_ref().is_some_and(|it| it.listens_from <= now)
    }
}
