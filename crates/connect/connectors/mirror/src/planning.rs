//! Periodic work, and the division of partitions and groups into tasks (Kafka: `Scheduler`).

use std::time::Duration;

use klamm_connect_api::{Batch, Properties, Setting, Settings};
use tokio::time::Instant;

use crate::settings::TASK_INDEX;

/// An interval of 0 seconds must not keep a cluster busy.
const INTERVAL_MIN: Duration = Duration::from_millis(100);
/// Minimum time for which a poll waits while receipts are outstanding.
const POLL_TIMEOUT_MIN: Duration = Duration::from_millis(10);

/// The times at which some work is due.
pub struct Periodic {
    interval: Duration,
    /// `None` if the work is disabled.
    due: Option<Instant>,
}

impl Periodic {
    /// Work that is due at once, and then after each interval.
    pub fn every(interval: Duration) -> Periodic {
        Periodic { interval: interval.max(INTERVAL_MIN), due: Some(Instant::now()) }
    }

    /// As [`Periodic::every`], from a flag and a number of seconds. A negative number disables the work too.
    pub fn new(settings: &Settings, enabled: &Setting, seconds: &Setting) -> Periodic {
        let seconds = settings.number(seconds);
        if !settings.flag(enabled) || seconds < 0 {
            return Periodic { interval: Duration::ZERO, due: None };
        }
        // The limit keeps the addition to an `Instant` from overflowing.
        let seconds = u32::try_from(seconds).unwrap_or(u32::MAX);
        Periodic::every(Duration::from_secs(seconds.into()))
    }

    pub fn is_enabled(&self) -> bool {
        self.due.is_some()
    }

    /// Whether the work is due. If so, the next interval begins.
    pub fn take_if_due(&mut self) -> bool {
        let now = Instant::now();
        let is_due = self.due.is_some_and(|due| due <= now);
        if is_due {
            self.due = Some(now + self.interval);
        }
        is_due
    }

    /// Begins a whole interval now, unless the work is disabled.
    pub fn restart(&mut self) {
        self.due = self.due.map(|_| Instant::now() + self.interval);
    }

    /// Makes the work due after at most `pause`, unless it is disabled.
    pub fn make_due_within(&mut self, pause: Duration) {
        self.due = self.due.map(|due| due.min(Instant::now() + pause));
    }
}

/// Waits until some work is due. Returns false at once if all is disabled.
pub async fn wait_for_any(work: &[&Periodic]) -> bool {
    let Some(due) = work.iter().filter_map(|work| work.due).min() else { return false };
    tokio::time::sleep_until(due).await;
    true
}

/// The time for which a poll waits. `unacknowledged` is the time of the last batch, if it lacks receipts.
///
/// The worker delivers receipts only between polls, so a long poll would add to the measured latencies. A
/// poll therefore waits only about as long as the last batch has waited already.
pub fn poll_timeout(unacknowledged: Option<Instant>) -> Duration {
    match unacknowledged {
        Some(sent) => sent.elapsed().clamp(POLL_TIMEOUT_MIN, Batch::WAIT),
        None => Batch::WAIT,
    }
}

/// Divides the items among at most `max` tasks, round-robin. Returns what each task gets in addition to the
/// connector's settings: its items in the list `assigned`, and its index.
pub fn divide(items: &[String], max: usize, assigned: &Setting) -> Vec<Properties> {
    let count = max.min(items.len());
    let task = |index: usize| {
        let share: Vec<&str> = items.iter().skip(index).step_by(count).map(String::as_str).collect();
        let mut additions = Properties::new();
        additions.insert(assigned.name.to_owned(), share.join(","));
        additions.insert(TASK_INDEX.name.to_owned(), index.to_string());
        additions
    };
    (0..count).map(task).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_task_has_items_and_its_index() {
        let items = ["a-0", "a-1", "b-0"].map(String::from);
        let shown = |max| -> Vec<String> {
            let tasks = divide(&items, max, &Setting::list("items"));
            tasks.iter().map(|task| format!("{} {}", task["task.index"], task["items"])).collect()
        };
        assert_eq!(shown(2), ["0 a-0,b-0", "1 a-1"]);
        assert_eq!(shown(9), ["0 a-0", "1 a-1", "2 b-0"]);
        assert!(divide(&[], 3, &Setting::list("items")).is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn work_is_due_at_once_and_after_each_interval_unless_it_is_disabled() {
        let table = [Setting::boolean("on", true), Setting::long("seconds")];
        let periodic = |on, seconds| {
            let settings = Settings::of(&table, &[("on", on), ("seconds", seconds)]).expect("valid");
            Periodic::new(&settings, &table[0], &table[1])
        };
        let (mut work, start) = (periodic("true", "600"), Instant::now());
        assert_eq!([work.take_if_due(), work.take_if_due()], [true, false]);
        assert!(wait_for_any(&[&work]).await && work.take_if_due());
        work.make_due_within(Duration::from_secs(60));
        assert!(wait_for_any(&[&work]).await && work.take_if_due());
        assert_eq!(start.elapsed().as_secs(), 660);
        work.make_due_within(Duration::ZERO);
        work.restart();
        assert!(wait_for_any(&[&work]).await);
        assert_eq!(start.elapsed().as_secs(), 1260);
        assert!(periodic("true", "9223372036854775807").take_if_due());
        assert!(!wait_for_any(&[&periodic("false", "1"), &periodic("true", "-1")]).await);
    }
}
