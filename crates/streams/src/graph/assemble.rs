//! Divides a draft into subtopologies, and numbers them as Java does (Kafka: `InternalTopologyBuilder.makeNodeGroups`).

use klamm_streams_task::plan::{NodeId, NodeKind, StoreLog, Subtopology, TopicId};

use super::draft::Draft;

/// Two nodes are in the same subtopology if one passes records to the other, or if they use the same store.
pub fn subtopologies(draft: &Draft) -> Vec<Subtopology> {
    let plan = &draft.plan;
    let mut groups: Vec<Vec<NodeId>> = Vec::new();
    for (index, node) in plan.nodes.iter().enumerate() {
        let mut connected = node.successors.clone();
        connected.push(NodeId(index));
        for (earlier_index, earlier) in plan.nodes[..index].iter().enumerate() {
            let shares_store = earlier.stores.iter().any(|store| node.stores.contains(store));
            if shares_store {
                connected.push(NodeId(earlier_index));
            }
        }
        unite(&mut groups, connected);
    }
    // Each group is sorted, so this numbers the subtopologies in the order of their first nodes.
    groups.sort();
    groups.into_iter().map(|nodes| subtopology(draft, nodes)).collect()
}

/// Adds a set, and merges it with all that share an element with it.
fn unite<T: Copy + Ord>(sets: &mut Vec<Vec<T>>, mut set: Vec<T>) {
    let overlapping: Vec<Vec<T>> =
        sets.extract_if(.., |other| other.iter().any(|item| set.contains(item))).collect();
    set.extend(overlapping.concat());
    sets.push(distinct(set));
}

/// Sorts the items, and removes duplicates.
fn distinct<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    items.sort();
    items.dedup();
    items
}

/// Collects the topics, stores and marks of a group of nodes.
fn subtopology(draft: &Draft, nodes: Vec<NodeId>) -> Subtopology {
    let mut collected = Subtopology::default();
    for &id in &nodes {
        let node = &draft.plan.nodes[id.0];
        match node.kind {
            NodeKind::Source(topic) => collected.sources.push((id, topic)),
            NodeKind::Sink(topic) => collected.sinks.extend(topic),
            NodeKind::Operator => {}
        }
        collected.stores.extend(&node.stores);
        collected.marks.extend(&node.marks);
    }
    let mut copartitioned: Vec<Vec<TopicId>> = Vec::new();
    for &(one, other) in draft.copartitioned.iter().filter(|(one, _)| nodes.contains(one)) {
        let sources = [draft.sources_of(one), draft.sources_of(other)].concat();
        unite(&mut copartitioned, sources);
    }
    let is_global =
        collected.stores.iter().any(|store| matches!(draft.plan.stores[store.0].log, StoreLog::Global(_)));
    let stores = distinct(collected.stores);
    let sinks = distinct(collected.sinks);
    Subtopology { nodes, stores, sinks, copartitioned: distinct(copartitioned), is_global, ..collected }
}
