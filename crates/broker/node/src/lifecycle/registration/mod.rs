//! The broker's registration and heartbeats, from the start to the stop (Kafka: `BrokerLifecycleManager`, KIP-631).
//!
//! | Phase | Ends when | Next phase |
//! |---|---|---|
//! | Registering | the response to BrokerRegistration contains the broker epoch | CatchingUp |
//! | CatchingUp | the controller has seen in a heartbeat that the image contains the registration | Recovery |
//! | CatchingUp | the controller has another broker epoch, of a late request from an earlier process | Registering |
//! | Recovery | the logs of all partitions are open | Unfencing |
//! | Unfencing | the broker is unfenced in the image, and its partitions have applied the image | Running |
//! | Running | the node is asked to stop | ControlledShutdown |
//! | any before Running | the node is asked to stop | Stopped |
//! | ControlledShutdown | the controller allows the shutdown: other brokers lead the partitions and know it | Stopped |
//!
//! The broker sends heartbeats from CatchingUp to ControlledShutdown. At most one request is in flight.
//!
//! * [`requests`] – builds the requests
//! * [`controller_registration`], [`assignments`] – what else the node tells the controller until that confirms it, with
//!   pauses between the [`attempts`]

pub mod assignments;
mod attempts;
pub mod controller_registration;
pub mod requests;

use klamm_base::{ErrorCode, Mono, Uuid};
use klamm_settings::Settings;
use klamm_wire::{BrokerHeartbeatResponse, BrokerRegistrationResponse};

/// Delay of the next heartbeat while the broker waits for the controller to let it catch up or shut down.
const SHORT_INTERVAL_MS: i64 = 10;

/// First delay of a registration that is refused because the previous process has a session. If that process was killed,
/// the controller ends its session within a moment. The delay doubles up to the heartbeat interval.
const DUPLICATE_PAUSE_MS: i64 = 100;

/// State that the broker requests with a heartbeat (Kafka: `wantFence`, `wantShutDown`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestedState {
    /// The broker is not ready for clients yet.
    Fenced,
    Unfenced,
    ShutDown,
}

/// One run of the node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Incarnation {
    pub node_id: i32,
    pub id: Uuid,
}

/// Phases of the broker's start and stop; the module has the transition table. A node without the broker role is always
/// `Stopped`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    Registering,
    CatchingUp,
    Recovery,
    Unfencing,
    Running,
    ControlledShutdown,
    Stopped,
}

/// A request that the broker has to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LifecycleRequest {
    Registration {
        /// Broker epoch of the last clean shutdown; -1 without one.
        previous_epoch: i64,
    },
    Heartbeat {
        broker_epoch: i64,
        requested: RequestedState,
    },
}

/// State machine of the [`Phase`]s.
#[derive(Clone, Debug)]
pub struct Lifecycle {
    pub incarnation: Incarnation,
    phase: Phase,
    /// False before the first registration, and while the registration must be sent again.
    is_registered: bool,
    /// Offset of the registration; -1 before it.
    broker_epoch: i64,
    previous_epoch: i64,
    next: Mono,
    in_flight: Option<LifecycleRequest>,
    /// The next heartbeat is due as soon as the request in flight has ended.
    is_heartbeat_pending: bool,
    /// The next heartbeat reports failed log directories, before the broker requests to be unfenced.
    must_report_failures: bool,
    has_registered_again: bool,
    interval_ms: i64,
    /// Delay after the next DUPLICATE_BROKER_REGISTRATION.
    duplicate_pause_ms: i64,
    /// Error in the last BrokerRegistration response.
    pub refusal: Option<ErrorCode>,
}

impl Lifecycle {
    pub fn new(settings: &Settings, incarnation_id: Uuid) -> Lifecycle {
        Lifecycle {
            incarnation: Incarnation { node_id: settings.identity.node_id, id: incarnation_id },
            phase: if settings.identity.is_broker { Phase::Registering } else { Phase::Stopped },
            is_registered: false,
            broker_epoch: -1,
            previous_epoch: -1,
            next: Mono::ZERO,
            in_flight: None,
            is_heartbeat_pending: false,
            must_report_failures: false,
            has_registered_again: false,
            interval_ms: settings.lifecycle.heartbeat_interval_ms.into(),
            duplicate_pause_ms: DUPLICATE_PAUSE_MS,
            refusal: None,
        }
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    pub fn broker_epoch(&self) -> i64 {
        self.broker_epoch
    }

    /// Sets the broker epoch that the clean-shutdown markers contain.
    pub fn set_previous_epoch(&mut self, epoch: i64) {
        self.previous_epoch = epoch;
    }

    /// Time at which [`Lifecycle::next_request`] returns a request.
    pub fn next_deadline(&self) -> Mono {
        if self.phase == Phase::Stopped || self.in_flight.is_some() { Mono::NEVER } else { self.next }
    }

    /// Returns the request that is due at `now`, and counts it as in flight.
    pub fn next_request(&mut self, now: Mono) -> Option<LifecycleRequest> {
        if now < self.next_deadline() {
            return None;
        }
        self.is_heartbeat_pending = false;
        let requested = match self.phase {
            Phase::Stopped => return None,
            Phase::ControlledShutdown => RequestedState::ShutDown,
            Phase::Unfencing if self.is_registered && std::mem::take(&mut self.must_report_failures) => {
                self.is_heartbeat_pending = true;
                RequestedState::Fenced
            }
            Phase::Unfencing | Phase::Running => RequestedState::Unfenced,
            Phase::Registering | Phase::CatchingUp | Phase::Recovery => RequestedState::Fenced,
        };
        self.in_flight = Some(match self.is_registered {
            true => LifecycleRequest::Heartbeat { broker_epoch: self.broker_epoch, requested },
            false => LifecycleRequest::Registration { previous_epoch: self.previous_epoch },
        });
        self.in_flight
    }

    /// The request whose response has not arrived yet.
    pub fn in_flight(&self) -> Option<LifecycleRequest> {
        self.in_flight
    }

    /// The request in flight has no response, or an error: the next one is due after the heartbeat interval.
    pub fn request_failed(&mut self, now: Mono) {
        let failed = self.in_flight.take();
        if let Some(LifecycleRequest::Heartbeat { requested: RequestedState::Fenced, .. }) = failed {
            // The controller may not know the failed log directories in it.
            self.must_report_failures |= self.phase == Phase::Unfencing;
        }
        self.next = now.plus_ms(self.interval_ms);
    }

    /// Applies the response to a BrokerRegistration.
    pub fn apply_registration(&mut self, response: &BrokerRegistrationResponse, now: Mono) {
        let error = ErrorCode::from_code(response.error_code);
        if !error.is_none() {
            self.refusal = Some(error);
            self.request_failed(now);
            if error == ErrorCode::DuplicateBrokerRegistration {
                self.next = self.next.min(now.plus_ms(self.duplicate_pause_ms));
                self.duplicate_pause_ms = self.interval_ms.min(2 * self.duplicate_pause_ms);
            }
            return;
        }
        self.in_flight = None;
        self.refusal = None;
        self.is_registered = true;
        self.broker_epoch = response.broker_epoch;
        if self.phase == Phase::Registering {
            self.phase = Phase::CatchingUp;
        }
        // [`Lifecycle::heartbeat_at_once`] makes it due earlier, when the image contains the registration.
        self.next = now.plus_ms(SHORT_INTERVAL_MS);
    }

    /// Applies the response to a BrokerHeartbeat.
    pub fn apply_heartbeat(&mut self, response: &BrokerHeartbeatResponse, now: Mono) {
        let error = ErrorCode::from_code(response.error_code);
        if !error.is_none() {
            match self.phase {
                // UnregisterBroker has removed this broker from the cluster, so it leads no partitions.
                Phase::ControlledShutdown if error == ErrorCode::StaleBrokerEpoch => {
                    self.phase = Phase::Stopped;
                }
                // Kafka's broker stays fenced until its next start.
                Phase::CatchingUp if error == ErrorCode::StaleBrokerEpoch => {
                    self.phase = Phase::Registering;
                    self.is_registered = false;
                }
                _ => {}
            }
            return self.request_failed(now);
        }
        let has_requested_shutdown = match self.in_flight.take() {
            Some(LifecycleRequest::Heartbeat { requested, .. }) => requested == RequestedState::ShutDown,
            _ => false,
        };
        let pause_ms = match self.phase {
            Phase::CatchingUp if response.is_caught_up => {
                self.phase = Phase::Recovery;
                self.interval_ms
            }
            Phase::CatchingUp => SHORT_INTERVAL_MS,
            Phase::ControlledShutdown if response.should_shut_down => {
                self.phase = Phase::Stopped;
                self.interval_ms
            }
            Phase::ControlledShutdown if has_requested_shutdown => SHORT_INTERVAL_MS,
            Phase::ControlledShutdown => 0,
            _ => self.interval_ms,
        };
        self.next = if self.is_heartbeat_pending { now } else { now.plus_ms(pause_ms) };
    }

    /// Sends the registration again, because a higher metadata.version stores more of its fields. Only the first call has
    /// an effect: the image may still contain the old registration when the response arrives.
    pub fn register_again(&mut self, now: Mono) {
        if std::mem::replace(&mut self.has_registered_again, true) {
            return;
        }
        self.is_registered = false;
        self.previous_epoch = -1;
        self.heartbeat_at_once(now);
    }

    /// Withdraws the claim of a clean shutdown, because a log lacks records. Only the registration of a new incarnation
    /// can do that; the controller accepts it when the session of this one has expired. Until then there is no broker
    /// epoch, so a stop leaves no valid marker either.
    pub fn register_as_unclean(&mut self, incarnation_id: Uuid) {
        self.incarnation.id = incarnation_id;
        self.is_registered = false;
        self.broker_epoch = -1;
        self.previous_epoch = -1;
    }

    /// Makes the next heartbeat due now, or as soon as the request in flight has ended.
    pub fn heartbeat_at_once(&mut self, now: Mono) {
        self.is_heartbeat_pending = true;
        self.next = self.next.min(now);
    }

    /// The logs are open. The broker reports failed log directories before it requests to be unfenced, so that the
    /// controller elects no leader whose replica is in one of them. No effect if the broker was stopped meanwhile.
    pub fn recovered(&mut self, some_failed: bool, now: Mono) {
        if self.phase == Phase::Stopped {
            return;
        }
        assert_eq!(self.phase, Phase::Recovery, "the logs were opened in another phase");
        self.phase = Phase::Unfencing;
        self.must_report_failures = some_failed;
        self.heartbeat_at_once(now);
    }

    /// The partitions have applied the image in which this broker is unfenced. No effect if the broker was stopped
    /// meanwhile.
    pub fn started(&mut self) {
        if self.phase == Phase::Stopped {
            return;
        }
        assert_eq!(self.phase, Phase::Unfencing, "the partitions applied the image in another phase");
        self.phase = Phase::Running;
    }

    /// Begins the controlled shutdown of a running broker. A broker that is still starting stops at once.
    pub fn begin_controlled_shutdown(&mut self, now: Mono) {
        match self.phase {
            Phase::Running => {
                self.phase = Phase::ControlledShutdown;
                self.heartbeat_at_once(now);
            }
            Phase::ControlledShutdown | Phase::Stopped => {}
            _ => self.phase = Phase::Stopped,
        }
    }

    /// Ends the controlled shutdown, also without the controller's permission.
    pub fn end_controlled_shutdown(&mut self) {
        self.phase = Phase::Stopped;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn starting() -> Lifecycle {
        Lifecycle {
            incarnation: Incarnation { node_id: 1, id: Uuid([7; 16]) },
            phase: Phase::Registering,
            is_registered: false,
            broker_epoch: -1,
            previous_epoch: 5,
            next: Mono::ZERO,
            in_flight: None,
            is_heartbeat_pending: false,
            must_report_failures: false,
            has_registered_again: false,
            interval_ms: 2_000,
            duplicate_pause_ms: DUPLICATE_PAUSE_MS,
            refusal: None,
        }
    }

    fn ms(ms: u64) -> Mono {
        Mono(ms * 1_000)
    }

    fn register(lifecycle: &mut Lifecycle, now: Mono) {
        assert!(matches!(lifecycle.next_request(now), Some(LifecycleRequest::Registration { .. })));
        let response = BrokerRegistrationResponse { broker_epoch: 9, ..Default::default() };
        lifecycle.apply_registration(&response, now);
    }

    fn heartbeat(lifecycle: &mut Lifecycle, now: Mono, response: (bool, bool)) -> Option<RequestedState> {
        let request = lifecycle.next_request(now)?;
        let LifecycleRequest::Heartbeat { requested, broker_epoch: 9 } = request else { return None };
        let (is_caught_up, should_shut_down) = response;
        let response = BrokerHeartbeatResponse { is_caught_up, should_shut_down, ..Default::default() };
        lifecycle.apply_heartbeat(&response, now);
        Some(requested)
    }

    /// The controller has another broker epoch, or none.
    fn fail_heartbeat(lifecycle: &mut Lifecycle, now: Mono) {
        assert!(matches!(lifecycle.next_request(now), Some(LifecycleRequest::Heartbeat { .. })));
        let error_code = ErrorCode::StaleBrokerEpoch.code();
        lifecycle.apply_heartbeat(&BrokerHeartbeatResponse { error_code, ..Default::default() }, now);
    }

    #[test]
    fn a_broker_passes_all_phases_from_registration_to_stop() {
        let mut lifecycle = starting();
        register(&mut lifecycle, ms(0));
        assert_eq!(heartbeat(&mut lifecycle, ms(9), (true, false)), None, "due after 10 ms");
        assert_eq!(heartbeat(&mut lifecycle, ms(10), (false, false)), Some(RequestedState::Fenced));
        lifecycle.heartbeat_at_once(ms(12));
        assert_eq!(heartbeat(&mut lifecycle, ms(12), (true, false)), Some(RequestedState::Fenced));
        assert_eq!(lifecycle.phase(), Phase::Recovery);
        assert_eq!(heartbeat(&mut lifecycle, ms(2_012), (true, false)), Some(RequestedState::Fenced));
        lifecycle.recovered(false, ms(2_500));
        assert_eq!(heartbeat(&mut lifecycle, ms(2_500), (true, false)), Some(RequestedState::Unfenced));
        lifecycle.started();
        assert_eq!(lifecycle.next_deadline(), ms(4_500));
        lifecycle.begin_controlled_shutdown(ms(3_000));
        assert_eq!(heartbeat(&mut lifecycle, ms(3_000), (true, false)), Some(RequestedState::ShutDown));
        assert_eq!(heartbeat(&mut lifecycle, ms(3_010), (true, true)), Some(RequestedState::ShutDown));
        assert_eq!((lifecycle.phase(), lifecycle.next_deadline()), (Phase::Stopped, Mono::NEVER));
    }

    #[test]
    fn a_pending_heartbeat_is_sent_after_the_request_in_flight() {
        let mut lifecycle = starting();
        register(&mut lifecycle, ms(0));
        assert!(lifecycle.next_request(ms(10)).is_some());
        lifecycle.heartbeat_at_once(ms(11));
        assert_eq!(lifecycle.next_request(ms(11)), None, "a request is in flight");
        let response = BrokerHeartbeatResponse { is_caught_up: true, ..Default::default() };
        lifecycle.apply_heartbeat(&response, ms(15));
        assert_eq!(lifecycle.next_deadline(), ms(15));
        assert!(lifecycle.next_request(ms(15)).is_some());
        lifecycle.request_failed(ms(16));
        assert_eq!(lifecycle.next_deadline(), ms(2_016), "after the heartbeat interval");
    }

    #[test]
    fn a_registration_that_is_refused_or_replaced_is_sent_again() {
        let mut lifecycle = starting();
        let refused = ErrorCode::DuplicateBrokerRegistration;
        let response = BrokerRegistrationResponse { error_code: refused.code(), ..Default::default() };
        for pause_ms in [100, 200, 400, 800, 1_600, 2_000, 2_000] {
            assert!(lifecycle.next_request(lifecycle.next_deadline()).is_some());
            lifecycle.apply_registration(&response, ms(0));
            assert_eq!((lifecycle.refusal, lifecycle.next_deadline()), (Some(refused), ms(pause_ms)));
        }
        register(&mut lifecycle, ms(2_000));
        fail_heartbeat(&mut lifecycle, ms(2_010));
        register(&mut lifecycle, ms(4_010));
        assert_eq!(heartbeat(&mut lifecycle, ms(4_020), (true, false)), Some(RequestedState::Fenced));
        assert_eq!(lifecycle.phase(), Phase::Recovery);
    }

    #[test]
    fn an_unregistered_broker_runs_until_it_is_asked_to_stop() {
        let mut lifecycle = starting();
        register(&mut lifecycle, ms(0));
        lifecycle.phase = Phase::Running;
        fail_heartbeat(&mut lifecycle, ms(10));
        assert_eq!(lifecycle.phase(), Phase::Running, "as Kafka's");
        lifecycle.begin_controlled_shutdown(ms(20));
        fail_heartbeat(&mut lifecycle, ms(20));
        assert_eq!(lifecycle.phase(), Phase::Stopped);
    }

    #[test]
    fn a_starting_broker_stops_without_a_request() {
        let mut lifecycle = starting();
        lifecycle.phase = Phase::Recovery;
        lifecycle.begin_controlled_shutdown(ms(0));
        lifecycle.recovered(false, ms(1));
        lifecycle.started();
        assert_eq!((lifecycle.phase(), lifecycle.next_request(ms(1))), (Phase::Stopped, None));
    }

    #[test]
    fn failed_directories_are_reported_before_the_broker_is_unfenced() {
        let mut lifecycle = starting();
        register(&mut lifecycle, ms(0));
        lifecycle.phase = Phase::Recovery;
        lifecycle.recovered(true, ms(10));
        assert!(lifecycle.next_request(ms(10)).is_some());
        lifecycle.request_failed(ms(10));
        assert_eq!(heartbeat(&mut lifecycle, ms(2_010), (true, false)), Some(RequestedState::Fenced));
        assert_eq!(heartbeat(&mut lifecycle, ms(2_010), (true, false)), Some(RequestedState::Unfenced));
    }

    #[test]
    fn a_broker_that_has_lost_records_registers_again_before_it_is_unfenced() {
        let mut lifecycle = starting();
        register(&mut lifecycle, ms(0));
        lifecycle.phase = Phase::Recovery;
        lifecycle.register_as_unclean(Uuid([8; 16]));
        lifecycle.recovered(true, ms(10));
        assert_eq!(
            lifecycle.next_request(ms(10)),
            Some(LifecycleRequest::Registration { previous_epoch: -1 })
        );
        lifecycle.request_failed(ms(10));
        assert_eq!(lifecycle.broker_epoch(), -1);
        register(&mut lifecycle, ms(2_010));
        assert_eq!(heartbeat(&mut lifecycle, ms(2_020), (true, false)), Some(RequestedState::Fenced));
        assert_eq!(heartbeat(&mut lifecycle, ms(2_020), (true, false)), Some(RequestedState::Unfenced));
    }

    #[test]
    fn the_registration_is_sent_again_once() {
        let mut lifecycle = starting();
        register(&mut lifecycle, ms(0));
        lifecycle.register_again(ms(1));
        register(&mut lifecycle, ms(1));
        lifecycle.register_again(ms(2));
        assert!(matches!(lifecycle.next_request(ms(11)), Some(LifecycleRequest::Heartbeat { .. })));
    }
}
