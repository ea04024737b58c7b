//! The one place that knows whether the background functions of a node work (ADR 0029). It writes the log lines about
//! their failures, and its report is what the metrics, `klamm cluster health`, `klamm doctor` and the console show.
//!
//! A failure must end when its cause does, so nothing here needs to be cleared by hand:
//!
//! ```text
//! source                        call                the failure ends
//! a task, or the inspection     Reporter::report    with the next report that lacks it, or with the reporter
//! a request or a single job     Health::observe     some time after it was last observed
//! ```
//!
//! * `failure` – functions and failures; `register` – when a failure is shown and logged

mod failure;
mod register;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_wire::health::FunctionReport;

use super::clock::WallClock;
use super::events::EventLog;
pub use failure::{Failure, Function, GRACE_MS, Level, sentence};
use register::Register;

pub struct Health {
    /// Only the lock of the log's events is taken under this one.
    registers: Mutex<BTreeMap<Function, Register>>,
    /// The brokers from which this one copies records without a failure.
    pub working_leaders: Mutex<Vec<i32>>,
    next_reporter: AtomicU64,
    clock: Arc<dyn WallClock>,
    events: Arc<EventLog>,
}

impl Health {
    pub fn new(clock: Arc<dyn WallClock>, events: Arc<EventLog>) -> Arc<Health> {
        Arc::new(Health {
            registers: Mutex::default(),
            working_leaders: Mutex::default(),
            next_reporter: AtomicU64::new(0),
            clock,
            events,
        })
    }

    pub fn reporter(self: &Arc<Self>, function: Function) -> Reporter {
        let id = self.next_reporter.fetch_add(1, Ordering::Relaxed);
        Reporter { health: self.clone(), function, id, has_failures: false }
    }

    /// Notes that a function has done some work. Its failures for other subjects remain.
    pub fn succeeded(&self, function: Function) {
        self.change(function, |register, now| register.last_success = Some(now));
    }

    /// Notes a failure of work that no task repeats. It ends after `lasts_ms`, unless it is observed again.
    pub fn observe(&self, function: Function, failure: Failure, lasts_ms: i64) {
        self.change(function, |register, now| register.observe(failure, now.plus_ms(lasts_ms), now));
    }

    /// Ends the observed failures whose time is over, and logs the reminders of the others.
    pub fn expire(&self) {
        let now = self.clock.mono();
        self.registers.lock().values_mut().for_each(|register| register.expire(now));
    }

    /// The functions that have succeeded since the start, or are failing.
    pub fn functions(&self) -> Vec<FunctionReport> {
        let registers = self.registers.lock();
        let now = self.clock.mono();
        registers.values().filter_map(|register| register.report(now)).collect()
    }

    fn change(&self, function: Function, change: impl FnOnce(&mut Register, Mono)) {
        let mut registers = self.registers.lock();
        let register =
            registers.entry(function).or_insert_with(|| Register::new(function, self.events.clone()));
        change(register, self.clock.mono());
    }
}

/// Reports the failures of one task. Dropping it ends them.
pub struct Reporter {
    health: Arc<Health>,
    function: Function,
    id: u64,
    has_failures: bool,
}

impl Reporter {
    /// Replaces all failures of this reporter.
    pub fn report(&mut self, failures: Vec<Failure>) {
        let had_failures = std::mem::replace(&mut self.has_failures, !failures.is_empty());
        if had_failures || self.has_failures {
            self.health.change(self.function, |register, now| register.replace(self.id, failures, now));
        }
    }

    pub fn failed(&mut self, failure: Failure) {
        self.report(vec![failure]);
    }

    /// Ends the failures, without counting a success.
    pub fn clear(&mut self) {
        self.report(Vec::new());
    }

    pub fn succeeded(&mut self) {
        self.clear();
        self.health.succeeded(self.function);
    }
}

impl Drop for Reporter {
    /// Logs nothing: a node that stops or gives up a partition has repaired nothing.
    fn drop(&mut self) {
        if self.has_failures {
            self.health.change(self.function, |register, _| register.forget(self.id));
        }
    }
}
