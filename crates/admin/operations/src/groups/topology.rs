//! The topology of a streams group. Its tasks and their lag are in [`Group`](super::group::Group).

use schemars::JsonSchema;
use serde::Serialize;

/// What the application of a streams group reads, keeps and writes.
#[derive(Serialize, JsonSchema)]
pub struct Topology {
    pub subtopologies: Vec<Subtopology>,
    /// Whether the nodes are known (KIP-1331).
    pub description: Description,
    /// The source and the processor of each global store.
    pub global_nodes: Vec<TopologyNode>,
    /// Each topic that a subtopology or a node names.
    pub topics: Vec<TopologyTopic>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Description {
    Available,
    /// No member has sent one, or the coordinator does not keep it.
    NotStored,
    /// The coordinator could not load it.
    Failed,
    /// The coordinator is older than Kafka 4.4.
    Unsupported,
}

/// A part of a topology. Its task n reads partition n of each source topic and repartition source topic.
#[derive(Serialize, JsonSchema)]
pub struct Subtopology {
    pub id: String,
    pub source_topics: Vec<String>,
    pub repartition_source_topics: Vec<String>,
    pub repartition_sink_topics: Vec<String>,
    pub changelog_topics: Vec<String>,
    /// Empty without a description.
    pub nodes: Vec<TopologyNode>,
}

#[derive(Serialize, JsonSchema)]
pub struct TopologyNode {
    pub name: String,
    /// `source`, `processor` or `sink`.
    pub kind: &'static str,
    /// What a source reads or a sink writes; empty if the application decides at run time.
    pub topics: Vec<String>,
    pub stores: Vec<String>,
    /// The names of the nodes that get its records.
    pub successors: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct TopologyTopic {
    pub name: String,
    /// Number of partitions: 0 if the topic does not exist, null if it cannot be described.
    pub partitions: Option<usize>,
}
