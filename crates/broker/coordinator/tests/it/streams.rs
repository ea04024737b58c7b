//! Commands about streams groups, for the same conversations.
//!
//! | Command | Means |
//! |---|---|
//! | `thread MEMBER [epoch=0] [topology=T] [version=0] [process=P] [owns=A0_1,S0_2] [instance=I] [port=80] [seen=0] [state=0_1:9] [rebalance=60] [shutdown]` | StreamsGroupHeartbeat. A member that joins is its own process by default; `seen` is its endpoint epoch |
//! | `tasks` | StreamsGroupDescribe |
//! | `description MEMBER [version=0] [nodes=1]` | StreamsGroupTopologyDescriptionUpdate |
//! | `streams [delay=MS] [interval=MS] [standbys=N] [tasks=N] [members=N] [description=BYTES]` | settings |
//!
//! A task is its role (Active, Standby, Warm-up), subtopology and partition. A topology is subtopologies with `/` between
//! them; each lists `source`, `<repartitioned`, `<fixed:3`, `>sink`, `+changelog`, and `&` if its inputs are joined.

use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::{GroupResponse, GroupResult};
use klamm_coordinator::group::streams::member::{Current, target_from_record};
use klamm_coordinator::group::streams::record::{Change, StreamsRecord};
use klamm_coordinator::group::streams::request::check;
use klamm_coordinator::group::streams::response::StreamsHeartbeat;
use klamm_coordinator::group::streams::tasks::Tasks;
use klamm_wire::streams_group_describe::Assignment;
use klamm_wire::streams_group_heartbeat::request::{
    CopartitionGroup, Endpoint, Subtopology, TaskIds, TaskOffset, TopicInfo, Topology,
};
use klamm_wire::streams_group_heartbeat::response::{EndpointToPartitions, TopicPartition};
use klamm_wire::streams_group_topology_description_update::{
    TopologyDescription, TopologyDescriptionNode, TopologyDescriptionSubtopology,
};
use klamm_wire::{StreamsGroupHeartbeatRequest, StreamsGroupTopologyDescriptionUpdateRequest};

use crate::conversation::{Conversation, Words, caller};

const ROLES: [char; 3] = ['A', 'S', 'W'];

impl Conversation {
    pub fn about_streams(&mut self, command: &str, words: &Words<'_>, text: &mut Vec<String>) {
        let group_id = words.text("group").unwrap_or("g").to_owned();
        match command {
            "thread" => self.thread(&heartbeat(group_id, words), text),
            "tasks" => self.tasks(&group_id, text),
            "description" => {
                let request = self.request();
                let result = self.shard.store_topology_description(
                    request,
                    &description(group_id, words),
                    &self.limits,
                );
                self.carry_out(result, text);
            }
            _ => {
                let it = Arc::make_mut(&mut self.limits.streams);
                it.tasks_max = words.number("tasks", it.tasks_max);
                it.members_max = words.number("members", it.members_max);
                it.description_bytes_max = words.number("description", it.description_bytes_max);
                let it = &mut it.defaults;
                it.initial_rebalance_delay_ms = words.number("delay", it.initial_rebalance_delay_ms);
                it.assignment_interval_ms = words.number("interval", it.assignment_interval_ms);
                it.standby_replicas = words.number("standbys", it.standby_replicas);
            }
        }
    }

    fn thread(&mut self, heartbeat: &StreamsGroupHeartbeatRequest, text: &mut Vec<String>) {
        let (request, now) = (self.request(), self.now());
        let result = match check(heartbeat) {
            Ok(()) => self.shard.streams_heartbeat(request, &caller("c", 1), heartbeat, &self.limits, now),
            Err(refusal) => {
                let answer = StreamsHeartbeat::refused(refusal.error, Some(refusal.message));
                GroupResult::respond(request, GroupResponse::StreamsHeartbeat(Box::new(answer)))
            }
        };
        self.carry_out(result, text);
    }

    fn tasks(&self, group_id: &str, text: &mut Vec<String>) {
        let (group, _) = self.shard.describe_streams(group_id, true, &self.limits);
        if group.error_code != 0 {
            return text.push(refusal(group.error_code, &group.error_message));
        }
        let nodes =
            group.topology_description.map(|it| format!(" nodes={}", it.subtopologies[0].nodes.len()));
        let (state, epoch, target) = (group.group_state, group.group_epoch, group.assignment_epoch);
        text.push(format!("{state} epoch={epoch} target={target}{}", nodes.unwrap_or_default()));
        let described = |it: &Assignment| {
            let lists = [&it.active_tasks, &it.standby_tasks, &it.warmup_tasks];
            listed(lists.map(|lists| lists.iter().map(|it| (&it.subtopology_id, &it.partitions)).collect()))
        };
        for it in group.members {
            let (has, target) = (described(&it.assignment), described(&it.target_assignment));
            text.push(format!("{} epoch={} has=[{has}] target=[{target}]", it.member_id, it.member_epoch));
        }
    }
}

fn heartbeat(group_id: String, words: &Words<'_>) -> StreamsGroupHeartbeatRequest {
    let (member_id, member_epoch) = (words.plain[0].to_owned(), words.number("epoch", 0));
    let joins = member_epoch == 0;
    let list = |name| words.text(name).map(|all| Vec::from_iter(all.split(',').filter(|it| !it.is_empty())));
    let owned = list("owns").or(joins.then(Vec::new));
    let [active_tasks, standby_tasks, warmup_tasks] = ROLES.map(|role| {
        let tasks = owned.as_ref()?.iter().filter_map(|task| task.strip_prefix(role)).map(task);
        Some(
            tasks
                .map(|(subtopology_id, partition)| TaskIds { subtopology_id, partitions: vec![partition] })
                .collect(),
        )
    });
    let offset = |word: &str| {
        let (of, offset) = word.split_once(':').expect("TASK:OFFSET");
        let (subtopology_id, partition) = task(of);
        TaskOffset { subtopology_id, partition, offset: offset.parse().expect("an offset") }
    };
    let topology = words.text("topology").or(joins.then_some("a")).map(|text| Topology {
        epoch: words.number("version", 0),
        subtopologies: text.split('/').enumerate().map(subtopology).collect(),
    });
    StreamsGroupHeartbeatRequest {
        group_id,
        member_epoch,
        endpoint_information_epoch: words.number("seen", 0),
        instance_id: words.text("instance").map(str::to_owned),
        rebalance_timeout_ms: if joins { words.number("rebalance", 60) * 1_000 } else { -1 },
        topology,
        active_tasks,
        standby_tasks,
        warmup_tasks,
        process_id: words.text("process").or(joins.then_some(&member_id)).map(str::to_owned),
        user_endpoint: words
            .text("port")
            .map(|_| Endpoint { host: "h".to_owned(), port: words.number("port", 0) }),
        task_offsets: list("state").map(|all| all.into_iter().map(offset).collect()),
        shutdown_application: words.plain.contains(&"shutdown"),
        member_id,
        ..StreamsGroupHeartbeatRequest::default()
    }
}

fn task(word: &str) -> (String, i32) {
    let (subtopology, partition) = word.split_once('_').expect("SUBTOPOLOGY_PARTITION");
    (subtopology.to_owned(), partition.parse().expect("a partition"))
}

fn subtopology((id, text): (usize, &str)) -> Subtopology {
    let mut it = Subtopology { subtopology_id: id.to_string(), ..Subtopology::default() };
    for word in text.split(',').filter(|word| !word.is_empty()) {
        let (name, partitions) = word[1..].split_once(':').unwrap_or((&word[1..], "0"));
        let partitions = partitions.parse().expect("a number of partitions");
        let topic = TopicInfo { name: name.to_owned(), partitions, ..TopicInfo::default() };
        match &word[..1] {
            "<" => it.repartition_source_topics.push(topic),
            ">" => it.repartition_sink_topics.push(topic.name),
            "+" => it.state_changelog_topics.push(topic),
            "&" => it.copartition_groups.push(CopartitionGroup {
                source_topics: (0..it.source_topics.len() as i16).collect(),
                repartition_source_topics: (0..it.repartition_source_topics.len() as i16).collect(),
                source_topic_regex: Vec::new(),
            }),
            _ => it.source_topics.push(word.to_owned()),
        }
    }
    it
}

fn description(group_id: String, words: &Words<'_>) -> StreamsGroupTopologyDescriptionUpdateRequest {
    let node = TopologyDescriptionNode { node_type: words.number("type", 1), ..Default::default() };
    let nodes = vec![node; words.number("nodes", 1)];
    let subtopologies = vec![TopologyDescriptionSubtopology { subtopology_id: "0".to_owned(), nodes }];
    StreamsGroupTopologyDescriptionUpdateRequest {
        group_id,
        member_id: words.plain[0].to_owned(),
        topology_epoch: words.number("version", 0),
        topology_description: TopologyDescription { subtopologies, global_stores: Vec::new() },
    }
}

pub fn refusal(code: i16, message: &Option<String>) -> String {
    format!("{} {}", ErrorCode::from_code(code).name(), message.as_deref().unwrap_or_default())
        .trim_end()
        .to_owned()
}

/// Subtopologies with their partitions, for each role.
fn listed(roles: [Vec<(&String, &Vec<i32>)>; 3]) -> String {
    let mut tasks = Vec::new();
    for (role, lists) in ROLES.into_iter().zip(roles) {
        for (subtopology, partitions) in lists {
            tasks.extend(partitions.iter().map(|partition| format!("{role}{subtopology}_{partition}")));
        }
    }
    tasks.join(" ")
}

/// Tasks with the epochs in which they were assigned.
fn with_epochs(tasks: &Tasks) -> String {
    let shown = tasks.0.iter().map(|(task, epoch)| {
        let since = if *epoch == 0 { String::new() } else { format!("@{epoch}") };
        format!("{}{}_{}{since}", ROLES[task.role as usize], task.subtopology, task.partition)
    });
    Vec::from_iter(shown).join(" ")
}

/// A response as one line.
pub fn answer(StreamsHeartbeat { response: it, to_create }: &StreamsHeartbeat) -> String {
    if it.error_code != 0 {
        return format!("thread {}", refusal(it.error_code, &it.error_message));
    }
    let mut line = format!("thread {} epoch={}", it.member_id, it.member_epoch);
    if it.active_tasks.is_some() {
        let lists = [&it.active_tasks, &it.standby_tasks, &it.warmup_tasks];
        let lists = lists
            .map(|lists| lists.iter().flatten().map(|it| (&it.subtopology_id, &it.partitions)).collect());
        line += &format!(" [{}]", listed(lists));
    }
    line.extend(it.status.iter().flatten().map(|it| format!(" ({}: {})", it.status_code, it.status_detail)));
    line.extend(to_create.iter().map(|topic| format!(" create={}:{}", topic.name, topic.num_partitions)));
    if let Some(endpoints) = &it.partitions_by_user_endpoint {
        line += &format!(" seen={}", it.endpoint_information_epoch);
        line.extend(endpoints.iter().map(endpoint));
    }
    line + if it.topology_description_required { " describe" } else { "" }
}

fn endpoint(it: &EndpointToPartitions) -> String {
    let shown = |topics: &[TopicPartition]| {
        String::from_iter(topics.iter().map(|it| format!("{}{:?}", it.topic, it.partitions)))
    };
    format!(" {}={}/{}", it.user_endpoint.port, shown(&it.active_partitions), shown(&it.standby_partitions))
}

/// A record as one line.
pub fn record(record: &StreamsRecord) -> String {
    let what = match &record.change {
        Change::Group(Some(it)) => format!("epoch={} validated={}", it.epoch, it.validated_topology_epoch),
        Change::Topology(Some(it)) => format!("topology version={} of {}", it.epoch, it.subtopologies.len()),
        Change::TargetEpoch(Some(it)) => {
            format!("target epoch={} at {}", it.assignment_epoch, it.assignment_timestamp)
        }
        Change::Member(id, Some(it)) => format!("member {id} process={}", it.process_id),
        Change::Target(id, Some(it)) => format!("target {id} [{}]", with_epochs(&target_from_record(it))),
        Change::Current(id, Some(it)) => {
            let Current { epoch, previous_epoch, state, assigned, revoking } = Current::from_record(it);
            let revoking = (!revoking.is_empty()).then(|| format!(" revoking=[{}]", with_epochs(&revoking)));
            let assigned = with_epochs(&assigned);
            format!(
                "current {id} epoch={epoch} after {previous_epoch} {state:?} [{assigned}]{}",
                revoking.unwrap_or_default()
            )
        }
        Change::Group(None) => "streams group removed".to_owned(),
        Change::Topology(None) => "topology removed".to_owned(),
        Change::TargetEpoch(None) => "target epoch removed".to_owned(),
        Change::Member(id, None) => format!("member {id} removed"),
        Change::Target(id, None) => format!("target {id} removed"),
        Change::Current(id, None) => format!("current {id} removed"),
    };
    format!("record {what}")
}
