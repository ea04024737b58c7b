//! Whether two subschemas are the same but for annotations. That decides most pairs, whatever keywords they use.

use std::collections::HashMap;

use crate::budget::{Budget, Exhausted};
use crate::json::graph::Graph;
use crate::json::node::{Id, Node};

/// Verdicts for pairs of a node in one graph and a node in another.
#[derive(Default)]
pub(super) struct Sameness(HashMap<(Id, Id), bool>);

impl Sameness {
    pub fn holds(
        &mut self,
        readers: &Graph,
        writers: &Graph,
        first: (Id, Id),
        budget: &mut Budget,
    ) -> Result<bool, Exhausted> {
        let mut parents = HashMap::from([(first, None)]);
        let mut pending = vec![first];
        while let Some(pair) = pending.pop() {
            let left = &readers[pair.0];
            let right = &writers[pair.1];
            let known = self.0.get(&pair).copied();
            budget.spend(1)?;
            if !known.unwrap_or_else(|| is_alike(left, right)) {
                self.0.extend(
                    std::iter::successors(Some(pair), |pair| parents[pair]).map(|pair| (pair, false)),
                );
                return Ok(false);
            }
            for children in ids(left).zip(ids(right)).filter(|_| known.is_none()) {
                budget.spend(1)?;
                parents.entry(children).or_insert_with(|| {
                    pending.push(children);
                    Some(pair)
                });
            }
        }
        self.0.extend(parents.into_keys().map(|pair| (pair, true)));
        Ok(true)
    }
}

fn ids(node: &Node) -> impl Iterator<Item = Id> {
    node.children.values().flatten().map(|(_, id)| *id)
}

fn names(node: &Node) -> impl Iterator<Item = (&str, &str)> {
    node.children
        .iter()
        .flat_map(|(keyword, entries)| entries.iter().map(|(name, _)| (*keyword, name.as_str())))
}

fn is_alike(left: &Node, right: &Node) -> bool {
    left.assertions == right.assertions && names(left).eq(names(right))
}
