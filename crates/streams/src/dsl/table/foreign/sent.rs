//! What a left task remembers of its subscriptions, to judge a response whose hash is not that of its row.
//!
//! Java drops each such response as outdated. But the same row can have other bytes than when it subscribed: another program
//! or an earlier version has hashed it, or it contains a `HashMap`. It would then miss all changes of the right table. So a
//! row subscribes again, unless it is known to have done so. Forgetting a row costs only that repetition.

use std::collections::HashMap;

use super::hash::{Hash, hash};

/// Maximum number of rows in [`SentSubscriptions::recent`].
const SLOTS: usize = 1024;

/// How a response relates to the present value of its left row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResponseStatus {
    /// The response is for the row as it is.
    Current,
    /// The row has changed since, and has subscribed with its new value.
    Outdated,
    /// The row has repeated its subscription, and the response to that is still to come.
    Superseded,
    /// The hashes differ, and the task does not remember the row. So the row must subscribe again.
    Unknown,
}

/// The hash of the value with which each row has subscribed last, or `None` for a deleted row. A row is
/// identified by the hash of its primary key.
#[derive(Default)]
pub struct SentSubscriptions {
    /// The rows that have subscribed recently, by their slot. A row replaces any other in its slot.
    recent: HashMap<usize, RecentRow>,
    /// The rows that have repeated their subscription. They stay until their response arrives. Otherwise rows
    /// with unstable bytes could replace each other in a slot, and subscribe again for ever.
    repeated: HashMap<Hash, Option<Hash>>,
}

struct RecentRow {
    row: Hash,
    value: Option<Hash>,
}

impl SentSubscriptions {
    pub fn note_change(&mut self, primary_key: &[u8], value: Option<Hash>) {
        let row = hash(primary_key);
        self.repeated.remove(&row);
        self.recent.insert(slot(row), RecentRow { row, value });
    }

    pub fn note_repetition(&mut self, primary_key: &[u8], value: Option<Hash>) {
        self.note_change(primary_key, value);
        self.repeated.insert(hash(primary_key), value);
    }

    /// Classifies a response that carries the hash `response`. `current` is the hash of the row's value, if
    /// it has one.
    pub fn classify(
        &mut self,
        primary_key: &[u8],
        response: Option<Hash>,
        current: Option<Hash>,
    ) -> ResponseStatus {
        let row = hash(primary_key);
        let recent = match self.recent.get(&slot(row)) {
            Some(recent) if recent.row == row => Some(recent.value),
            _ => None,
        };
        let repeated = self.repeated.get(&row).copied();
        if repeated == Some(response) {
            self.repeated.remove(&row);
        }
        // The response to the last subscription is current even if the same value has other bytes now.
        let last_sent = repeated.or(recent);
        let answers_last_sent = response.is_some() && current.is_some() && last_sent == Some(response);
        if response == current || answers_last_sent {
            ResponseStatus::Current
        } else if repeated.is_some() {
            ResponseStatus::Superseded
        } else if recent.is_some() || current.is_none() {
            ResponseStatus::Outdated
        } else {
            ResponseStatus::Unknown
        }
    }
}

fn slot(row: Hash) -> usize {
    usize::from(u16::from_be_bytes([row[0], row[1]])) % SLOTS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_repeated_subscriptions_are_never_forgotten() {
        let (mut sent, [old, new, other]) =
            (SentSubscriptions::default(), [1, 2, 3].map(|byte| Some([byte; 16])));
        sent.note_change(b"changed", new);
        sent.note_repetition(b"repeated", new);
        assert_eq!(sent.classify(b"changed", old, new), ResponseStatus::Outdated);
        assert_eq!(sent.classify(b"changed", new, other), ResponseStatus::Current);
        (0..20_000_u32).for_each(|key| sent.note_change(&key.to_be_bytes(), old));
        assert_eq!(sent.recent.len(), SLOTS);
        assert_eq!(sent.classify(b"changed", old, new), ResponseStatus::Unknown);
        assert_eq!(sent.classify(b"repeated", old, other), ResponseStatus::Superseded);
        assert_eq!(sent.classify(b"repeated", new, other), ResponseStatus::Current);
        assert!(sent.repeated.is_empty());
    }
}
