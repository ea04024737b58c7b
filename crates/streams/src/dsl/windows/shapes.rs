//! The durations that define windows and sessions (Kafka: `TimeWindows`, `SlidingWindows`, `SessionWindows`).

use std::time::Duration;

/// Maximum number of hopping windows that contain one record. Each of them costs an update of the store.
const WINDOWS_PER_RECORD_MAX: u64 = 10_000;

/// Parts of a millisecond are cut off, as in Java.
const fn millis(duration: Duration) -> i64 {
    if duration.as_millis() > i64::MAX as u128 { i64::MAX } else { duration.as_millis() as i64 }
}

/// Windows of one size, aligned to 1970. A window contains its start, but not its end. [`Windows::sliding`] differs in both.
///
/// It closes when the [time](crate::guide::time) of its aggregation, which records of any key move, reaches the end plus the
/// grace. Durations count in whole milliseconds; [`Builder::build`](crate::Builder::build) reports invalid ones.
///
/// ```
/// use std::time::Duration;
/// use klamm_streams::Windows;
///
/// const MINUTES: Windows = Windows::tumbling(Duration::from_mins(1)).grace(Duration::from_secs(5));
/// const LAST_HOUR: Windows = Windows::hopping(Duration::from_hours(1), Duration::from_mins(5));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    size_ms: i64,
    advance_ms: i64,
    grace_ms: i64,
    /// Sliding windows close like hopping ones that advance by 1 ms, but only some of them exist.
    is_sliding: bool,
}

impl Windows {
    /// Each window starts where the one before it ends.
    pub const fn tumbling(size: Duration) -> Windows {
        Windows::hopping(size, size)
    }

    /// A window starts at each multiple of `advance`, which is at most `size`. A record may be in at most 10,000 windows.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use klamm_streams::Windows;
    /// // Each record is in 12 windows.
    /// let last_hour = Windows::hopping(Duration::from_hours(1), Duration::from_mins(5));
    /// ```
    pub const fn hopping(size: Duration, advance: Duration) -> Windows {
        Windows { size_ms: millis(size), advance_ms: millis(advance), grace_ms: 0, is_sliding: false }
    }

    /// A window for each distinct set of a key's records that are at most `difference` apart (Java:
    /// `SlidingWindows`). One window ends at each record, and one starts 1 ms after it, unless that is empty.
    ///
    /// These windows contain both their start and their end, which is `difference` later. Records with a null
    /// value are dropped and counted. A record updates up to two windows for each record of its key nearby, so
    /// hopping windows are cheaper for keys with many records.
    pub const fn sliding(difference: Duration) -> Windows {
        Windows {
            size_ms: millis(difference).saturating_add(1),
            advance_ms: 1,
            grace_ms: 0,
            is_sliding: true,
        }
    }

    /// Keeps a window open for this time after its end, for records that arrive out of order. The default is 0.
    #[must_use]
    pub const fn grace(self, grace: Duration) -> Windows {
        Windows { grace_ms: millis(grace), ..self }
    }

    /// Says why these durations are invalid, if they are.
    pub(super) fn problem(self) -> Option<String> {
        let Windows { size_ms, advance_ms, .. } = self;
        if let Some(difference_ms) = self.difference_ms() {
            return (difference_ms == 0)
                .then(|| "the difference of its sliding windows must be at least 1 ms".to_owned());
        }
        if size_ms == 0 {
            return Some("the size of its windows must be at least 1 ms".to_owned());
        }
        if !(1..=size_ms).contains(&advance_ms) {
            return Some(format!(
                "the advance of its windows is {advance_ms} ms, and must be from 1 ms to their size, {size_ms} ms"
            ));
        }
        let count = size_ms.unsigned_abs().div_ceil(advance_ms.unsigned_abs());
        if count > WINDOWS_PER_RECORD_MAX {
            return Some(format!(
                "with a size of {size_ms} ms and an advance of {advance_ms} ms, a record is in {count} windows, and the \
                 maximum is {WINDOWS_PER_RECORD_MAX}; use a larger advance"
            ));
        }
        None
    }

    /// For sliding windows, the maximum difference between the times in one window.
    pub(super) fn difference_ms(self) -> Option<i64> {
        self.is_sliding.then_some(self.size_ms - 1)
    }

    pub(super) fn size_ms(self) -> i64 {
        self.size_ms
    }

    pub(super) fn grace_ms(self) -> i64 {
        self.grace_ms
    }

    pub(super) fn advance_ms(self) -> i64 {
        self.advance_ms
    }

    /// Returns the starts of the first and the last window that contain `time`, which must not be negative.
    pub(super) fn starts_around(self, time: i64) -> (i64, i64) {
        let last = time - time % self.advance_ms;
        if self.size_ms == self.advance_ms {
            return (last, last);
        }
        let first = (time - (self.size_ms - self.advance_ms)).max(0);
        (first - first % self.advance_ms, last)
    }
}

/// Periods in which the records of a key are at most a gap apart. A session contains its start and its end.
///
/// It closes when the [time](crate::guide::time) of its aggregation, which records of any key move, is after the end plus the
/// gap and the grace. Durations count in whole milliseconds.
///
/// With final results or without a cache, a session is not extended once the time of its aggregation is exactly its
/// end plus gap and grace, as in Java. A [retention](crate::Store::retention) of 1 ms more than gap plus grace avoids that.
///
/// ```
/// use std::time::Duration;
/// use klamm_streams::Sessions;
///
/// const VISITS: Sessions = Sessions::gap(Duration::from_mins(30)).grace(Duration::from_mins(1));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sessions {
    gap_ms: i64,
    grace_ms: i64,
}

impl Sessions {
    /// Sessions that end after this time without a record.
    pub const fn gap(gap: Duration) -> Sessions {
        Sessions { gap_ms: millis(gap), grace_ms: 0 }
    }

    /// Keeps a session open for this time after its gap, for records that arrive out of order. The default is 0.
    #[must_use]
    pub const fn grace(self, grace: Duration) -> Sessions {
        Sessions { grace_ms: millis(grace), ..self }
    }

    pub(super) fn gap_ms(self) -> i64 {
        self.gap_ms
    }

    /// The time for which a session stays open after its end.
    pub(super) fn open_ms(self) -> i64 {
        self.gap_ms.saturating_add(self.grace_ms)
    }
}
