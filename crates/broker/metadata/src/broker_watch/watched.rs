//! What a controller knows about the process of one broker, in one broker epoch.
//!
//! ```text
//! state      event                                                 next       next probe
//! untrusted  a probe is accepted                                   trusted    in 10 s
//! untrusted  a probe fails                                         untrusted  after a growing pause, at the next address
//! trusted    the connection of the last heartbeat is closed        suspect    at once
//! trusted    this controller becomes active                        suspect    at once
//! suspect    a probe is refused                                    refused    in 50 ms
//! suspect    a probe is accepted, or has no answer                 suspect    after a growing pause, up to 250 ms
//! refused    a probe is refused: the broker is dead                untrusted
//! refused    another outcome, or the registration changes          suspect
//! suspect,   a heartbeat arrives, or this controller resigns       trusted
//! refused
//! any        no probe has been accepted for 25 s                   untrusted
//! ```
//! A broker that is fenced or in controlled shutdown is not probed: its listeners may be closed while it runs.

use std::sync::Arc;

use klamm_base::Mono;

use crate::image::{BrokerRegistration, Endpoint};

/// Pause between the probes of a broker that is not suspect.
const ROUTINE_PAUSE_MS: i64 = 10_000;
/// Time for which a refusal counts after an accepted probe. A firewall or a proxy may begin to refuse an address at any
/// time, while the broker's connections stay open. One routine probe may fail.
const TRUSTED_MS: i64 = 25_000;
/// Shortest pause. The kernel may close the listener of a process a moment after its connections.
const FIRST_PAUSE_MS: i64 = 10;
/// Longest pause between the probes of a suspect. It may die before its next heartbeat.
const SUSPECT_PAUSE_MAX_MS: i64 = 250;
/// Pause between two refusals, in which a firewall can finish a reload, and brokers can reach a new controller.
const CONFIRMATION_MS: i64 = 50;

/// How a probe has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProbeOutcome {
    Accepted,
    /// All IP addresses of the host have refused the connection.
    Refused,
    /// Anything else: a timeout, a name without addresses, an unreachable host, no file descriptors.
    NoAnswer,
}

/// The broker's connection to this controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Contact {
    /// This controller is not active, and gets no heartbeats.
    Standby,
    /// The connection of the last heartbeat is open. With the number of this heartbeat.
    Heartbeat(u64),
    Missing,
}

#[derive(Clone, Copy, Debug)]
struct InFlight {
    number: u64,
    began: Mono,
}

/// The state of the probes of one broker in one broker epoch.
#[derive(Clone, Debug)]
pub(super) struct Watched {
    registration: Arc<BrokerRegistration>,
    addresses: Vec<Endpoint>,
    /// Index of the address that is probed.
    address: usize,
    trusted_until: Mono,
    contact: Contact,
    /// The last probe of a suspect was refused.
    has_refused: bool,
    in_flight: Option<InFlight>,
    /// The probe in flight began before the current series, so its refusal does not count.
    is_outdated: bool,
    /// When the current series of probes began.
    since: Mono,
    next: Mono,
}

impl Watched {
    pub(super) fn new(
        registration: Arc<BrokerRegistration>,
        addresses: Vec<Endpoint>,
        contact: Contact,
        now: Mono,
    ) -> Watched {
        Watched {
            registration,
            addresses,
            address: 0,
            trusted_until: Mono::ZERO,
            contact,
            has_refused: false,
            in_flight: None,
            is_outdated: false,
            since: now,
            next: now,
        }
    }

    pub(super) fn epoch(&self) -> i64 {
        self.registration.epoch
    }

    pub(super) fn contact(&self) -> Contact {
        self.contact
    }

    /// Whether this state is about the same process at the same addresses. The epoch alone may repeat itself, when a
    /// registration was not committed.
    pub(super) fn is_of(&self, broker: &BrokerRegistration, addresses: &[Endpoint]) -> bool {
        let is_same_process =
            (self.epoch(), self.registration.incarnation_id) == (broker.epoch, broker.incarnation_id);
        is_same_process && self.addresses == addresses
    }

    /// Any new record about the broker begins a new series of probes.
    pub(super) fn updated(mut self, broker: &Arc<BrokerRegistration>, now: Mono) -> Watched {
        if !Arc::ptr_eq(&self.registration, broker) {
            self.registration = broker.clone();
            self.begin(self.contact, now);
        }
        self
    }

    /// Begins a new series of probes.
    pub(super) fn begin(&mut self, contact: Contact, now: Mono) {
        self.contact = contact;
        self.since = now;
        self.next = now;
        self.has_refused = false;
        self.is_outdated = true;
    }

    pub(super) fn heard(&mut self, heartbeat: u64) {
        self.contact = Contact::Heartbeat(heartbeat);
    }

    pub(super) fn next_deadline(&self) -> Mono {
        let is_probed = self.registration.is_active() && !self.addresses.is_empty();
        if is_probed && self.in_flight.is_none() { self.next } else { Mono::NEVER }
    }

    /// Begins the probe that is due, and returns its address.
    pub(super) fn probe(&mut self, number: u64, now: Mono) -> Endpoint {
        self.in_flight = Some(InFlight { number, began: now });
        self.is_outdated = false;
        self.addresses[self.address].clone()
    }

    /// Takes the outcome of a probe. Returns whether the broker is dead.
    pub(super) fn probed(&mut self, number: u64, outcome: ProbeOutcome, now: Mono) -> bool {
        let Some(probe) = self.in_flight.take_if(|probe| probe.number == number) else { return false };
        if outcome == ProbeOutcome::Accepted {
            self.trusted_until = probe.began.plus_ms(TRUSTED_MS);
        } else if self.trusted_until <= now {
            self.address = (self.address + 1) % self.addresses.len();
        }
        if self.is_outdated {
            return false;
        }
        let is_refused = outcome == ProbeOutcome::Refused && self.is_suspect(now);
        let is_dead = is_refused && self.has_refused;
        if is_dead {
            // If the broker runs after all, it is not fenced again while its address refuses.
            self.trusted_until = Mono::ZERO;
        }
        self.has_refused = is_refused;
        self.next = now.plus_ms(self.pause_ms(outcome, now));
        is_dead
    }

    fn is_suspect(&self, now: Mono) -> bool {
        self.contact == Contact::Missing && now < self.trusted_until
    }

    fn pause_ms(&self, outcome: ProbeOutcome, now: Mono) -> i64 {
        let growing_ms = (now.ms_since(self.since) / 2).max(FIRST_PAUSE_MS);
        match (self.is_suspect(now), outcome) {
            (true, ProbeOutcome::Refused) => CONFIRMATION_MS,
            (true, _) => growing_ms.min(SUSPECT_PAUSE_MAX_MS),
            (false, ProbeOutcome::Accepted) => ROUTINE_PAUSE_MS,
            (false, _) => growing_ms.min(ROUTINE_PAUSE_MS),
        }
    }
}
