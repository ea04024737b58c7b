//! Events of the simulated controllers: what a node does with its [`Controller`] and its [`BrokerWatch`].

use klamm_base::Mono;
use klamm_base::rng::Rng;
use klamm_metadata::{
    BrokerWatch, Controller, Decision, LogBatch, MetadataRecord, PROBE_TIMEOUT_MS, Probe, ProbeOutcome,
};

use super::host::Link;
use super::world::{CONTROLLERS, Event, World};

/// Maximum time in milliseconds from the end of an active controller until another one is active.
pub const ELECTION_MS: u64 = 100;

impl World<'_> {
    /// The controller of a node, if it is the active one.
    pub fn controller(&mut self, id: i32) -> Option<&mut Controller> {
        self.active.as_mut().filter(|(active, _)| *active == id).map(|(_, controller)| controller)
    }

    fn watch(&mut self, id: i32) -> Option<&mut BrokerWatch> {
        self.process(id)?.watch.as_mut()
    }

    /// The active controller resigns or has ended.
    pub fn begin_election(&mut self) {
        if let Some((id, _)) = self.active.take() {
            self.follow(id);
            let at = self.within(ELECTION_MS);
            self.schedule(at, (id, None), Event::Elect);
        }
    }

    pub fn elect(&mut self) {
        let running: Vec<i32> = (1..=CONTROLLERS).filter(|id| self.process(*id).is_some()).collect();
        if running.is_empty() {
            return self.schedule(self.now.plus_ms(500), (1, None), Event::Elect);
        }
        let (id, epoch) = (running[self.rng.below(running.len() as u64) as usize], self.next_number() as i32);
        let activated = Controller::activate(self.template.options.clone(), epoch, 0, &self.images, self.now);
        self.active = Some((id, activated.expect("the log is sound").0));
        self.follow(id);
    }

    /// Appends and commits records. The other controllers copy them later.
    pub fn append<R>(&mut self, decision: Decision<R>) -> R {
        if decision.records.is_empty() {
            return decision.response;
        }
        let records: Vec<MetadataRecord> = decision.records.into_iter().map(|it| it.record).collect();
        let (active, controller) = self.active.as_mut().expect("it has decided");
        let (active, base_offset) = (*active, self.images.next_offset());
        let last_offset = base_offset + records.len() as i64 - 1;
        let batch = LogBatch {
            base_offset,
            last_offset,
            epoch: controller.epoch(),
            append_time_ms: 0,
            records: &records,
        };
        self.images.append(&batch).expect("sound");
        self.images.commit(last_offset + 1);
        controller.update(&self.images);
        self.follow(active);
        for standby in (1..=CONTROLLERS).filter(|id| *id != active) {
            let at = self.arrival([active, standby]);
            self.schedule_for(at, standby, Event::Follow);
        }
        decision.response
    }

    pub fn follow(&mut self, id: i32) {
        let (image, epoch, now) =
            (self.images.latest().clone(), self.controller(id).map(|it| it.epoch()), self.now);
        if let Some(watch) = self.watch(id) {
            watch.follow(&image.cluster, epoch, now);
        }
        self.arm_timers(id);
    }

    pub fn note_heartbeat(&mut self, broker: i32, epoch: i64, link: Link) {
        let Some(number) = self.watch(link.controller).and_then(|watch| watch.heartbeat(broker, epoch))
        else {
            return;
        };
        if self.links.insert(link, Some(number)) == Some(None) {
            self.closed(link);
        }
    }

    pub fn closed(&mut self, link: Link) {
        let (heartbeat, now) = (self.links.insert(link, None).flatten(), self.now);
        if let Some((heartbeat, watch)) = heartbeat.zip(self.watch(link.controller)) {
            watch.connection_closed(heartbeat, now);
        }
    }

    pub fn arm_timers(&mut self, id: i32) {
        let sessions = self.controller(id).map_or(Mono::NEVER, |controller| controller.next_deadline());
        let Some(process) = self.process(id) else { return };
        let (number, probes) = (process.number, process.watch.as_ref().map(BrokerWatch::next_deadline));
        let next = sessions.min(probes.unwrap_or(Mono::NEVER));
        let armed = self.timers.entry(number).or_insert(Mono::NEVER);
        if next < *armed {
            *armed = next;
            self.schedule_for(next, id, Event::Timers);
        }
    }

    pub fn run_timers(&mut self, id: i32) {
        let (now, process) = (self.now, self.process(id).expect("it runs").number);
        if self.timers[&process] > now {
            return;
        }
        self.timers.insert(process, Mono::NEVER);
        while let Some(decision) = self.controller(id).and_then(|controller| controller.advance(now)) {
            if self.append(decision).is_some() {
                self.count("expired sessions");
            }
        }
        while let Some(probe) = self.watch(id).and_then(|watch| watch.next_probe(now)) {
            self.count("probes");
            let (broker, times_out) = (probe.broker_id, now.plus_ms(PROBE_TIMEOUT_MS.into()));
            let at = self.arrival([id, broker]).min(times_out);
            self.schedule(at, (broker, None), Event::Probe { probe, from: id, process, times_out });
        }
    }

    pub fn probed(&mut self, id: i32, probe: Probe, outcome: ProbeOutcome) {
        let (now, seed) = (self.now, self.seed);
        let Some(dead) = self.watch(id).and_then(|watch| watch.probed(probe, outcome, now)) else { return };
        assert!(!self.host(dead.id).runs_in(dead.epoch), "seed {seed}: {dead:?} runs at {now:?}");
        let decision = self.controller(id).and_then(|controller| controller.fence_dead(&dead));
        self.append(decision.unwrap_or_else(|| panic!("seed {seed}: node {id} does not fence {dead:?}")));
        self.count("dead brokers");
    }
}
