//! Keeps clients without rights from filling the disk, and from hiding each other.
//!
//! | A refusal | Is written |
//! |---|---|
//! | the first of its kind | at once |
//! | a repetition | as a count, at the end of the minute |
//! | of a client that has used up its share of the minute | as a count, without its resources |

use std::collections::BTreeMap;

use crate::ocsf::Entry;
use crate::queue::{Lane, Queue};

const PERIOD_MS: i64 = 60_000;
/// Maximum size of the entries of one client in a period. That is about 500 refusals.
const CLIENT_BYTES_MAX: usize = 256 << 10;
/// Maximum number of clients with a share of their own in a period.
const CLIENTS_MAX: usize = 10_000;
/// Maximum size of the entries whose repetitions are counted. The repetitions of others are written one by one.
const COUNTED_BYTES_MAX: usize = 4 << 20;

/// All keys are hashes.
#[derive(Default)]
pub struct Refusals {
    began_ms: i64,
    counted: BTreeMap<u64, Counted>,
    counted_bytes: usize,
    bytes_of_client: BTreeMap<u64, usize>,
}

struct Counted {
    entry: Entry,
    count: u64,
    first_ms: i64,
    last_ms: i64,
}

impl Refusals {
    /// Counts a refusal if it is a repetition, and returns whether it is.
    pub fn count(&mut self, key: u64, now_ms: i64) -> bool {
        let Some(counted) = self.counted.get_mut(&key) else { return false };
        if counted.count == 0 {
            counted.first_ms = now_ms;
        }
        counted.count += 1;
        counted.last_ms = now_ms;
        true
    }

    /// Counts the repetitions of an entry from now on.
    pub fn watch(&mut self, key: u64, entry: &Entry) {
        if self.counted_bytes + entry.members.len() <= COUNTED_BYTES_MAX {
            self.counted_bytes += entry.members.len();
            self.counted.insert(key, Counted { entry: entry.clone(), count: 0, first_ms: 0, last_ms: 0 });
        }
    }

    pub fn has_share(&self, client: u64) -> bool {
        let used = self.bytes_of_client.get(&client);
        used.map_or(self.bytes_of_client.len() < CLIENTS_MAX, |used| *used < CLIENT_BYTES_MAX)
    }

    pub fn charge(&mut self, client: u64, entry: &Entry) {
        *self.bytes_of_client.entry(client).or_default() += entry.members.len();
    }

    /// Also true after the clock was set back.
    pub fn is_period_over(&self, now_ms: i64) -> bool {
        !(self.began_ms..self.began_ms + PERIOD_MS).contains(&now_ms)
    }

    /// Writes the counts, and begins a new period.
    pub fn end_period(&mut self, queue: &mut Queue, now_ms: i64) {
        let ended = std::mem::replace(self, Refusals { began_ms: now_ms, ..Refusals::default() });
        let mut repeated = Vec::from_iter(ended.counted.into_values().filter(|it| it.count > 0));
        repeated.sort_by_key(|it| it.last_ms);
        for Counted { entry, count, first_ms, last_ms } in repeated {
            queue.push(Lane::Refusals, entry.repeated(count, first_ms, last_ms), count);
        }
    }
}
