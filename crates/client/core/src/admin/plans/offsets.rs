//! Calculates the new offset of a group in one partition (Kafka: `GroupOffsetsResetter`).

/// Where a group continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Earliest,
    Latest,
    /// The first record at or after this time, in milliseconds since 1970; without one, the end.
    TimeMs(i64),
    Offset(i64),
    /// This many offsets after the committed one; before it, if negative.
    Shift(i64),
    /// The committed offset; without one, the end.
    Current,
}

/// The offsets of a partition, and of a group in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    pub start: i64,
    pub end: i64,
    pub committed: Option<i64>,
    /// The offset of the record that [`Target::TimeMs`] names, if there is one.
    pub at_time: Option<i64>,
}

impl Position {
    /// The offset that `target` names, which a shift may take beyond 64 bits. `None` if there is no offset to shift.
    pub fn requested(&self, target: Target) -> Option<i128> {
        let offset = match target {
            Target::Earliest => self.start,
            Target::Latest => self.end,
            Target::TimeMs(_) => self.at_time.unwrap_or(self.end),
            Target::Offset(offset) => offset,
            Target::Shift(by) => return Some(i128::from(self.committed?) + i128::from(by)),
            Target::Current => self.committed.unwrap_or(self.end),
        };
        Some(offset.into())
    }

    /// The nearest offset in the log.
    pub fn limited(&self, offset: i128) -> i64 {
        if offset > self.end.into() { self.end } else { offset.max(self.start.into()) as i64 }
    }
}
