//! The nodes of a topology, which tools and the console show (KIP-1331; Kafka:
//! `TopologyDescriptionConverter`).

use klamm_streams_task::Application;
use klamm_streams_task::plan::{NodeId, NodeKind};
use klamm_wire::streams_group_topology_description_update::{
    TopologyDescription, TopologyDescriptionGlobalStore, TopologyDescriptionNode,
    TopologyDescriptionSubtopology,
};

// The types of nodes in the protocol.
const SOURCE: i8 = 1;
const PROCESSOR: i8 = 2;
const SINK: i8 = 3;

pub fn of(application: &Application) -> TopologyDescription {
    let mut description = TopologyDescription::default();
    for (number, subtopology) in application.plan.subtopologies.iter().enumerate() {
        let mut nodes: Vec<_> = subtopology.nodes.iter().map(|id| node(application, *id)).collect();
        if !subtopology.is_global {
            nodes.sort_by(|one, other| one.name.cmp(&other.name));
            description
                .subtopologies
                .push(TopologyDescriptionSubtopology { subtopology_id: number.to_string(), nodes });
        } else if let [source, .., processor] = &nodes[..] {
            let source = source.clone();
            let processor = processor.clone();
            description.global_stores.push(TopologyDescriptionGlobalStore { source, processor });
        }
    }
    description
}

fn node(application: &Application, id: NodeId) -> TopologyDescriptionNode {
    let plan = &application.plan.nodes[id.0];
    let mut node = TopologyDescriptionNode {
        name: plan.name.clone(),
        stores: plan.stores.iter().map(|store| application.store(*store).name.to_string()).collect(),
        successors: plan.successors.iter().map(|next| application.plan.nodes[next.0].name.clone()).collect(),
        ..TopologyDescriptionNode::default()
    };
    node.stores.sort();
    node.successors.sort();
    let name = |topic| application.topic(topic).to_string();
    match plan.kind {
        NodeKind::Source(topic) => {
            node.node_type = SOURCE;
            node.source_topics = vec![name(topic)];
        }
        NodeKind::Operator => node.node_type = PROCESSOR,
        NodeKind::Sink(topic) => {
            node.node_type = SINK;
            node.sink_topic = topic.map(name);
        }
    }
    node
}
