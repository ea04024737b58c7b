//! Events of the simulated brokers. Responses reach them at once.

use klamm_base::rng::Rng;
use klamm_base::{Mono, Uuid};
use klamm_metadata::{Probe, ProbeOutcome};
use klamm_wire::BrokerHeartbeatRequest;

use super::host::{Link, Process};
use super::world::{Event, World};

const HEARTBEAT_INTERVAL_MS: i64 = 2_000;

impl World<'_> {
    pub fn start(&mut self, id: i32) {
        let (number, watch) = (self.next_number(), self.template.watches.get(id as usize - 1).cloned());
        let listens_from = Mono::NEVER;
        self.host(id).process = Some(Process { number, epoch: None, link: None, listens_from, watch });
        let at = self.within(500);
        self.schedule_for(at, id, Event::Send);
        self.follow(id);
    }

    /// Sends the next request to the active controller, on a new connection if there is none.
    pub fn send(&mut self, id: i32) {
        self.schedule_for(self.now.plus_ms(HEARTBEAT_INTERVAL_MS), id, Event::Send);
        let Some(controller) = self.active.as_ref().map(|(id, _)| *id) else { return };
        let new = Link { controller, number: self.next_number() };
        let process = self.process(id).expect("it sends");
        let link = process.link.filter(|link| link.controller == controller).unwrap_or(new);
        process.link = Some(link);
        let Process { number, epoch, .. } = *process;
        let at = self.arrival([id, controller]);
        self.schedule_for(at, controller, Event::Request { broker: id, process: number, link, epoch });
        // The request times out.
        if at > self.now.plus_ms(HEARTBEAT_INTERVAL_MS) {
            self.disconnect(id);
        }
    }

    /// Closes a broker's connection. The controller may notice it before it decides the last request.
    pub fn disconnect(&mut self, id: i32) {
        if let Some(link) = self.process(id).and_then(|process| process.link.take()) {
            let at = self.arrival([id, link.controller]);
            self.schedule_for(at, link.controller, Event::Closed(link));
        }
    }

    pub fn register(&mut self, id: i32, process: u64, link: Link) {
        let mut request = self.template.registration.clone();
        (request.broker_id, request.log_dirs[0]) = (id, Uuid([0x10 + id as u8; 16]));
        request.incarnation_id = Uuid(u128::from(process).to_be_bytes());
        request.listeners[0].port += id as u16;
        let now = self.now;
        let Some(Ok(decision)) = self.controller(link.controller).map(|it| it.register_broker(&request, now))
        else {
            return;
        };
        let response = self.append(decision);
        if let Some(process) = self.process(id).filter(|it| it.number == process) {
            process.epoch = Some(response.broker_epoch);
        }
    }

    pub fn heartbeat(&mut self, id: i32, epoch: i64, link: Link) {
        self.note_heartbeat(id, epoch, link);
        let request = BrokerHeartbeatRequest {
            broker_id: id,
            broker_epoch: epoch,
            current_metadata_offset: i64::MAX,
            want_fence: false,
            ..Default::default()
        };
        let now = self.now;
        let Some(decided) = self.controller(link.controller).map(|it| it.heartbeat(&request, now)) else {
            return;
        };
        let is_stale = decided.map(|decision| self.append(decision)).is_err();
        let max_ms = if self.rng.below(3) == 0 { 3_000 } else { 20 };
        let opens = self.within(max_ms);
        if let Some(process) = self.process(id).filter(|it| it.epoch == Some(epoch)) {
            match is_stale {
                // A late registration of an earlier process has replaced its own.
                true => process.epoch = None,
                false => process.listens_from = process.listens_from.min(opens),
            }
        }
    }

    /// A probe arrives at a broker's host.
    pub fn answer(&mut self, probe: Probe, (from, process): (i32, u64), times_out: Mono) {
        let (now, broker) = (self.now, probe.broker_id);
        let (outcome, at) = (self.host(broker).answer(now), self.arrival([broker, from]));
        if outcome == ProbeOutcome::Refused && self.process(broker).is_some() {
            self.count("refusals by live brokers");
        }
        let outcome = if at < times_out { outcome } else { ProbeOutcome::NoAnswer };
        self.schedule(at.min(times_out), (from, Some(process)), Event::Probed(probe, outcome));
    }
}
