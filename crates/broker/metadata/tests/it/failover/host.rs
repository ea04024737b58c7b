//! A simulated machine with a broker, and perhaps a controller in the same process.

use klamm_base::Mono;
use klamm_metadata::{BrokerWatch, ProbeOutcome};

/// What the broker's advertised address leads to, as the controllers see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Address {
    Direct,
    /// Always refuses, as `localhost` in another container.
    Elsewhere,
    /// Always accepts.
    Proxy,
    Unresolvable,
}

/// A broker's connection for heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Link {
    pub controller: i32,
    pub number: u64,
}

pub struct Process {
    /// Number of the process, which is also its incarnation id.
    pub number: u64,
    pub epoch: Option<i64>,
    pub link: Option<Link>,
    /// The listeners open some time after the broker is unfenced for the first time.
    pub listens_from: Mono,
    /// The watch of a process that has the controller role.
    pub watch: Option<BrokerWatch>,
}

pub struct Host {
    pub address: Address,
    pub process: Option<Process>,
    /// The kernel has not closed the listener of the last process before this time.
    pub lingers_until: Mono,
    /// The process does not run, but the kernel accepts connections.
    pub paused_until: Mono,
    /// No packet arrives or leaves.
    pub cut_until: Mono,
    /// Messages take up to a second.
    pub slow_until: Mono,
    /// A firewall refuses connections while it reloads.
    pub refuses_until: Mono,
}

impl Host {
    pub fn new(address: Address) -> Host {
        Host {
            address,
            process: None,
            lingers_until: Mono::ZERO,
            paused_until: Mono::ZERO,
            cut_until: Mono::ZERO,
            slow_until: Mono::ZERO,
            refuses_until: Mono::ZERO,
        }
    }

    /// What a probe finds when it arrives.
    pub fn answer(&self, now: Mono) -> ProbeOutcome {
        let listens =
            now < self.lingers_until || self.process.as_ref().is_some_and(|it| it.listens_from <= now);
        match self.address {
            Address::Unresolvable => ProbeOutcome::NoAnswer,
            Address::Proxy => ProbeOutcome::Accepted,
            Address::Direct if listens && self.refuses_until <= now => ProbeOutcome::Accepted,
            Address::Direct | Address::Elsewhere => ProbeOutcome::Refused,
        }
    }

    pub fn runs_in(&self, epoch: i64) -> bool {
        self.process.as_ref().is_some_and(|process| process.epoch == Some(epoch))
    }
}
