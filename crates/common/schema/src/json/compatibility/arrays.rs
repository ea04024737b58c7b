//! Rules for the items of arrays and tuples.

use super::check::{Check, Verdict};
use super::written::Written;
use crate::json::node::Node;

impl<'a> Check<'a> {
    pub fn arrays(&mut self, node: &'a Node, written: &Written<'a>) -> Verdict {
        let writers: Vec<&Node> = written.nodes(self.writers).collect();
        let length =
            writers.iter().chain([&node]).map(|node| node.entries("prefixItems").len()).max().unwrap_or(0);
        let is_unique =
            !node.assertions.unique_items || writers.iter().any(|writer| writer.assertions.unique_items);
        // The last position stands for all further ones.
        Ok(self.all(0..=length, |check, position| {
            let Some(read) = node.item(position) else { return Ok(true) };
            let steps = ["items", &position.to_string()];
            let written = writers.iter().filter_map(|writer| writer.item(position));
            check.at(&steps[..if length == 0 { 1 } else { 2 }], |check| check.pair(read, written))
        })? & self.demand(is_unique, "uniqueItems", "UNIQUE_ITEMS_ADDED")
            & self.contains(node, &writers)?
            & self.unevaluated("unevaluatedItems", node, &writers)?)
    }

    fn contains(&mut self, node: &Node, writers: &[&Node]) -> Verdict {
        let has_counts =
            ["minContains", "maxContains"].iter().any(|it| node.assertions.numbers.contains_key(it));
        let Some(read) = node.child("contains").filter(|_| self.is_exact() || has_counts) else {
            return Ok(true);
        };
        let count =
            |node: &Node, keyword| node.assertions.numbers.get(keyword).and_then(|count| count.as_f64());
        let least = |node| count(node, "minContains").unwrap_or(1.0);
        let fulfilled =
            self.any(writers.iter().filter(|writer| least(writer) >= least(node)), |check, writer| {
                match (writer.child("contains"), count(node, "maxContains")) {
                    (None, _) => Ok(false),
                    (Some(written), None) => check.pair(read, [written]),
                    (Some(written), Some(most)) => Ok(count(writer, "maxContains")
                        .is_some_and(|n| n <= most)
                        && check.is_among(read, &[written])?),
                }
            })?;
        Ok(self.demand(fulfilled, "contains", "CONTAINS_NARROWED"))
    }
}
