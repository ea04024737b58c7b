//! Replaces `unevaluatedProperties` and `unevaluatedItems` by the keywords for additional ones, where that means the same.

use std::collections::BTreeMap;

use super::graph::{ANY, Graph};
use super::node::{CONJUNCTIONS, IN_PLACE, Id};

/// Maximum number of subschemas and names to look at. Further keywords stay, and then compare only as equal or not.
const STEPS_MAX: usize = 200_000;

pub(super) fn replace(graph: &mut Graph) {
    let mut steps = 0;
    // Inner nodes mostly come later.
    for id in (0..graph.nodes.len()).rev() {
        for (keyword, plain) in
            [("unevaluatedProperties", "additionalProperties"), ("unevaluatedItems", "items")]
        {
            if graph[id].child(keyword).is_some() && steps < STEPS_MAX {
                let scope = graph.closure([id]);
                steps += scope
                    .iter()
                    .map(|&part| 1 + graph[part].children.values().map(Vec::len).sum::<usize>())
                    .sum::<usize>();
                replace_one(graph, id, &scope, keyword, plain);
            }
        }
    }
}

fn replace_one(graph: &mut Graph, id: Id, scope: &[Id], keyword: &str, plain: &'static str) {
    let uses = |keyword: &str| scope.iter().any(|&part| graph[part].child(keyword).is_some());
    if uses(plain) || scope.iter().any(|&part| part != id && graph[part].child(keyword).is_some()) {
        // Everything is evaluated.
        graph.nodes[id].children.remove(keyword);
        return;
    }
    if uses("contains") || IN_PLACE.iter().any(|other| !CONJUNCTIONS.contains(other) && uses(other)) {
        return;
    }
    for declaring in
        if plain == "items" { &["prefixItems"][..] } else { &["properties", "patternProperties"] }
    {
        let order = |name: &str| if plain == "items" { name.len() } else { 0 };
        let inherited =
            scope.iter().flat_map(|&part| graph[part].entries(declaring)).map(|(name, _)| (name, ANY));
        let own = graph[id].entries(declaring).iter().map(|(name, child)| (name, *child));
        let mut sorted: BTreeMap<(usize, &String), Id> = BTreeMap::new();
        sorted.extend(inherited.chain(own).map(|(name, child)| ((order(name), name), child)));
        let entries = sorted.into_iter().map(|((_, name), child)| (name.clone(), child)).collect();
        graph.nodes[id].children.insert(declaring, entries);
    }
    let children = &mut graph.nodes[id].children;
    let rest = children.remove(keyword).unwrap_or_default();
    children.insert(plain, rest);
}
