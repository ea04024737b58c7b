//! `klamm group` with a streams group.

use klamm_base::codec::{Message, Writer};
use klamm_client_core::{Address, Cluster, ClusterOptions, CoordinatorType};
use klamm_wire::streams_group_heartbeat::request::{Subtopology, Topology};
use klamm_wire::{ApiKey, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use serde_json::json;

use super::group::has_row;
use crate::harness::Dev;
use crate::process::PATIENCE;

/// A heartbeat of the only member of `app`, which reads `orders`.
async fn heartbeat(cluster: &Cluster, member_epoch: i32) -> StreamsGroupHeartbeatResponse {
    let mut request = StreamsGroupHeartbeatRequest {
        group_id: "app".into(),
        member_id: "one".into(),
        member_epoch,
        ..Default::default()
    };
    if member_epoch == 0 {
        let subtopology = Subtopology {
            subtopology_id: "0".into(),
            source_topics: vec!["orders".into()],
            ..Default::default()
        };
        request.topology = Some(Topology { epoch: 0, subtopologies: vec![subtopology] });
        (request.rebalance_timeout_ms, request.process_id) = (60_000, Some("process".into()));
        (request.active_tasks, request.standby_tasks, request.warmup_tasks) =
            (Some(vec![]), Some(vec![]), Some(vec![]));
    }
    let coordinator = cluster.retry(|| cluster.coordinator(CoordinatorType::Group, "app")).await.unwrap();
    let encode = |writer: &mut Writer, version| request.encode(writer, version);
    let (body, version) =
        coordinator.begin_encoded(ApiKey::StreamsGroupHeartbeat, &encode, PATIENCE).unwrap().await.unwrap();
    let response = StreamsGroupHeartbeatResponse::from_bytes(body, version).unwrap();
    assert_eq!(response.error_code, 0, "{response:?}");
    response
}

#[tokio::test]
async fn members_have_tasks_and_lag() {
    let dev = Dev::with("--override group.streams.initial.rebalance.delay.ms=0");
    dev.ok("topic create orders -p 2");
    assert_eq!(dev.run_with_input("record produce orders --partition 1", "a\nb\nc\n").status, 0);
    dev.ok("group reset app --to earliest --topic orders --yes");
    let cluster = Cluster::new(ClusterOptions::new(vec![Address::new("localhost", dev.node.port)]));
    let joined = async {
        let mut response = heartbeat(&cluster, 0).await;
        while response.active_tasks.as_ref().is_none_or(Vec::is_empty) {
            response = heartbeat(&cluster, response.member_epoch).await;
        }
    };
    tokio::time::timeout(PATIENCE, joined).await.unwrap();

    let member = dev.json("group describe app")["members"][0].take();
    assert_eq!((&member["tasks"]["active"], &member["lag"]), (&json!(["0_0", "0_1"]), &json!(3)));
    let described = dev.ok("group describe app");
    assert!(described.contains("0_0,0_1") && described.contains("orders:0,1"), "{described}");
    assert!(has_row(&dev.ok("group list --kind streams"), "app streams streams Stable 1 3 orders"));
    assert!(dev.fails("group reset app --to latest --yes").contains("has 1 member"));

    heartbeat(&cluster, -1).await;
    dev.ok("group reset app --to latest --yes");
    assert_eq!(dev.json("group describe app")["lag"], 0);
    dev.ok("group delete app --yes");
}
