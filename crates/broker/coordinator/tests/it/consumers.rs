//! Commands about consumer groups, for the same conversations.
//!
//! | Command | Means |
//! |---|---|
//! | `topics a=3 b=2` | the topics of the cluster with their numbers of partitions |
//! | `beat MEMBER [epoch=0] [topics=a,b] [regex=x.*] [owns=a-0,a-1] [instance=I] [rack=R] [assignor=range] [rebalance=60] [v=1]` | ConsumerGroupHeartbeat; `-` is an empty member id. With epoch 0, the fields that a join needs have a default |
//! | `match` | matches the regular expressions that the last heartbeat asked for |
//! | `members` | ConsumerGroupDescribe |
//! | `policy upgrade` | `group.consumer.migration.policy` |

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, Uuid};
use klamm_coordinator::group::consumer::record::ConsumerRecord;
use klamm_coordinator::group::consumer::regex::TopicRegex;
use klamm_coordinator::group::metadata::{GroupMetadata, TopicMetadata};
use klamm_coordinator::group::records::consumer::{
    ConsumerGroupRegularExpressionValue, TopicPartitions as RecordedPartitions,
};
use klamm_settings::{ConsumerGroupOverrides, MigrationPolicy};
use klamm_wire::ConsumerGroupHeartbeatRequest;
use klamm_wire::consumer_group_describe::Assignment;
use klamm_wire::consumer_group_heartbeat::request::TopicPartitions;

use crate::conversation::{Conversation, Words, caller, place};

/// Topics with their numbers of partitions; their ids are made of their names.
#[derive(Clone, Debug, Default)]
pub struct Topics {
    version: i64,
    partitions: BTreeMap<String, i32>,
}

fn topic_id(name: &str) -> Uuid {
    let mut id = [0; 16];
    id.iter_mut().zip(name.bytes()).for_each(|(to, from)| *to = from);
    Uuid(id)
}

impl Topics {
    /// The id of a topic, if it exists.
    pub fn id(&self, name: &str) -> Uuid {
        if self.partitions.contains_key(name) { topic_id(name) } else { Uuid::ZERO }
    }
}

fn topic_name(Uuid(id): Uuid) -> String {
    String::from_utf8_lossy(&id).trim_end_matches('\0').to_owned()
}

impl GroupMetadata for Topics {
    fn version(&self) -> i64 {
        self.version
    }

    fn topics_changed_at(&self) -> i64 {
        self.version
    }

    fn topics_created_at(&self) -> i64 {
        self.version
    }

    fn topic_by_name(&self, name: &str) -> Option<TopicMetadata<'_>> {
        let (name, partitions) = self.partitions.get_key_value(name)?;
        Some(TopicMetadata { id: topic_id(name), name, partitions: *partitions })
    }

    fn topic_by_id(&self, id: Uuid) -> Option<TopicMetadata<'_>> {
        self.topic_by_name(&topic_name(id))
    }

    fn racks(&self, _topic_id: Uuid, _partition: i32) -> Vec<&str> {
        Vec::new()
    }

    fn consumer_group_overrides(&self, _group_id: &str) -> ConsumerGroupOverrides {
        ConsumerGroupOverrides::default()
    }
}

impl Conversation {
    pub fn about_consumers(&mut self, command: &str, words: &Words<'_>, message: &mut Vec<String>) {
        let group_id = words.text("group").unwrap_or("g").to_owned();
        match command {
            "topics" => {
                let partitions = words.named.iter().map(|(name, count)| {
                    ((*name).to_owned(), count.parse().expect("a number of partitions"))
                });
                self.topics = Topics { version: self.topics.version + 1, partitions: partitions.collect() };
                self.limits.metadata = std::sync::Arc::new(self.topics.clone());
            }
            "policy" => {
                self.limits.consumer.migration_policy =
                    MigrationPolicy::by_name(words.plain[0]).expect("a policy");
            }
            "beat" => self.beat(group_id, words, message),
            "match" => self.match_topics(&group_id, message),
            _ => self.members(&group_id, message),
        }
    }

    fn beat(&mut self, group_id: String, words: &Words<'_>, message: &mut Vec<String>) {
        let request = self.request();
        let member_epoch = words.number("epoch", 0);
        let joins = member_epoch == 0;
        let list = |name| {
            words.text(name).map(|names| names.split(',').filter(|name| !name.is_empty()).collect::<Vec<_>>())
        };
        let text = |name| words.text(name).map(str::to_owned);
        let topics = list("topics").or((joins && words.text("regex").is_none()).then(Vec::new));
        let owned = list("owns").or(joins.then(Vec::new)).map(|owned| {
            let mut topics: BTreeMap<String, Vec<i32>> = BTreeMap::new();
            for (topic, partition, _) in owned.into_iter().map(place) {
                topics.entry(topic).or_default().push(partition);
            }
            let topics = topics.into_iter();
            topics
                .map(|(topic, partitions)| TopicPartitions { topic_id: topic_id(&topic), partitions })
                .collect()
        });
        let heartbeat = ConsumerGroupHeartbeatRequest {
            group_id,
            member_id: words.plain[0].trim_start_matches('-').to_owned(),
            member_epoch,
            instance_id: text("instance"),
            rack_id: text("rack"),
            rebalance_timeout_ms: match words.number("rebalance", if joins { 60 } else { -1 }) {
                -1 => -1,
                seconds => seconds * 1_000,
            },
            subscribed_topic_names: topics.map(|names| names.into_iter().map(str::to_owned).collect()),
            subscribed_topic_regex: text("regex"),
            server_assignor: text("assignor"),
            topic_partitions: owned,
        };
        let caller = caller(words.plain[0], words.number("v", 1));
        let (limits, now) = (self.limits.clone(), self.now());
        let result = self.shard.consumer_heartbeat(request, &caller, &heartbeat, &limits, &mut self.rng, now);
        self.carry_out(result, message);
    }

    fn match_topics(&mut self, group_id: &str, text: &mut Vec<String>) {
        let request = self.request();
        let (version, timestamp) = (self.topics.version, self.now().wall_ms);
        let matches = std::mem::take(&mut self.to_match).into_iter().map(|expression| {
            let regex = TopicRegex::new(&expression).expect("it was accepted");
            let topics = self.topics.partitions.keys().filter(|name| regex.matches(name)).cloned().collect();
            (expression, ConsumerGroupRegularExpressionValue { topics, version, timestamp })
        });
        let matches = matches.collect();
        let result = self.shard.matched(request, group_id, matches, &self.limits);
        self.carry_out(result, text);
    }

    fn members(&self, group_id: &str, text: &mut Vec<String>) {
        let group = self.shard.describe_consumer(group_id, &self.limits);
        let error = ErrorCode::from_code(group.error_code);
        if error != ErrorCode::None {
            return text.push(format!("{} {}", error.name(), group.error_message.unwrap_or_default()));
        }
        let (state, epoch, target, assignor) =
            (group.group_state, group.group_epoch, group.assignment_epoch, group.assignor_name);
        text.push(format!("{state} epoch={epoch} target={target} assignor={assignor}"));
        for member in group.members {
            let kind = if member.member_type == 0 { " classic" } else { "" };
            let (id, epoch) = (member.member_id, member.member_epoch);
            let (has, target) = (described(&member.assignment), described(&member.target_assignment));
            text.push(format!("{id}{kind} epoch={epoch} has=[{has}] target=[{target}]"));
        }
    }
}

fn described(assignment: &Assignment) -> String {
    let topics = assignment.topic_partitions.iter();
    shown(topics.flat_map(|topic| topic.partitions.iter().map(|p| (topic.topic_id, *p))))
}

/// Partitions with the names of their topics.
pub fn shown(partitions: impl Iterator<Item = (Uuid, i32)>) -> String {
    partitions
        .map(|(topic, partition)| format!("{}-{partition}", topic_name(topic)))
        .collect::<Vec<_>>()
        .join(" ")
}

/// A record as one line.
pub fn record(record: &ConsumerRecord) -> String {
    let recorded = |topics: &[RecordedPartitions]| {
        let with_epochs = topics.iter().flat_map(|topic| {
            let epochs = topic.assignment_epochs.iter().flatten();
            let name = topic_name(topic.topic_id);
            topic
                .partitions
                .iter()
                .zip(epochs)
                .map(move |(partition, epoch)| format!("{name}-{partition}@{epoch}"))
        });
        with_epochs.collect::<Vec<_>>().join(" ")
    };
    match record {
        ConsumerRecord::Group(_, Some(value)) => {
            let hash = if value.metadata_hash == 0 { "0" } else { "…" };
            format!("record epoch={} hash={hash}", value.epoch)
        }
        ConsumerRecord::Group(..) => "record epoch removed".to_owned(),
        ConsumerRecord::PartitionMetadata(..) => "record partition metadata removed".to_owned(),
        ConsumerRecord::Member(key, Some(value)) => {
            let optional = |name: &str, value: &Option<String>| {
                value.as_ref().map(|value| format!(" {name}={value}")).unwrap_or_default()
            };
            format!(
                "record member {} topics=[{}]{}{}{}{}",
                key.member_id,
                value.subscribed_topic_names.join(" "),
                optional("regex", &value.subscribed_topic_regex.clone().filter(|regex| !regex.is_empty())),
                optional("instance", &value.instance_id),
                optional("assignor", &value.server_assignor),
                if value.classic_member_metadata.is_some() { " classic" } else { "" },
            )
        }
        ConsumerRecord::Member(key, None) => format!("record member {} removed", key.member_id),
        ConsumerRecord::TargetEpoch(_, Some(value)) => {
            format!("record target epoch={} at {}", value.assignment_epoch, value.assignment_timestamp)
        }
        ConsumerRecord::TargetEpoch(..) => "record target epoch removed".to_owned(),
        ConsumerRecord::Target(key, Some(value)) => {
            let partitions = value.topic_partitions.iter();
            let partitions =
                partitions.flat_map(|topic| topic.partitions.iter().map(|p| (topic.topic_id, *p)));
            format!("record target {} [{}]", key.member_id, shown(partitions))
        }
        ConsumerRecord::Target(key, None) => format!("record target {} removed", key.member_id),
        ConsumerRecord::Current(key, Some(value)) => {
            let state = ["stable", "unrevoked", "unreleased"][value.state as usize];
            let revoking = match recorded(&value.partitions_pending_revocation) {
                none if none.is_empty() => none,
                some => format!(" revoking=[{some}]"),
            };
            format!(
                "record current {} epoch={} after {} {state} [{}]{revoking}",
                key.member_id,
                value.member_epoch,
                value.previous_member_epoch,
                recorded(&value.assigned_partitions),
            )
        }
        ConsumerRecord::Current(key, None) => format!("record current {} removed", key.member_id),
        ConsumerRecord::RegularExpression(key, Some(value)) => {
            format!("record regex {} [{}]", key.regular_expression, value.topics.join(" "))
        }
        ConsumerRecord::RegularExpression(key, None) => {
            format!("record regex {} removed", key.regular_expression)
        }
    }
}
