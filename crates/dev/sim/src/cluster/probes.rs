//! Closed connections and probes, by which controllers find dead brokers. No live broker may be among them.

use std::collections::BTreeSet;

use klamm_base::Mono;
use klamm_node::{
    Failover, ListenerRole, LogEvent, MetadataEvent, Node, PROBE_TIMEOUT_MS, Phase, Probe, ProbeOutcome,
};

use super::Cluster;
use super::member::node_at;
use super::network::End;

/// The probes of all controllers.
#[derive(Default)]
pub struct Probes {
    /// Machines that do not even refuse connections.
    pub without_power: BTreeSet<i32>,
    in_flight: Vec<InFlight>,
}

struct InFlight {
    from: i32,
    probe: Probe,
    /// `None` on the way to the broker.
    outcome: Option<ProbeOutcome>,
    arrives: Mono,
    times_out: Mono,
}

impl InFlight {
    fn next(&self) -> Mono {
        self.arrives.min(self.times_out)
    }
}

impl Probes {
    /// Indexes of the probes that arrive or time out.
    pub fn ready(&self, now: Mono) -> impl Iterator<Item = usize> {
        (0..self.in_flight.len()).filter(move |index| self.in_flight[*index].next() <= now)
    }

    pub fn next_deadline(&self) -> Mono {
        self.in_flight.iter().map(InFlight::next).min().unwrap_or(Mono::NEVER)
    }

    pub fn process_ended(&mut self, node: i32) {
        self.in_flight.retain(|probe| probe.from != node);
    }
}

impl Cluster {
    pub(super) fn report_closed_connections(&mut self) {
        for (id, connection) in std::mem::take(&mut self.network.closed) {
            let machine = &self.machines[&id];
            if let Some(node) = machine.node() {
                Failover(node).connection_closed(&connection, machine.read_clocks(self.now));
            }
        }
    }

    pub(super) fn send_probes(&mut self, from: i32, node: &Node) {
        for probe in Failover(node).take_probes() {
            let now = self.now.mono;
            let to = End::Node(node_at(&probe.address.host));
            let arrives = self.network.arrival(End::Node(from), to, now, &mut self.rng);
            let times_out = now.plus_ms(PROBE_TIMEOUT_MS.into());
            self.probes.in_flight.push(InFlight { from, probe, outcome: None, arrives, times_out });
        }
    }

    /// A probe arrives at the broker or back at the controller, or it times out.
    pub(super) fn advance_probe(&mut self, index: usize) {
        let flight = self.probes.in_flight.remove(index);
        match flight.outcome {
            _ if flight.times_out <= self.now.mono => self.end_probe(flight, ProbeOutcome::NoAnswer),
            Some(outcome) => self.end_probe(flight, outcome),
            None => self.answer_probe(flight),
        }
    }

    fn answer_probe(&mut self, flight: InFlight) {
        let now = self.now.mono;
        let broker = node_at(&flight.probe.address.host);
        let accepts =
            self.machines[&broker].is_listening(ListenerRole::Broker) && self.network.refused_until <= now;
        let outcome = Some(if accepts { ProbeOutcome::Accepted } else { ProbeOutcome::Refused });
        let arrives = match self.probes.without_power.contains(&broker) {
            true => Mono::NEVER,
            false => self.network.arrival(End::Node(broker), End::Node(flight.from), now, &mut self.rng),
        };
        self.probes.in_flight.push(InFlight { outcome, arrives, ..flight });
    }

    fn end_probe(&mut self, flight: InFlight, outcome: ProbeOutcome) {
        let machine = &self.machines[&flight.from];
        if let Some(node) = machine.node() {
            Failover(node).probed(flight.probe, outcome, machine.read_clocks(self.now));
        }
        self.look_after(flight.from);
    }

    /// Checks that the process of a broker that is fenced as dead has ended, or has ended its controlled shutdown.
    pub(super) fn check_fencing(&mut self, event: &LogEvent) {
        let LogEvent::Metadata(MetadataEvent::BrokerDead(dead)) = event else { return };
        self.outcome.fast_failovers += 1;
        let is_live = self.machines[&dead.id].node().is_some_and(|node| {
            let epoch = node.image().cluster.broker(dead.id).map(|own| own.epoch);
            // Before the recovery, the image may have the registration of the previous process.
            (Phase::Recovery..Phase::Stopped).contains(&node.phase()) && epoch == Some(dead.epoch)
        });
        // A firewall that resets connections and refuses new ones looks the same as a dead process.
        // A refusal may still be on its way when the firewall opens.
        let until = self.network.refused_until;
        let is_refused = until > Mono::ZERO && self.now.mono < until.plus_ms(PROBE_TIMEOUT_MS.into());
        assert!(!is_live || is_refused, "broker {} runs in epoch {}: {event}", dead.id, dead.epoch);
    }
}
