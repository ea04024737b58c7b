//! Answers and records as one line each.

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_coordinator::group::contract::GroupResponse;
use klamm_coordinator::group::record::GroupRecord;
use klamm_wire::consumer_protocol::{ConsumerProtocolAssignment, ConsumerProtocolSubscription, decode};
use klamm_wire::offset_fetch::OffsetFetchResponseGroup;

use crate::consumers;

/// `group.consumer.heartbeat.interval.ms`
const USUAL_INTERVAL_MS: i32 = 5_000;

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The metadata of a member: that of a consumer by its topics, others as text.
fn metadata(bytes: &Bytes) -> String {
    let subscription = decode::<ConsumerProtocolSubscription>(bytes.clone());
    subscription.map_or_else(|_| text(bytes), |subscription| subscription.topics.join("+"))
}

/// An assignment: that of a consumer by its partitions, others as text.
pub fn assignment(bytes: &Bytes) -> String {
    match decode::<ConsumerProtocolAssignment>(bytes.clone()) {
        Err(_) => format!("{:?}", text(bytes)),
        Ok(assignment) => {
            let topics = assignment.assigned_partitions.iter();
            let all =
                topics.flat_map(|topic| topic.partitions.iter().map(|p| format!("{}-{p}", topic.topic)));
            format!("[{}]", all.collect::<Vec<_>>().join(" "))
        }
    }
}

/// The error's name, or nothing.
fn error(code: i16) -> String {
    match ErrorCode::from_code(code) {
        ErrorCode::None => String::new(),
        error => format!(" {}", error.name()),
    }
}

fn optional(name: &str, value: Option<&str>) -> String {
    value.map(|value| format!(" {name}={value}")).unwrap_or_default()
}

pub fn answer(answer: &GroupResponse) -> String {
    match answer {
        GroupResponse::Join(join) => {
            let members = join.members.iter().map(|member| {
                let instance = optional("instance", member.group_instance_id.as_deref());
                format!("{}:{}{instance}", member.member_id, metadata(&member.metadata))
            });
            let members: Vec<String> = members.collect();
            let mut line = format!("join{} member={}", error(join.error_code), join.member_id);
            if join.error_code == 0 {
                let protocol = join.protocol_name.as_deref().unwrap_or("-");
                line +=
                    &format!(" generation={} protocol={protocol} leader={}", join.generation_id, join.leader);
                line += &format!(" members=[{}]", members.join(" "));
                line += if join.skip_assignment { " skip" } else { "" };
            }
            line
        }
        GroupResponse::Sync(sync) => {
            format!("sync{} assignment={}", error(sync.error_code), assignment(&sync.assignment))
        }
        GroupResponse::Heartbeat(heartbeat) => format!("heartbeat{}", error(heartbeat.error_code)),
        GroupResponse::Leave(leave) => {
            let members = leave.members.iter().map(|member| {
                let instance = optional("instance", member.group_instance_id.as_deref());
                format!("{}{instance}{}", member.member_id, error(member.error_code))
            });
            format!("leave{} [{}]", error(leave.error_code), members.collect::<Vec<_>>().join(", "))
        }
        GroupResponse::OffsetCommit(commit) => {
            let all = commit.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|p| {
                    let error = error(p.error_code);
                    format!(
                        "{}-{}{}",
                        topic.name,
                        p.partition_index,
                        if error.is_empty() { " ok" } else { &error }
                    )
                })
            });
            format!("commit [{}]", all.collect::<Vec<_>>().join(", "))
        }
        GroupResponse::OffsetFetch(group) => fetched(group),
        GroupResponse::OffsetDelete(delete) => {
            let all = delete.topics.iter().flat_map(|topic| {
                let name = &topic.name;
                topic
                    .partitions
                    .iter()
                    .map(move |p| format!("{name}-{}{}", p.partition_index, error(p.error_code)))
            });
            format!("delete-offsets{} [{}]", error(delete.error_code), all.collect::<Vec<_>>().join(", "))
        }
        GroupResponse::ConsumerHeartbeat(heartbeat) => {
            let response = &heartbeat.response;
            let id = response.member_id.as_deref().unwrap_or("-");
            let assigned = response.assignment.as_ref().map(|assignment| {
                let topics = assignment.topic_partitions.iter();
                let all = topics.flat_map(|topic| topic.partitions.iter().map(|p| (topic.topic_id, *p)));
                format!(" [{}]", consumers::shown(all))
            });
            let to_match = match heartbeat.to_match.is_empty() {
                true => String::new(),
                false => format!(" to match: {}", heartbeat.to_match.join(" ")),
            };
            let message = response.error_message.iter().map(|message| format!(": {message}"));
            let (error, epoch) = (error(response.error_code), response.member_epoch);
            let assigned = assigned.unwrap_or_default();
            let next = match response.heartbeat_interval_ms {
                0 | USUAL_INTERVAL_MS => String::new(),
                other => format!(" next after {other} ms"),
            };
            match error.is_empty() {
                true => format!("beat {id} epoch={epoch}{assigned}{to_match}{next}"),
                false => format!("beat{error}{}", message.collect::<String>()),
            }
        }
        GroupResponse::StreamsHeartbeat(answer) => crate::streams::answer(answer),
        GroupResponse::StreamsDescription(it) => {
            format!("description {}", crate::streams::refusal(it.error_code, &it.error_message))
        }
        GroupResponse::Share(answer) => format!("share {answer:?}"),
        GroupResponse::Matched => "matched".to_owned(),
        GroupResponse::Delete(delete) => {
            let all = delete.results.iter().map(|group| {
                let message = group.error_message.as_deref().unwrap_or_default();
                format!(
                    "{}{}{}",
                    group.group_id,
                    error(group.error_code),
                    optional("message", Some(message).filter(|text| !text.is_empty()))
                )
            });
            format!("delete [{}]", all.collect::<Vec<_>>().join(", "))
        }
    }
}

pub fn fetched(group: &OffsetFetchResponseGroup) -> String {
    let all = group.topics.iter().flat_map(|topic| {
        let name = &topic.name;
        topic.partitions.iter().map(move |p| match ErrorCode::from_code(p.error_code) {
            ErrorCode::None => format!("{name}-{} = {}", p.partition_index, p.committed_offset),
            error => format!("{name}-{} {}", p.partition_index, error.name()),
        })
    });
    format!("fetch{} [{}]", error(group.error_code), all.collect::<Vec<_>>().join(", "))
}

pub fn record(record: &GroupRecord) -> String {
    match record {
        GroupRecord::GroupMetadata(key, None) => format!("record group {} removed", key.group),
        GroupRecord::GroupMetadata(key, Some(value)) => {
            let members = value.members.iter().map(|member| {
                let instance = optional("instance", member.group_instance_id.as_deref());
                format!("{}{instance}:{}", member.member_id, assignment(&member.assignment))
            });
            format!(
                "record group {} type={:?} generation={} protocol={} leader={} since={} members=[{}]",
                key.group,
                value.protocol_type,
                value.generation,
                value.protocol.as_deref().unwrap_or("-"),
                value.leader.as_deref().unwrap_or("-"),
                value.current_state_timestamp,
                members.collect::<Vec<_>>().join(" ")
            )
        }
        GroupRecord::OffsetCommit(key, None) => {
            format!("record offset {} {}-{} removed", key.group, key.topic, key.partition)
        }
        GroupRecord::OffsetCommit(key, Some(value)) => format!(
            "record offset {} {}-{} = {} at {}{}",
            key.group,
            key.topic,
            key.partition,
            value.offset,
            value.commit_timestamp,
            if value.expire_timestamp == -1 {
                String::new()
            } else {
                format!(" until {}", value.expire_timestamp)
            }
        ),
        GroupRecord::Streams(record) => crate::streams::record(record),
        GroupRecord::Consumer(record) => consumers::record(record),
        GroupRecord::Share(record) => format!("record share {} {:?}", record.group_id, record.value),
        other => panic!("{other:?} is never written"),
    }
}
