//! What the responses of a controller say about the leader of the metadata log.

use klamm_base::Uuid;
use klamm_node::ListenerRole;
use klamm_sim::{Client, SimNode};
use klamm_wire::begin_quorum_epoch::request::{PartitionData, TopicData};
use klamm_wire::fetch::{FetchPartition, FetchTopic};
use klamm_wire::{ApiKey, BeginQuorumEpochRequest, BeginQuorumEpochResponse, FetchRequest, FetchResponse};

/// Id and epoch of the leader in the response to a Fetch request of a new node, and the ids of the addresses in it.
fn fetched_leader(sim: &mut SimNode, client: &mut Client) -> (i32, i32, Vec<i32>) {
    let partition = FetchPartition { current_leader_epoch: 0, last_fetched_epoch: 0, ..Default::default() };
    let topic =
        FetchTopic { topic_id: Uuid::METADATA_TOPIC_ID, partitions: vec![partition], ..Default::default() };
    let request = FetchRequest { topics: vec![topic], ..Default::default() };
    let response: FetchResponse = client.call(sim, ApiKey::Fetch, 17, &request);
    let leader = &response.responses[0].partitions[0].current_leader;
    (leader.leader_id, leader.leader_epoch, response.node_endpoints.iter().map(|node| node.node_id).collect())
}

/// A starting node of Kafka ends with "Unknown leader endpoints" if a response names a leader without its address.
#[test]
fn a_leader_is_named_only_with_its_address() {
    let mut sim = SimNode::started(1, &[]);
    let mut client = Client::on(sim.connect_to("CONTROLLER", ListenerRole::Controller));
    let (own, epoch, addresses) = fetched_leader(&mut sim, &mut client);
    assert_eq!(addresses, [own]);

    let stranger = PartitionData {
        partition_index: 0,
        leader_id: own + 1,
        leader_epoch: epoch + 1,
        ..Default::default()
    };
    let topic = TopicData { topic_name: "__cluster_metadata".into(), partitions: vec![stranger] };
    let request = BeginQuorumEpochRequest { topics: vec![topic], ..Default::default() };
    let response: BeginQuorumEpochResponse = client.call(&mut sim, ApiKey::BeginQuorumEpoch, 1, &request);
    let told = &response.topics[0].partitions[0];
    assert_eq!((told.error_code, told.leader_id, told.leader_epoch), (0, -1, epoch + 1));
    assert_eq!(fetched_leader(&mut sim, &mut client), (-1, epoch + 1, vec![]));
}
