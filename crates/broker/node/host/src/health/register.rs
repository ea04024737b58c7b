//! The failures of one function.
//!
//! ```text
//! from      on                                   to        the log gets
//! -         a report                             hidden    -
//! hidden    a report at or after its grace time  shown     the cause and the remedy
//! shown     a report                             shown     the same every five minutes, another cause after one
//! hidden    its end                              -         -
//! shown     its end                              -         a line, if it has got the cause
//! ```

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::Mono;
use klamm_wire::health::{FailureReport, FunctionReport};

use super::failure::{Failure, Function, Level};
use crate::events::{EventLog, HealthEvent, Severity};

const MINUTE_MS: i64 = 60_000;
const REMINDER_MS: i64 = 5 * MINUTE_MS;
/// Maximum number of failures that are logged in a minute. An outage of a store concerns all partitions alike.
const LINES_MAX: u32 = 10;
/// Maximum number of failures in a report.
const REPORTED_MAX: usize = 50;

/// By subject.
type Entries = BTreeMap<String, Entry>;

pub struct Register {
    pub last_success: Option<Mono>,
    /// By the id of their reporter.
    reported: BTreeMap<u64, Entries>,
    observed: Entries,
    log: BoundedLog,
}

struct Entry {
    failure: Failure,
    since: Mono,
    until: Mono,
    is_shown: bool,
    /// When the failure was last logged, and with which cause.
    logged: Option<(Mono, String)>,
}

impl Register {
    pub fn new(function: Function, events: Arc<EventLog>) -> Register {
        let log = BoundedLog { function, events, minute_end: Mono::ZERO, lines: 0 };
        Register { last_success: None, reported: BTreeMap::new(), observed: Entries::new(), log }
    }

    pub fn replace(&mut self, reporter: u64, failures: Vec<Failure>, now: Mono) {
        let mut before = self.reported.remove(&reporter).unwrap_or_default();
        let by_subject = BTreeMap::from_iter(failures.into_iter().map(|it| (it.subject.clone(), it)));
        let mut entries = Entries::new();
        for (subject, failure) in by_subject {
            let entry = Entry::after(before.remove(&subject), failure, now);
            entries.insert(subject, entry);
        }
        // With more failures than lines, reminders and notices must not keep a new failure out of the log.
        let mut due = Vec::from_iter(entries.values_mut().filter(|entry| entry.is_line_due(now)));
        due.sort_by_key(|entry| (Reverse(entry.failure.level), entry.logged.is_some()));
        due.into_iter().for_each(|entry| self.log.failed(entry, now));
        if !entries.is_empty() {
            self.reported.insert(reporter, entries);
        }
        before.into_values().for_each(|entry| self.log.ended(entry));
    }

    pub fn forget(&mut self, reporter: u64) {
        self.reported.remove(&reporter);
    }

    pub fn observe(&mut self, failure: Failure, until: Mono, now: Mono) {
        let subject = failure.subject.clone();
        let mut entry = Entry { until, ..Entry::after(self.observed.remove(&subject), failure, now) };
        self.log.failed(&mut entry, now);
        self.observed.insert(subject, entry);
    }

    pub fn expire(&mut self, now: Mono) {
        for (_, entry) in self.observed.extract_if(.., |_, entry| entry.until <= now) {
            self.log.ended(entry);
        }
        // Some failures are observed only once, such as an offline directory.
        self.observed.values_mut().for_each(|entry| self.log.failed(entry, now));
    }

    /// `None` for a function that has done nothing.
    pub fn report(&self, now: Mono) -> Option<FunctionReport> {
        let all = self.reported.values().chain([&self.observed]).flat_map(BTreeMap::values);
        let mut shown: Vec<_> = all.filter(|entry| entry.is_shown).collect();
        shown.sort_by_key(|entry| (Reverse(entry.failure.level), entry.since));
        (self.last_success.is_some() || !shown.is_empty()).then(|| FunctionReport {
            name: self.log.function.name().to_owned(),
            title: self.log.function.title().to_owned(),
            success_age_ms: self.last_success.map_or(-1, |at| now.ms_since(at)),
            failure_count: shown.iter().filter(|entry| entry.failure.level > Level::Notice).count() as i32,
            failures: shown.iter().take(REPORTED_MAX).map(|entry| entry.report(now)).collect(),
        })
    }
}

impl Entry {
    /// The entry after a further report. A notice that becomes a warning counts as a new failure.
    fn after(earlier: Option<Entry>, failure: Failure, now: Mono) -> Entry {
        let mut entry = match earlier.filter(|earlier| earlier.failure.level == failure.level) {
            Some(earlier) => Entry { failure, ..earlier },
            None => Entry { failure, since: now, until: Mono::NEVER, is_shown: false, logged: None },
        };
        entry.is_shown |= now.ms_since(entry.since) >= entry.failure.grace_ms;
        entry
    }

    fn is_line_due(&self, now: Mono) -> bool {
        match &self.logged {
            None => self.is_shown,
            Some(_) if self.failure.level == Level::Notice => false,
            Some((at, cause)) if *cause == self.failure.cause => now.ms_since(*at) >= REMINDER_MS,
            Some((at, _)) => now.ms_since(*at) >= MINUTE_MS,
        }
    }

    fn report(&self, now: Mono) -> FailureReport {
        FailureReport {
            level: self.failure.level as i8,
            cause: self.failure.cause.clone(),
            remedy: self.failure.remedy.clone(),
            peer_id: self.failure.peer_id.unwrap_or(-1),
            age_ms: now.ms_since(self.since),
        }
    }
}

struct BoundedLog {
    function: Function,
    events: Arc<EventLog>,
    minute_end: Mono,
    /// Number of failures that were logged in this minute.
    lines: u32,
}

impl BoundedLog {
    /// A line that exceeds the limit stays due for the next report.
    fn failed(&mut self, entry: &mut Entry, now: Mono) {
        if self.minute_end <= now {
            self.minute_end = now.plus_ms(MINUTE_MS);
            self.lines = 0;
        }
        if !entry.is_line_due(now) || self.lines >= LINES_MAX {
            return;
        }
        self.lines += 1;
        let Failure { cause, remedy, level, is_logged, .. } = &entry.failure;
        let is_first = entry.logged.replace((now, cause.clone())).is_none();
        if is_first && *is_logged {
            return;
        }
        let severity = match level {
            Level::Notice => Severity::Info,
            Level::Warning => Severity::Warn,
            Level::Critical => Severity::Error,
        };
        let function = self.function.name();
        self.events.add(HealthEvent::Failing {
            function,
            severity,
            cause: cause.clone(),
            remedy: remedy.clone(),
        });
    }

    fn ended(&self, entry: Entry) {
        if entry.logged.is_some() && entry.failure.level > Level::Notice {
            self.events
                .add(HealthEvent::Ended { function: self.function.name(), subject: entry.failure.subject });
        }
    }
}
