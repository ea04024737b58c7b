//! `--describe --topology`: the nodes of a topology in the form of Kafka Streams' `Topology.describe` (KIP-1331).

use std::collections::BTreeSet;

use klamm_client_core::admin::streams_groups::StreamsGroup;
use klamm_java::java_list;
use klamm_wire::streams_group_describe::{TopologyDescription, TopologyDescriptionNode as Node};

const NOT_STORED: i8 = 1;
const ERROR: i8 = 2;
const SOURCE: i8 = 1;
const PROCESSOR: i8 = 2;

/// # Errors
/// Why the broker has sent no description.
pub fn text(group: &StreamsGroup) -> Result<String, String> {
    let id = &group.group_id;
    match (&group.topology_description, group.topology_description_status) {
        (Some(description), _) => Ok(described(description)),
        (None, NOT_STORED) => Err(format!("No topology description is stored for streams group '{id}'.")),
        (None, ERROR) => Err(format!(
            "The broker failed to fetch the topology description for streams group '{id}'. See the broker logs for details."
        )),
        (None, _) => Err(format!(
            "No topology description is available for streams group '{id}' (status: NOT_REQUESTED)."
        )),
    }
}

fn described(description: &TopologyDescription) -> String {
    let mut text = "Topologies:\n".to_owned();
    for subtopology in &description.subtopologies {
        text += &section(&subtopology.subtopology_id, &Vec::from_iter(&subtopology.nodes));
    }
    for (number, store) in (description.subtopologies.len()..).zip(&description.global_stores) {
        text += &section(
            &format!("{number} for global store (will not generate tasks)"),
            &[&store.source, &store.processor],
        );
    }
    text + "\n"
}

fn section(title: &str, nodes: &[&Node]) -> String {
    let mut text = format!("   Sub-topology: {title}\n");
    for Node { name, node_type, source_topics, sink_topic, stores, successors } in nodes {
        let predecessors =
            nodes.iter().filter(|other| other.successors.contains(name)).map(|other| &other.name);
        let next = names(successors.iter().collect());
        let previous = names(predecessors.collect());
        let sorted = |names: &[String]| java_list(BTreeSet::from_iter(names));
        text += &match *node_type {
            SOURCE => format!("    Source: {name} (topics: {})\n      --> {next}\n", sorted(source_topics)),
            PROCESSOR => format!(
                "    Processor: {name} (stores: {})\n      --> {next}\n      <-- {previous}\n",
                sorted(stores)
            ),
            _ => format!(
                "    Sink: {name} (topic: {})\n      <-- {previous}\n",
                sink_topic.as_deref().unwrap_or("null")
            ),
        };
    }
    text + "\n"
}

fn names(names: BTreeSet<&String>) -> String {
    if names.is_empty() {
        "none".to_owned()
    } else {
        Vec::from_iter(names.into_iter().map(String::as_str)).join(", ")
    }
}

#[cfg(test)]
mod tests {
    use klamm_wire::streams_group_describe::{
        TopologyDescriptionGlobalStore, TopologyDescriptionSubtopology,
    };

    use super::*;

    #[test]
    fn nodes_name_their_neighbours() {
        let node = |name: &str, node_type, successors: &[&str]| Node {
            name: name.to_owned(),
            node_type,
            source_topics: vec!["b".to_owned(), "a".to_owned()],
            sink_topic: None,
            stores: Vec::new(),
            successors: successors.iter().map(|it| (*it).to_owned()).collect(),
        };
        let nodes =
            vec![node("in", SOURCE, &["out", "map"]), node("map", PROCESSOR, &["out"]), node("out", 3, &[])];
        let (source, processor) = (node("s", SOURCE, &["p"]), node("p", PROCESSOR, &[]));
        let description = TopologyDescription {
            subtopologies: vec![TopologyDescriptionSubtopology { subtopology_id: "0".to_owned(), nodes }],
            global_stores: vec![TopologyDescriptionGlobalStore { source, processor }],
        };
        let expected = "Topologies:
   Sub-topology: 0
    Source: in (topics: [a, b])
      --> map, out
    Processor: map (stores: [])
      --> out
      <-- in
    Sink: out (topic: null)
      <-- in, map

   Sub-topology: 1 for global store (will not generate tasks)
    Source: s (topics: [a, b])
      --> p
    Processor: p (stores: [])
      --> none
      <-- s


";
        assert_eq!(described(&description), expected);
    }
}
