//! The description of a topology with its processors and stores (KIP-1331), for administrators.
//!
//! Kafka gives it to a plug-in, and has no record for it. Here it stays in the coordinator's memory, and a new coordinator
//! asks a member for it again.

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, Now};
use klamm_wire::streams_group_describe as described;
use klamm_wire::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest, TopologyDescription, TopologyDescriptionNode,
};

use super::group::StreamsGroup;
use super::recent::Description;
use super::request::require;
use crate::group::contract::GroupLimits;
use crate::group::refusal::Refusal;

/// Time after which a member is asked again if no description has come.
const ASK_AGAIN_MS: i64 = 30_000;

/// Memory of a node, and of a text besides its characters.
const NODE_BYTES: usize = 160;
const TEXT_BYTES: usize = 40;

/// Types of nodes.
const SOURCE: i8 = 1;
const PROCESSOR: i8 = 2;
const SINK: i8 = 3;

/// Whether a member is asked for the description now; if so, when the next one may be. The first member of an empty
/// group is always asked, because processors can change while the topics stay the same.
pub(super) fn ask(group: &StreamsGroup, limits: &GroupLimits, now: Now) -> Option<Mono> {
    let is_missing = matches!(group.recent.description, Description::Missing);
    let is_due = group.members().is_empty()
        || (is_missing && group.recent.description_due.is_none_or(|due| due <= now.mono));
    (is_due && limits.streams.description_bytes_max > 0).then(|| now.mono.plus_ms(ASK_AGAIN_MS))
}

/// The description that a member has sent, as the group keeps it.
///
/// # Errors
/// UNKNOWN_MEMBER_ID, INVALID_REQUEST
pub fn accept(
    group: &StreamsGroup,
    request: &StreamsGroupTopologyDescriptionUpdateRequest,
    limits: &GroupLimits,
) -> Result<Description, Refusal> {
    group.member(&request.member_id)?;
    let sent = request.topology_epoch;
    let own = group.topology.as_ref().map_or(-1, |topology| topology.epoch);
    if sent != own {
        // Kafka's tests compare this text.
        let why = format!("Topology epoch {sent} does not match the group's current topology epoch {own}.");
        return Err(Refusal::new(ErrorCode::InvalidRequest, why));
    }
    let TopologyDescription { subtopologies, global_stores } = &request.topology_description;
    let nodes = subtopologies.iter().flat_map(|it| &it.nodes);
    require(nodes.clone().all(|it| (SOURCE..=SINK).contains(&it.node_type)), "A node has an unknown type.")?;
    let are_stores_valid =
        global_stores.iter().all(|it| (it.source.node_type, it.processor.node_type) == (SOURCE, PROCESSOR));
    require(are_stores_valid, "A global store needs a source and a processor.")?;
    let nodes = nodes.chain(global_stores.iter().flat_map(|it| [&it.source, &it.processor]));
    let ids = subtopologies.iter().map(|it| NODE_BYTES + it.subtopology_id.len());
    let bytes = NODE_BYTES + nodes.map(node_bytes).chain(ids).sum::<usize>();
    Ok(match bytes <= limits.streams.description_bytes_max {
        true => Description::Kept(Arc::new(converted(&request.topology_description)), bytes),
        false => Description::TooLarge,
    })
}

fn node_bytes(it: &TopologyDescriptionNode) -> usize {
    let texts = it.source_topics.iter().chain(&it.stores).chain(&it.successors).chain(&it.sink_topic);
    NODE_BYTES + texts.chain([&it.name]).map(|text| TEXT_BYTES + text.len()).sum::<usize>()
}

fn converted(description: &TopologyDescription) -> described::TopologyDescription {
    let node = |it: &TopologyDescriptionNode| described::TopologyDescriptionNode {
        name: it.name.clone(),
        node_type: it.node_type,
        source_topics: it.source_topics.clone(),
        sink_topic: it.sink_topic.clone(),
        stores: it.stores.clone(),
        successors: it.successors.clone(),
    };
    let subtopologies =
        description.subtopologies.iter().map(|it| described::TopologyDescriptionSubtopology {
            subtopology_id: it.subtopology_id.clone(),
            nodes: it.nodes.iter().map(node).collect(),
        });
    let stores = description.global_stores.iter().map(|it| described::TopologyDescriptionGlobalStore {
        source: node(&it.source),
        processor: node(&it.processor),
    });
    described::TopologyDescription { subtopologies: subtopologies.collect(), global_stores: stores.collect() }
}
