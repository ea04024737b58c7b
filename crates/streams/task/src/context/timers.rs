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
    /// The largest time of the task's records. The timer is due with the first record, and then at multiples of its interval.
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
        self.scheduled.iter().filter(|it| it.clock == clock).map(|it| it.due).min()
    }

    /// The timers that are due, the earliest first. Each is scheduled again; intervals that it has missed are skipped.
    pub fn take_due(&mut self, clock: Clock, time: i64) -> Vec<(Timer, NodeId)> {
        let mut due: Vec<(Timer, NodeId)> = Vec::new();
        let is_due = |(_, it): &(usize, &Scheduled)| it.clock == clock && it.due <= time && it.due < i64::MAX;
        while let Some((index, _)) =
            self.scheduled.iter().enumerate().filter(is_due).min_by_key(|(_, it)| it.due)
        {
            // Of two that are due at the same time, the one that has waited longer is first.
            let mut next = self.scheduled.remove(index);
            let intervals = (time - next.due) / next.interval_ms;
            next.due = (next.due + intervals * next.interval_ms).saturating_add(next.interval_ms);
            due.push((next.timer, next.node));
            self.scheduled.push(next);
        }
        due
    }

    pub fn contains(&self, timer: Timer) -> bool {
        self.scheduled.iter().any(|it| it.timer == timer)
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
        self.timers.scheduled.retain(|it| it.timer != timer);
    }
}
