//! The items that the server has not accepted yet, and the next request for them.
//!
//! | Outcome of an item | Effect |
//! |---|---|
//! | retry | it is sent again before all unsent items, unless a higher version of its document was written |
//! | done, without a version, after a retry of the same document | it is sent again too, so that it stays the last change |
//! | done | it is removed |
//! | repeated, conflict, malformed, stop | it is removed and reported |

use std::collections::{HashMap, HashSet, VecDeque};
use std::ops::Range;

use klamm_connect_api::Failure;

use super::outcome::{Operation, Outcome};

/// The action for one record. Ranges refer to [`Bulk::text`].
#[derive(Clone, Debug)]
pub struct Item {
    /// The index of its record.
    pub record: usize,
    pub operation: Operation,
    pub version: Option<i64>,
    pub lines: Range<usize>,
    /// Index, id and routing, which are equal for the items of one document. `None` if the server chooses the id.
    pub document: Option<Range<usize>>,
}

pub struct Bulk {
    /// The lines of all items.
    pub text: Vec<u8>,
    pending: VecDeque<Item>,
    /// Maximum number of items, and of bytes, in a request. A larger item is sent alone.
    limits: (usize, usize),
    /// The current maximum number of items, which is lower after a request was refused as a whole.
    count_max: usize,
}

/// What the caller must do after a response.
#[derive(Debug, Default, PartialEq)]
pub struct Settled {
    /// The records that the server has refused for good.
    pub refused: Vec<(usize, Outcome)>,
    /// Why the caller must pause before the next request.
    pub retry: Option<Failure>,
    /// Whether fewer items are pending than before.
    pub has_progress: bool,
}

impl Bulk {
    pub fn new(limits: (usize, usize)) -> Bulk {
        Bulk { text: Vec::new(), pending: VecDeque::new(), limits, count_max: limits.0 }
    }

    pub fn push(&mut self, item: Item) {
        self.pending.push_back(item);
    }

    /// The first pending items, and the body with their lines; `None` if all are settled.
    pub fn next_request(&self) -> Option<(Vec<&Item>, Vec<u8>)> {
        let mut items = Vec::new();
        let mut bytes = 0;
        for item in self.pending.iter().take(self.count_max) {
            if !items.is_empty() && bytes + item.lines.len() > self.limits.1 {
                break;
            }
            bytes += item.lines.len();
            items.push(item);
        }
        let mut body = Vec::with_capacity(bytes);
        items.iter().for_each(|item| body.extend_from_slice(&self.text[item.lines.clone()]));
        (!items.is_empty()).then_some((items, body))
    }

    /// A request of `count` items was refused as a whole. Smaller ones find the cause.
    pub fn halve(&mut self, count: usize) {
        self.count_max = count.div_ceil(2);
    }

    /// Applies an outcome for each item of the last request.
    pub fn settle(&mut self, outcomes: Vec<Outcome>) -> Settled {
        let sent: Vec<Item> = self.pending.drain(..outcomes.len()).collect();
        self.count_max = self.count_max.saturating_mul(2).min(self.limits.0);
        if outcomes.iter().all(|outcome| *outcome == Outcome::Done) {
            return Settled { has_progress: true, ..Settled::default() };
        }
        let (again, settled) = divide(&self.text, &sent, outcomes);
        again.into_iter().rev().for_each(|item| self.pending.push_front(item));
        settled
    }
}

/// Returns the items to send again, in their order.
fn divide(text: &[u8], sent: &[Item], outcomes: Vec<Outcome>) -> (Vec<Item>, Settled) {
    let document = |item: &Item| item.document.clone().map(|range| &text[range]);
    let mut written_versions = HashMap::new();
    for (item, _) in sent.iter().zip(&outcomes).filter(|(_, outcome)| **outcome == Outcome::Done) {
        written_versions.insert(document(item), item.version);
    }
    let mut again = Vec::new();
    let mut delayed = HashSet::new();
    let mut settled = Settled::default();
    for (item, outcome) in sent.iter().zip(outcomes) {
        let is_obsolete =
            item.version.is_some() && written_versions.get(&document(item)) >= Some(&item.version);
        let is_ordered_by_arrival = item.version.is_none() && item.operation != Operation::Create;
        match outcome {
            Outcome::Retry(_) if is_obsolete => {}
            Outcome::Retry(failure) => {
                delayed.extend(document(item));
                again.push(item.clone());
                settled.retry.get_or_insert(failure);
            }
            Outcome::Done
                if is_ordered_by_arrival && document(item).is_some_and(|it| delayed.contains(it)) =>
            {
                again.push(item.clone());
            }
            Outcome::Done => {}
            refusal => settled.refused.push((item.record, refusal)),
        }
    }
    settled.has_progress = again.len() < sent.len();
    (again, settled)
}
