//! The times within which the records of two streams match (Kafka: `JoinWindows`).

use std::time::Duration;

use crate::data::millis;

/// How far the time of a right record may be from that of a left record. The bounds are inclusive.
///
/// ```
/// use std::time::Duration;
/// use klamm_streams::JoinWindow;
///
/// // A payment follows its order within 15 minutes, and may arrive a minute late.
/// const PAID: JoinWindow = JoinWindow::after(Duration::from_mins(15)).grace(Duration::from_mins(1));
/// ```
///
/// As in Java, a side forgets a record when it receives one that is later by the width of the window plus the grace, or more.
/// So a match exactly on a bound is certain only with a grace of at least 1 ms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub struct JoinWindow {
    before: Duration,
    after: Duration,
    grace: Duration,
    pub(super) in_memory: bool,
}

/// An input of a join. The numbers are those in the changelog of unmatched records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Right = 0,
    Left = 1,
}

impl Side {
    pub fn other(self) -> Side {
        if self == Side::Left { Side::Right } else { Side::Left }
    }
}

/// One value for each input of a join.
#[derive(Clone, Default)]
pub(super) struct PerSide<T> {
    pub left: T,
    pub right: T,
}

impl<T> PerSide<T> {
    pub fn get(&self, side: Side) -> &T {
        match side {
            Side::Left => &self.left,
            Side::Right => &self.right,
        }
    }

    pub fn get_mut(&mut self, side: Side) -> &mut T {
        match side {
            Side::Left => &mut self.left,
            Side::Right => &mut self.right,
        }
    }
}

impl JoinWindow {
    /// The right record is at most this much earlier or later than the left one.
    pub const fn within(difference: Duration) -> JoinWindow {
        JoinWindow::between(difference, difference)
    }

    /// The right record has the time of the left one, or is at most this much later.
    pub const fn after(difference: Duration) -> JoinWindow {
        JoinWindow::between(Duration::ZERO, difference)
    }

    /// The right record has the time of the left one, or is at most this much earlier.
    pub const fn before(difference: Duration) -> JoinWindow {
        JoinWindow::between(difference, Duration::ZERO)
    }

    /// The right record is at most `before` earlier and at most `after` later than the left one.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use klamm_streams::JoinWindow;
    /// let window = JoinWindow::between(Duration::from_secs(1), Duration::from_secs(30));
    /// ```
    pub const fn between(before: Duration, after: Duration) -> JoinWindow {
        JoinWindow { before, after, grace: Duration::ZERO, in_memory: false }
    }

    /// Waits this much longer for records that are out of order. The default is 0.
    pub const fn grace(self, grace: Duration) -> JoinWindow {
        JoinWindow { grace, ..self }
    }

    /// Keeps the join's stores in memory. They are restored from their changelogs at each start.
    pub const fn in_memory(self) -> JoinWindow {
        JoinWindow { in_memory: true, ..self }
    }

    /// Maximum time by which a partner is later than a record of this side.
    pub(super) fn reach_ms(&self, side: Side) -> i64 {
        millis(if side == Side::Left { self.after } else { self.before })
    }

    /// Maximum time for which a record of this side waits for a partner.
    pub(super) fn hold_ms(&self, side: Side) -> i64 {
        self.reach_ms(side).saturating_add(millis(self.grace))
    }

    /// Time for which each side keeps its records: the width of the window plus the grace.
    pub(super) fn retention_ms(&self) -> i64 {
        self.hold_ms(Side::Left).saturating_add(self.reach_ms(Side::Right))
    }
}
