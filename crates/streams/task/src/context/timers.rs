//! Timers of processors (Kafka: `PunctuationQueue`, `PunctuationSchedule`).

use super::Context;
use crate::plan::NodeId;

/// The time that a timer follows.
///
/// ```
/// # use klamm_streams_task::context::Clock;
/// // For `Context::schedule`: a replay of old records gives the same results only by stream time.
/// let is_reproducible = true;
/// let clock = if is_reproducible { Clock::Stream } else { Clock::Wall };
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    /// The largest time of the task's records. The timer is due with the first record, and then at multiples
    /// of its interval.
    Stream,
    /// The system's clock. The timer is first due one interval after it was scheduled.
    Wall,
}

/// Identifies a timer of a task.
///
/// ```
/// # use klamm_streams_task::context::Timer;
/// // A processor keeps what `Context::schedule` has returned, to tell its timers apart.
/// struct Reports {
///     hourly: Option<Timer>,
/// }
///
/// impl Reports {
///     fn period(&self, due: Timer) -> &str {
///         if self.hourly == Some(due) { "hour" } else { "day" }
///     }
/// }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timer(u64);

#[derive(Default)]
pub(crate) struct Timers {
    scheduled: Vec<Scheduled>,
    /// Number of timers that were ever scheduled, which is the id of the next.
    count: u64,
}

struct Scheduled {
    timer: Timer,
    node: NodeId,
    clock: Clock,
    due: i64,
    interval_ms: i64,
}

impl Timers {
    pub fn next_due(&self, clock: Clock) -> Option<i64> {
        let of_clock = self.scheduled.iter().filter(|scheduled| scheduled.clock == clock);
        of_clock.map(|scheduled| scheduled.due).min()
    }

    /// The timers that are due, the earliest first. Each is scheduled again; intervals that it has missed are
    /// skipped.
    pub fn take_due(&mut self, clock: Clock, time: i64) -> Vec<(Timer, NodeId)> {
        let mut due: Vec<(Timer, NodeId)> = Vec::new();
        while let Some(index) = self.earliest_due(clock, time) {
            // The timer moves to the end. So of two that are due at the same time, the one that has waited
            // longer is first.
            let mut next = self.scheduled.remove(index);
            let missed_intervals = (time - next.due) / next.interval_ms;
            let last_due = next.due + missed_intervals * next.interval_ms;
            next.due = last_due.saturating_add(next.interval_ms);
            due.push((next.timer, next.node));
            self.scheduled.push(next);
        }
        due
    }

    /// The index of the earliest timer that is due at `time`.
    fn earliest_due(&self, clock: Clock, time: i64) -> Option<usize> {
        // A time that has saturated never counts as due, because the timer could not be scheduled after it.
        let is_due = |scheduled: &Scheduled| {
            scheduled.clock == clock && scheduled.due <= time && scheduled.due < i64::MAX
        };
        let due = self.scheduled.iter().enumerate().filter(|(_, scheduled)| is_due(scheduled));
        let (index, _) = due.min_by_key(|(_, scheduled)| scheduled.due)?;
        Some(index)
    }

    pub fn contains(&self, timer: Timer) -> bool {
        self.scheduled.iter().any(|scheduled| scheduled.timer == timer)
    }
}

impl Context {
    pub fn schedule(&mut self, node: NodeId, clock: Clock, interval_ms: i64) -> Timer {
        assert!(interval_ms > 0, "the interval of a timer must be at least 1 ms");
        let due = if clock == Clock::Stream { 0 } else { self.now_ms.saturating_add(interval_ms) };
        let timer = Timer(self.timers.count);
        self.timers.count += 1;
        self.timers.scheduled.push(Scheduled { timer, node, clock, due, interval_ms });
        timer
    }

    pub fn cancel(&mut self, timer: Timer) {
        self.timers.scheduled.retain(|scheduled| scheduled.timer != timer);
    }
}
