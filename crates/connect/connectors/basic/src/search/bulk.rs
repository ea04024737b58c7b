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
    /// The external version of its document, if it has one.
    pub version: Option<i64>,
    pub lines: Range<usize>,
    /// The part of the lines with index, id and routing, which is equal for the items of one document. `None`
    /// if the server chooses the id.
    pub document: Option<Range<usize>>,
}

#[derive(Clone, Copy)]
pub struct RequestLimits {
    /// Maximum number of items in a request.
    pub count: usize,
    /// Maximum size of a request. A larger item is sent alone.
    pub bytes: usize,
}

pub struct Bulk {
    /// The lines of all items.
    pub text: Vec<u8>,
    pending: VecDeque<Item>,
    limits: RequestLimits,
    /// The current maximum number of items, which is lower after a request was refused as a whole.
    count_max: usize,
}

/// What the caller must do after a response.
#[derive(Debug, Default, PartialEq)]
pub struct Settled {
    /// The index and the outcome of each record that the server has refused for good.
    pub refused: Vec<(usize, Outcome)>,
    /// If an item must be retried, the first reason. The caller then pauses before the next request.
    pub retry: Option<Failure>,
    /// Whether fewer items are pending than before.
    pub has_progress: bool,
}

impl Bulk {
    pub fn new(limits: RequestLimits) -> Bulk {
        Bulk { text: Vec::new(), pending: VecDeque::new(), limits, count_max: limits.count }
    }

    pub fn push(&mut self, item: Item) {
        self.pending.push_back(item);
    }

    /// The indices of the records whose items are not settled.
    pub fn pending_records(&self) -> impl Iterator<Item = usize> {
        self.pending.iter().map(|item| item.record)
    }

    /// The first pending items, and the body with their lines; `None` if all are settled.
    pub fn next_request(&self) -> Option<(Vec<&Item>, Vec<u8>)> {
        let mut items = Vec::new();
        let mut bytes = 0;
        for item in self.pending.iter().take(self.count_max) {
            if !items.is_empty() && bytes + item.lines.len() > self.limits.bytes {
                break;
            }
            bytes += item.lines.len();
            items.push(item);
        }
        if items.is_empty() {
            return None;
        }
        let mut body = Vec::with_capacity(bytes);
        for item in &items {
            body.extend_from_slice(&self.text[item.lines.clone()]);
        }
        Some((items, body))
    }

    /// Halves the next request after one of `count` items was refused as a whole. The requests shrink until
    /// the item that is the cause is sent alone.
    pub fn halve(&mut self, count: usize) {
        self.count_max = count.div_ceil(2);
    }

    /// Applies an outcome for each item of the last request.
    pub fn settle(&mut self, outcomes: Vec<Outcome>) -> Settled {
        let sent: Vec<Item> = self.pending.drain(..outcomes.len()).collect();
        // After `halve`, the requests grow back to their limit.
        self.count_max = self.count_max.saturating_mul(2).min(self.limits.count);
        if outcomes.iter().all(|outcome| *outcome == Outcome::Done) {
            return Settled { has_progress: true, ..Settled::default() };
        }
        let (again, settled) = apply_outcomes(&self.text, &sent, outcomes);
        for item in again.into_iter().rev() {
            self.pending.push_front(item);
        }
        settled
    }
}

/// Follows the table at the top of this file. Returns the items to send again, in their order, and what the
/// caller must do.
fn apply_outcomes(text: &[u8], sent: &[Item], outcomes: Vec<Outcome>) -> (Vec<Item>, Settled) {
    let document_of = |item: &Item| item.document.clone().map(|range| &text[range]);
    let mut written_versions = HashMap::new();
    for (item, outcome) in sent.iter().zip(&outcomes) {
        if *outcome == Outcome::Done {
            written_versions.insert(document_of(item), item.version);
        }
    }
    let mut again = Vec::new();
    let mut retried_documents: HashSet<&[u8]> = HashSet::new();
    let mut settled = Settled::default();
    for (item, outcome) in sent.iter().zip(outcomes) {
        let document = document_of(item);
        let written_version = written_versions.get(&document).copied().flatten();
        let is_obsolete = match (item.version, written_version) {
            (Some(version), Some(written)) => written >= version,
            _ => false,
        };
        // Without a version, the server keeps the change that arrives last. A create never replaces a
        // document.
        let is_ordered_by_arrival = item.version.is_none() && item.operation != Operation::Create;
        let follows_retry = document.is_some_and(|document| retried_documents.contains(document));
        match outcome {
            Outcome::Retry(_) if is_obsolete => {}
            Outcome::Retry(failure) => {
                retried_documents.extend(document);
                again.push(item.clone());
                settled.retry.get_or_insert(failure);
            }
            Outcome::Done if is_ordered_by_arrival && follows_retry => again.push(item.clone()),
            Outcome::Done => {}
            refusal => settled.refused.push((item.record, refusal)),
        }
    }
    settled.has_progress = again.len() < sent.len();
    (again, settled)
}
