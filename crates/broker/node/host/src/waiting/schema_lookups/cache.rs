//! The registry's latest answer for each schema id, within a limit of memory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::Mono;

/// Maximum memory of all answers: about 100,000 ids with one subject each.
const BYTES_MAX: usize = 16 << 20;
/// Memory of an answer, and of a subject, besides the names.
const ANSWER_BYTES: usize = 128;
const SUBJECT_BYTES: usize = 24;
/// Age at which an answer that is in use is requested again, so that deleted subjects are noticed.
const REFRESH_MS: i64 = 60_000;

/// The subjects that have a schema id; none if the id is unknown.
#[derive(Clone, Debug)]
pub struct Answer {
    pub subjects: Arc<[String]>,
    /// The answer includes everything that was registered before this time.
    pub asked_at: Mono,
}

impl Answer {
    fn bytes(&self) -> usize {
        ANSWER_BYTES + self.subjects.iter().map(|subject| SUBJECT_BYTES + subject.len()).sum::<usize>()
    }

    /// Answers are dropped in this order: unknown ids before known ones, the oldest first.
    fn rank(&self, id: i32) -> (bool, Mono, i32) {
        (!self.subjects.is_empty(), self.asked_at, id)
    }
}

#[derive(Default)]
pub struct Cache {
    /// Answers by schema id, each with the time of its next refresh.
    answers: BTreeMap<i32, (Answer, Mono)>,
    ranks: BTreeSet<(bool, Mono, i32)>,
    bytes: usize,
}

impl Cache {
    pub fn get(&self, id: i32) -> Option<&Answer> {
        self.answers.get(&id).map(|(answer, _)| answer)
    }

    /// Whether the answer for a known id should be requested again. True at most once in [`REFRESH_MS`].
    pub fn take_refresh(&mut self, id: i32, now: Mono) -> bool {
        let Some((answer, refresh_at)) = self.answers.get_mut(&id) else { return false };
        let is_due = *refresh_at <= now && !answer.subjects.is_empty();
        if is_due {
            *refresh_at = now.plus_ms(REFRESH_MS);
        }
        is_due
    }

    pub fn insert(&mut self, id: i32, answer: Answer) {
        self.remove(id);
        self.bytes += answer.bytes();
        self.ranks.insert(answer.rank(id));
        let refresh_at = answer.asked_at.plus_ms(REFRESH_MS);
        self.answers.insert(id, (answer, refresh_at));
        while self.bytes > BYTES_MAX
            && let Some(&(_, _, first)) = self.ranks.first()
        {
            self.remove(first);
        }
    }

    fn remove(&mut self, id: i32) {
        if let Some((answer, _)) = self.answers.remove(&id) {
            self.bytes -= answer.bytes();
            self.ranks.remove(&answer.rank(id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_ids_do_not_displace_known_ones() {
        let mut cache = Cache::default();
        let answer = |subjects: Vec<String>, at| Answer { subjects: subjects.into(), asked_at: Mono(at) };
        cache.insert(1, answer(vec!["a".repeat(BYTES_MAX - 10_000)], 0));
        (2..1_000).for_each(|id| cache.insert(id, answer(Vec::new(), id as u64)));
        assert!(cache.bytes <= BYTES_MAX);
        assert_eq!([1, 2, 999].map(|id| cache.get(id).is_some()), [true, false, true]);
        cache.insert(1_000, answer(vec!["b".repeat(20_000)], 1_000));
        assert_eq!(cache.answers.keys().collect::<Vec<_>>(), [&1_000]);
    }
}
