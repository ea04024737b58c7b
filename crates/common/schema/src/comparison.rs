//! The state of a comparison of two schemas that may be recursive: known verdicts, the path, and the reasons found.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use crate::budget::{Budget, Exhausted};
use crate::document::DEPTH_MAX;
use crate::fault::{Incompatibility, shortened};

const STEPS_MAX: usize = 1_000_000;
const REASONS_MAX: usize = 100;
/// Maximum length of a path and of a description.
const CHARACTERS_MAX: usize = 1000;

/// `Pair` identifies a part of the reader's schema and a part of the writer's.
pub(crate) struct Comparison<Pair> {
    pub budget: Budget,
    pub path: Vec<String>,
    /// Number of enclosing comparisons that only try an alternative. Within them, no reasons are recorded.
    pub trials: usize,
    root: &'static str,
    reasons: Vec<Incompatibility>,
    /// Pairs that are compatible, or whose comparison is under way, in the order of their beginning.
    assumed: Vec<Pair>,
    positions: HashMap<Pair, usize>,
    /// Incompatible pairs, each with whether its reasons are recorded.
    refuted: HashSet<(Pair, bool)>,
}

impl<Pair: Clone + Eq + Hash> Comparison<Pair> {
    /// Paths begin with `root`.
    pub fn new(root: &'static str) -> Self {
        Comparison {
            budget: Budget::new(STEPS_MAX),
            path: Vec::new(),
            trials: 0,
            root,
            reasons: Vec::new(),
            assumed: Vec::new(),
            positions: HashMap::new(),
            refuted: HashSet::new(),
        }
    }

    pub fn is_reporting(&self) -> bool {
        self.trials == 0 && self.reasons.len() < REASONS_MAX
    }

    /// Returns the verdict if it is known. Otherwise the pair counts as compatible until `end`, which ends recursion.
    pub fn begin(&mut self, pair: Pair) -> Result<Option<bool>, Exhausted> {
        self.budget.spend(1)?;
        if self.positions.contains_key(&pair) {
            return Ok(Some(true));
        }
        if self.refuted.contains(&(pair.clone(), self.trials == 0)) {
            return Ok(Some(false));
        }
        self.budget.enter()?;
        self.positions.insert(pair.clone(), self.assumed.len());
        self.assumed.push(pair);
        Ok(None)
    }

    pub fn end(&mut self, pair: Pair, verdict: bool) -> bool {
        self.budget.leave();
        if !verdict && let Some(&position) = self.positions.get(&pair) {
            // What was found compatible meanwhile may have relied on this pair.
            for withdrawn in self.assumed.drain(position..) {
                self.positions.remove(&withdrawn);
            }
            self.refuted.extend([(pair.clone(), false), (pair, self.trials == 0)]);
        }
        verdict
    }

    /// Records a reason and returns the verdict `false`.
    pub fn report(&mut self, kind: &'static str, description: impl FnOnce() -> String) -> bool {
        if self.is_reporting() {
            let path = shortened(&format!("{}/{}", self.root, self.path.join("/")), CHARACTERS_MAX);
            self.reasons.push(Incompatibility {
                kind,
                path,
                description: shortened(&description(), CHARACTERS_MAX),
            });
        }
        false
    }

    /// Schemas that cannot be compared within the limits count as incompatible.
    pub fn finish(mut self, outcome: Result<bool, Exhausted>) -> Vec<Incompatibility> {
        let limit = match outcome {
            Ok(verdict) => {
                debug_assert_eq!(verdict, self.reasons.is_empty(), "{:?}", self.reasons);
                return self.reasons;
            }
            Err(Exhausted::Depth) => format!("goes more than {DEPTH_MAX} levels deep"),
            Err(Exhausted::Steps) => format!("takes more than {STEPS_MAX} steps"),
        };
        let description = format!("the comparison of the reader's schema with the writer's schema {limit}");
        self.reasons.push(Incompatibility {
            kind: "TOO_COMPLEX",
            path: format!("{}/", self.root),
            description,
        });
        self.reasons
    }
}
