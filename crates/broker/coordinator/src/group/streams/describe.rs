//! A streams group as StreamsGroupDescribe shows it.

use klamm_java::timeline_place;
use klamm_wire::streams_group_describe::{
    self as described, Assignment, DescribedGroup, Endpoint, KeyValue, Member, TaskIds, TaskOffset,
};
use klamm_wire::streams_group_heartbeat::request;

use super::assignor;
use super::group::StreamsGroup;
use super::member::StreamsMember;
use super::recent::{Description, Offsets};
use super::tasks::{Role, TaskList, Tasks};
use super::topics::Layout;
use crate::group::contract::GroupLimits;
use crate::group::records::streams::streams_group_topology::{Subtopology, TopicInfo};

/// Values of `topology_description_status`.
const NOT_STORED: i8 = 1;
const AVAILABLE: i8 = 3;

impl StreamsGroup {
    pub fn describe(&self, with_description: bool, limits: &GroupLimits) -> DescribedGroup {
        let topology = self.topology.as_ref().map(|topology| {
            let layout = self
                .compare(topology, &*limits.metadata, &limits.streams)
                .ok()
                .map(|it| it.layout)
                .filter(|it| it.is_ready());
            let all = topology.subtopologies.iter().map(|it| subtopology(it, layout.as_deref()));
            described::Topology { epoch: topology.epoch, subtopologies: Some(all.collect()) }
        });
        let members = self.members().iter().map(|(id, it)| member(id, it, self.recent.offsets(id)));
        let mut members = Vec::from_iter(members);
        members.sort_by_cached_key(|member| timeline_place(&member.member_id));
        let (topology_description, topology_description_status) = match &self.recent.description {
            _ if !with_description => (None, 0),
            Description::Kept(description, _) => (Some((**description).clone()), AVAILABLE),
            Description::Missing | Description::TooLarge => (None, NOT_STORED),
        };
        DescribedGroup {
            group_id: self.group_id.clone(),
            group_state: self.state().to_owned(),
            group_epoch: self.stored.epoch,
            assignment_epoch: self.target_epoch,
            topology,
            members,
            topology_description,
            topology_description_status,
            assignor_name: Some(assignor::NAME.to_owned()),
            ..DescribedGroup::default()
        }
    }
}

/// With a layout, internal topics have their real numbers of partitions.
fn subtopology(it: &Subtopology, layout: Option<&Layout>) -> described::Subtopology {
    let sorted = |names: &[String]| {
        let mut names = names.to_vec();
        names.sort();
        names
    };
    let topic = |it: &TopicInfo| described::TopicInfo {
        name: it.name.clone(),
        partitions: layout
            .and_then(|layout| layout.partitions.get(&it.name))
            .copied()
            .unwrap_or(it.partitions),
        replication_factor: it.replication_factor,
        topic_configs: it.topic_configs.iter().map(|it| key_value(&it.key, &it.value)).collect(),
    };
    let topics = |topics: &[TopicInfo]| {
        let mut topics = Vec::from_iter(topics.iter().map(topic));
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        topics
    };
    described::Subtopology {
        subtopology_id: it.subtopology_id.clone(),
        source_topics: sorted(&it.source_topics),
        repartition_sink_topics: sorted(&it.repartition_sink_topics),
        state_changelog_topics: topics(&it.state_changelog_topics),
        repartition_source_topics: topics(&it.repartition_source_topics),
    }
}

fn key_value(key: &str, value: &str) -> KeyValue {
    KeyValue { key: key.to_owned(), value: value.to_owned() }
}

fn member(member_id: &str, member: &StreamsMember, offsets: Option<&Offsets>) -> Member {
    let it = &member.metadata;
    let offset = |it: &request::TaskOffset| TaskOffset {
        subtopology_id: it.subtopology_id.clone(),
        partition: it.partition,
        offset: it.offset,
    };
    let shown = |offsets: &[request::TaskOffset]| offsets.iter().map(offset).collect();
    Member {
        member_id: member_id.to_owned(),
        member_epoch: member.current.epoch,
        instance_id: it.instance_id.clone(),
        rack_id: it.rack_id.clone(),
        client_id: it.client_id.clone(),
        client_host: it.client_host.clone(),
        topology_epoch: it.topology_epoch,
        process_id: it.process_id.clone(),
        user_endpoint: it.user_endpoint.as_ref().map(|it| Endpoint { host: it.host.clone(), port: it.port }),
        client_tags: it.client_tags.iter().map(|it| key_value(&it.key, &it.value)).collect(),
        task_offsets: shown(offsets.map_or(&[], |it| &it.positions)),
        task_end_offsets: shown(offsets.map_or(&[], |it| &it.ends)),
        assignment: assignment(&member.current.assigned),
        target_assignment: member.target.as_ref().map(assignment).unwrap_or_default(),
        is_classic: false,
    }
}

fn assignment(tasks: &Tasks) -> Assignment {
    let list = |TaskList { subtopology_id, partitions, .. }| TaskIds { subtopology_id, partitions };
    let of = |role| tasks.lists(role).into_iter().map(list).collect();
    Assignment {
        active_tasks: of(Role::Active),
        standby_tasks: of(Role::Standby),
        warmup_tasks: of(Role::Warmup),
    }
}
