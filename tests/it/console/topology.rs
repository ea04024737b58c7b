//! The topology of a streams group, and the lag of its stores.

use klamm_base::codec::{Message, Writer};
use klamm_client_core::{Cluster, CoordinatorType};
use klamm_wire::streams_group_heartbeat::request::{Subtopology, TaskOffset, TopicInfo, Topology};
use klamm_wire::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
    TopologyDescription, TopologyDescriptionGlobalStore, TopologyDescriptionNode,
    TopologyDescriptionSubtopology,
};
use klamm_wire::{ApiKey, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use serde_json::{Value, json};

use crate::harness::Dev;
use crate::process::{PATIENCE, eventually};

/// The only member of `app`. Subtopology 0 repartitions `orders`, and subtopology 1 counts them.
struct Member {
    cluster: Cluster,
    runtime: tokio::runtime::Runtime,
    epoch: i32,
}

impl Member {
    fn join(dev: &Dev) -> Member {
        let internal = |name: &str| vec![TopicInfo { name: name.into(), ..Default::default() }];
        let first = Subtopology {
            subtopology_id: "0".into(),
            source_topics: vec!["orders".into()],
            repartition_sink_topics: vec!["app-keyed-repartition".into()],
            ..Default::default()
        };
        let second = Subtopology {
            subtopology_id: "1".into(),
            repartition_source_topics: internal("app-keyed-repartition"),
            state_changelog_topics: internal("app-counts-changelog"),
            ..Default::default()
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let mut member = Member { cluster: dev.cluster(), runtime, epoch: 0 };
        member.heartbeat(StreamsGroupHeartbeatRequest {
            topology: Some(Topology { epoch: 0, subtopologies: vec![first, second] }),
            rebalance_timeout_ms: 60_000,
            process_id: Some("process".into()),
            active_tasks: Some(vec![]),
            standby_tasks: Some(vec![]),
            warmup_tasks: Some(vec![]),
            ..Default::default()
        });
        member
    }

    fn send<R: Message>(&self, api: ApiKey, request: &impl Message) -> R {
        self.runtime.block_on(async {
            let find = || self.cluster.coordinator(CoordinatorType::Group, "app");
            let coordinator = self.cluster.retry(find).await.unwrap();
            let encode = |writer: &mut Writer, version| request.encode(writer, version);
            let (body, version) = coordinator.begin_encoded(api, &encode, PATIENCE).unwrap().await.unwrap();
            R::from_bytes(body, version).unwrap()
        })
    }

    fn heartbeat(&mut self, mut request: StreamsGroupHeartbeatRequest) -> StreamsGroupHeartbeatResponse {
        (request.group_id, request.member_id, request.member_epoch) =
            ("app".into(), "one".into(), self.epoch);
        let response: StreamsGroupHeartbeatResponse = self.send(ApiKey::StreamsGroupHeartbeat, &request);
        assert_eq!(response.error_code, 0, "{response:?}");
        self.epoch = response.member_epoch;
        response
    }

    fn describe(&self) {
        let node = |name: &str, node_type, successor: Option<&str>| TopologyDescriptionNode {
            name: name.into(),
            node_type,
            successors: Vec::from_iter(successor.map(str::to_owned)),
            ..Default::default()
        };
        let source = |topic: &str, successor| TopologyDescriptionNode {
            source_topics: vec![topic.into()],
            ..node("read", 1, Some(successor))
        };
        let count =
            TopologyDescriptionNode { stores: vec!["counts".into()], ..node("count", 2, Some("write")) };
        let sink = TopologyDescriptionNode { sink_topic: Some("totals".into()), ..node("write", 3, None) };
        let nodes = vec![source("app-keyed-repartition", "count"), count, sink];
        let global = TopologyDescriptionGlobalStore {
            source: source("rates", "keep"),
            processor: node("keep", 2, None),
        };
        let request = StreamsGroupTopologyDescriptionUpdateRequest {
            group_id: "app".into(),
            member_id: "one".into(),
            topology_epoch: 0,
            topology_description: TopologyDescription {
                subtopologies: vec![TopologyDescriptionSubtopology { subtopology_id: "1".into(), nodes }],
                global_stores: vec![global],
            },
        };
        let response: StreamsGroupTopologyDescriptionUpdateResponse =
            self.send(ApiKey::StreamsGroupTopologyDescriptionUpdate, &request);
        assert_eq!(response.error_code, 0, "{response:?}");
    }
}

fn partitions(topology: &Value) -> Value {
    let entry = |topic: &Value| (topic["name"].as_str().unwrap().to_owned(), topic["partitions"].clone());
    topology["topics"].as_array().unwrap().iter().map(entry).collect()
}

#[test]
fn a_topology_has_its_topics_and_nodes_and_members_have_the_lag_of_their_stores() {
    let dev = Dev::with("--override group.streams.initial.rebalance.delay.ms=0");
    let api = dev.api();
    api.get("/groups/app/topology").fault(404);
    let mut member = Member::join(&dev);
    let topology = api.get("/groups/app/topology").ok();
    assert_eq!(topology["description"], "not_stored");
    assert_eq!(
        partitions(&topology),
        json!({"orders": 0, "app-keyed-repartition": 0, "app-counts-changelog": 0})
    );
    assert_eq!(
        topology["subtopologies"][0],
        json!({"id": "0", "source_topics": ["orders"], "repartition_source_topics": [],
            "repartition_sink_topics": ["app-keyed-repartition"], "changelog_topics": [], "nodes": []})
    );

    api.post("/topics", json!({"name": "orders", "partitions": 4})).ok();
    eventually("the member has tasks", || {
        member
            .heartbeat(StreamsGroupHeartbeatRequest::default())
            .active_tasks
            .is_some_and(|it| !it.is_empty())
    });
    member.describe();
    let topology = api.get("/groups/app/topology").ok();
    assert_eq!(topology["description"], "available");
    assert_eq!(
        partitions(&topology),
        json!({"orders": 4, "app-keyed-repartition": 4, "app-counts-changelog": 4, "totals": 0, "rates": 0})
    );
    assert_eq!(
        topology["subtopologies"][1]["nodes"],
        json!([
            {"name": "read", "kind": "source", "topics": ["app-keyed-repartition"], "stores": [], "successors": ["count"]},
            {"name": "count", "kind": "processor", "topics": [], "stores": ["counts"], "successors": ["write"]},
            {"name": "write", "kind": "sink", "topics": ["totals"], "stores": [], "successors": []},
        ])
    );
    assert_eq!(topology["global_nodes"][0]["topics"], json!(["rates"]));

    // Behind, ahead of an old end, with an unknown end, without a position, and not a task of the member.
    let offsets = |offsets: &[(i32, i64)]| {
        let offset = |&(partition, offset)| TaskOffset { subtopology_id: "1".into(), partition, offset };
        Some(offsets.iter().map(offset).collect())
    };
    member.heartbeat(StreamsGroupHeartbeatRequest {
        task_offsets: offsets(&[(0, 30), (1, 9), (2, 5), (7, 1)]),
        task_end_offsets: offsets(&[(0, 100), (1, 8), (2, i64::MAX), (3, 4), (7, 2)]),
        ..Default::default()
    });
    assert_eq!(
        api.get("/groups/app").ok()["members"][0]["tasks"]["restores"],
        json!([{"task": "1_0", "lag": 70}, {"task": "1_1", "lag": 0}])
    );
}

#[test]
fn a_topology_needs_the_permission_to_describe_its_topics() {
    let dev = Dev::with("--secure");
    let allow = |resource: &str| {
        let command = format!("kafka-acls --add --allow-principal User:app --operation Describe {resource}");
        dev.tool(&Vec::from_iter(command.split(' ')), "");
    };
    Member::join(&dev).describe();
    let app = dev.api_of("app");
    allow("--group app");
    eventually("the group may be described", || app.get("/groups/app").status == 200);
    let fault = app.get("/groups/app/topology").fault(403);
    assert!(fault["remedy"].as_str().unwrap().ends_with("source and internal topics."), "{fault}");

    allow("--topic orders --topic app-keyed-repartition --topic app-counts-changelog");
    eventually("the topics may be described", || app.get("/groups/app/topology").status == 200);
    let found = partitions(&app.get("/groups/app/topology").ok());
    assert_eq!((&found["orders"], found.get("totals")), (&json!(0), Some(&Value::Null)));
}
