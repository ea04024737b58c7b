//! Divides a draft into subtopologies, and numbers them as Java does (Kafka: `InternalTopologyBuilder.makeNodeGroups`).

use klamm_base::sorting::sort;
use klamm_streams_task::plan::{NodeId, NodeKind, StoreLog, Subtopology, TopicId};

use super::draft::Draft;

pub fn subtopologies(draft: &Draft) -> Vec<Subtopology> {
    let plan = &draft.plan;
    let mut groups: Vec<Vec<NodeId>> = Vec::new();
    for (index, node) in plan.nodes.iter().enumerate() {
        let sharing =
            (0..index).filter(|&other| plan.nodes[other].stores.iter().any(|it| node.stores.contains(it)));
        let connected = node.successors.iter().copied().chain(sharing.map(NodeId));
        unite(&mut groups, connected.chain([NodeId(index)]).collect());
    }
    sort(&mut groups);
    groups.into_iter().map(|nodes| subtopology(draft, nodes)).collect()
}

/// Adds a set, and merges it with all that share an element with it.
fn unite<T: Copy + Ord>(sets: &mut Vec<Vec<T>>, mut set: Vec<T>) {
    let overlapping: Vec<Vec<T>> =
        sets.extract_if(.., |other| other.iter().any(|it| set.contains(it))).collect();
    set.extend(overlapping.concat());
    sets.push(distinct(set));
}

fn distinct<T: Ord>(mut items: Vec<T>) -> Vec<T> {
    sort(&mut items);
    items.dedup();
    items
}

fn subtopology(draft: &Draft, nodes: Vec<NodeId>) -> Subtopology {
    let mut found = Subtopology::default();
    for &id in &nodes {
        let node = &draft.plan.nodes[id.0];
        match node.kind {
            NodeKind::Source(topic) => found.sources.push((id, topic)),
            NodeKind::Sink(topic) => found.sinks.extend(topic),
            NodeKind::Operator => {}
        }
        found.stores.extend(&node.stores);
        found.marks.extend(&node.marks);
    }
    let mut copartitioned: Vec<Vec<TopicId>> = Vec::new();
    for &(one, other) in draft.copartitioned.iter().filter(|(one, _)| nodes.contains(one)) {
        unite(&mut copartitioned, [draft.sources_of(one), draft.sources_of(other)].concat());
    }
    let is_global =
        found.stores.iter().any(|store| matches!(draft.plan.stores[store.0].log, StoreLog::Global(_)));
    let stores = distinct(found.stores);
    let sinks = distinct(found.sinks);
    Subtopology { nodes, stores, sinks, copartitioned: distinct(copartitioned), is_global, ..found }
}
