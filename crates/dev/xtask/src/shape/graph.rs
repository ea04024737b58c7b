//! Graphs of imports and their cycles.

use std::collections::{BTreeMap, BTreeSet};

/// What each module or file imports. Every node is a key.
pub type Graph = BTreeMap<String, BTreeSet<String>>;

/// The sets of several nodes that all import each other, directly or not.
pub fn cycles(graph: &Graph) -> Vec<Vec<String>> {
    let reached: BTreeMap<&String, BTreeSet<&String>> =
        graph.keys().map(|start| (start, reachable(graph, start))).collect();
    let mut cycles = BTreeSet::new();
    for (start, ends) in &reached {
        let cycle: Vec<String> =
            ends.iter().filter(|end| reached[**end].contains(start)).map(|name| (*name).clone()).collect();
        if cycle.len() > 1 {
            cycles.insert(cycle);
        }
    }
    cycles.into_iter().collect()
}

fn reachable<'a>(graph: &'a Graph, start: &'a String) -> BTreeSet<&'a String> {
    let mut seen = BTreeSet::from([start]);
    let mut open = vec![start];
    while let Some(name) = open.pop() {
        open.extend(graph[name].iter().filter(|next| seen.insert(next)));
    }
    seen
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cycles_are_disjoint() {
        let edges = [("a", "b"), ("b", "a"), ("b", "c"), ("c", "d"), ("d", "e"), ("e", "c"), ("f", "a")];
        let mut graph = Graph::new();
        for (from, to) in edges {
            graph.entry(from.to_owned()).or_default().insert(to.to_owned());
        }
        assert_eq!(cycles(&graph), [vec!["a", "b"], vec!["c", "d", "e"]]);
    }
}
