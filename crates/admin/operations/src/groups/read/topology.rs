//! Asks the coordinator of a streams group for its topology.

use std::collections::BTreeSet;

use klamm_client_core::admin::streams_groups::{StreamsGroup, subtopologies};
use klamm_client_core::{ClientFault, Cluster, CoordinatorType};
use klamm_wire::streams_group_describe::{self as wire, TopicInfo, TopologyDescriptionNode};
use klamm_wire::{ApiKey, StreamsGroupDescribeRequest};

use crate::brokers::coordinators;
use crate::brokers::layout::Layout;
use crate::groups::topology::{Description, Subtopology, Topology, TopologyNode, TopologyTopic};
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

/// The first version of StreamsGroupDescribe with descriptions.
const WITH_DESCRIPTION: i16 = 1;

/// # Errors
/// There is no streams group with this id, the user may not describe it or one of its topics, or its coordinator does not
/// respond.
pub fn topology<'a>(cluster: &'a Cluster, id: &'a str) -> LocalBoxFuture<'a, Result<Topology>> {
    Box::pin(async move {
        let ask = |broker| describe(cluster, broker, id);
        let group = coordinators::ask(cluster, CoordinatorType::Group, id, ask).await;
        let mut topology = group.map_err(|fault| explain(id, fault))?;
        let names = topic_names(&topology);
        let layout = Layout::of(cluster, &names).await?;
        for name in names {
            let partitions = match layout.topic(&name) {
                Ok(topic) => Some(topic.partitions.len()),
                Err(fault) => (fault.kind == FaultKind::NotFound).then_some(0),
            };
            topology.topics.push(TopologyTopic { name, partitions });
        }
        Ok(topology)
    })
}

fn explain(id: &str, fault: Fault) -> Fault {
    let fault = fault.context(format!("cannot describe the topology of group {id}"));
    match fault.kind {
        FaultKind::Forbidden => fault.with_remedy(
            "The user needs the permission Describe on the group, and on its source and internal topics.",
        ),
        _ => fault,
    }
}

async fn describe(cluster: &Cluster, broker: i32, id: &str) -> Result<Topology> {
    let connection = cluster.node(broker).await?;
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![id.to_owned()],
        include_authorized_operations: false,
        include_topology_description: connection
            .ranges()
            .serves(ApiKey::StreamsGroupDescribe, WITH_DESCRIPTION),
    };
    let group = connection.call(&request).await?.groups.pop();
    let mut group = group.ok_or_else(|| Fault::not_found("the response lacks the group"))?;
    ClientFault::check(group.error_code, group.error_message.take())?;
    Ok(topology_of(&group))
}

fn topology_of(group: &StreamsGroup) -> Topology {
    let description = match group.topology_description_status {
        0 => Description::Unsupported,
        1 => Description::NotStored,
        3 => Description::Available,
        _ => Description::Failed,
    };
    let mut topology =
        Topology { subtopologies: Vec::new(), description, global_nodes: Vec::new(), topics: Vec::new() };
    let none = wire::TopologyDescription::default();
    let described = group.topology_description.as_ref().unwrap_or(&none);
    for subtopology in subtopologies(group) {
        topology.subtopologies.push(subtopology_of(subtopology, described));
    }
    for store in &described.global_stores {
        topology.global_nodes.push(node_of(&store.source));
        topology.global_nodes.push(node_of(&store.processor));
    }
    topology
}

fn subtopology_of(subtopology: &wire::Subtopology, description: &wire::TopologyDescription) -> Subtopology {
    let mut nodes = Vec::new();
    for described in &description.subtopologies {
        if described.subtopology_id == subtopology.subtopology_id {
            for node in &described.nodes {
                nodes.push(node_of(node));
            }
        }
    }
    Subtopology {
        id: subtopology.subtopology_id.clone(),
        source_topics: subtopology.source_topics.clone(),
        repartition_source_topics: names(&subtopology.repartition_source_topics),
        repartition_sink_topics: subtopology.repartition_sink_topics.clone(),
        changelog_topics: names(&subtopology.state_changelog_topics),
        nodes,
    }
}

fn names(topics: &[TopicInfo]) -> Vec<String> {
    let mut names = Vec::new();
    for topic in topics {
        names.push(topic.name.clone());
    }
    names
}

fn node_of(node: &TopologyDescriptionNode) -> TopologyNode {
    let mut topics = node.source_topics.clone();
    if let Some(topic) = &node.sink_topic {
        topics.push(topic.clone());
    }
    let kind = match node.node_type {
        1 => "source",
        3 => "sink",
        _ => "processor",
    };
    let name = node.name.clone();
    let stores = node.stores.clone();
    let successors = node.successors.clone();
    TopologyNode { name, kind, topics, stores, successors }
}

fn topic_names(topology: &Topology) -> Vec<String> {
    let mut all = Vec::new();
    for subtopology in &topology.subtopologies {
        all.extend_from_slice(&subtopology.source_topics);
        all.extend_from_slice(&subtopology.repartition_source_topics);
        all.extend_from_slice(&subtopology.repartition_sink_topics);
        all.extend_from_slice(&subtopology.changelog_topics);
        for node in &subtopology.nodes {
            all.extend_from_slice(&node.topics);
        }
    }
    for node in &topology.global_nodes {
        all.extend_from_slice(&node.topics);
    }
    Vec::from_iter(BTreeSet::from_iter(all))
}
