//! What a left task remembers of its subscriptions, to judge a response whose hash is not that of its row.
//!
//! Java drops each such response as outdated. But the same row can have other bytes than when it subscribed: another program
//! or an earlier version has hashed it, or it contains a `HashMap`. It would then miss all changes of the right table. So a
//! row subscribes again, unless it is known to have done so. Forgetting a row costs only that repetition.

use std::collections::HashMap;

use super::hash::{Hash, hash};

/// Maximum number of rows in [`Sent::recent`].
const SLOTS: usize = 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// The response is for the row as it is.
    Current,
    /// The row has changed since, and has subscribed with its new value.
    Outdated,
    /// A repeated subscription will be answered.
    Superseded,
    Unknown,
}

/// A row is known by the hash of its key, and has the hash with which it has subscribed last.
#[derive(Default)]
pub struct Sent {
    /// A row replaces any other in its slot.
    recent: HashMap<usize, (Hash, Option<Hash>)>,
    /// These stay until their response arrives, or rows with unstable bytes could replace each other for ever.
    repeated: HashMap<Hash, Option<Hash>>,
}

impl Sent {
    pub fn note_change(&mut self, primary_key: &[u8], value: Option<Hash>) {
        let row = hash(primary_key);
        self.repeated.remove(&row);
        self.recent.insert(slot(row), (row, value));
    }

    pub fn note_repetition(&mut self, primary_key: &[u8], value: Option<Hash>) {
        self.note_change(primary_key, value);
        self.repeated.insert(hash(primary_key), value);
    }

    /// `current` is the hash of the row's value, if it has one.
    pub fn judge(&mut self, primary_key: &[u8], response: Option<Hash>, current: Option<Hash>) -> Standing {
        let row = hash(primary_key);
        let recent = self.recent.get(&slot(row)).filter(|(known, _)| *known == row).map(|(_, value)| *value);
        let repeated = self.repeated.get(&row).copied();
        if repeated == Some(response) {
            self.repeated.remove(&row);
        }
        let is_latest = response.and(current).is_some() && repeated.or(recent) == Some(response);
        if response == current || is_latest {
            Standing::Current
        } else if repeated.is_some() {
            Standing::Superseded
        } else if recent.is_some() || current.is_none() {
            Standing::Outdated
        } else {
            Standing::Unknown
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
        let (mut sent, [old, new, other]) = (Sent::default(), [1, 2, 3].map(|byte| Some([byte; 16])));
        sent.note_change(b"changed", new);
        sent.note_repetition(b"repeated", new);
        assert_eq!(sent.judge(b"changed", old, new), Standing::Outdated);
        assert_eq!(sent.judge(b"changed", new, other), Standing::Current);
        (0..20_000_u32).for_each(|key| sent.note_change(&key.to_be_bytes(), old));
        assert_eq!(sent.recent.len(), SLOTS);
        assert_eq!(sent.judge(b"changed", old, new), Standing::Unknown);
        assert_eq!(sent.judge(b"repeated", old, other), Standing::Superseded);
        assert_eq!(sent.judge(b"repeated", new, other), Standing::Current);
        assert!(sent.repeated.is_empty());
    }
}
