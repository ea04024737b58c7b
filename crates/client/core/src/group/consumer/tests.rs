//! Scripts of a member: each line is an event, and what the member does next.
//!
//! ```text
//! join TOPIC… [regex=R]          the application polls outside the group
//! subscribe TOPIC… [regex=R]     the member has another subscription, or it matches other topics
//! answer EPOCH [TOPIC:N,N…]      a response without an error; `-` assigns no partitions
//! refuse ERROR                   a response with an error
//! silence                        no response
//! metadata [TOPIC…]              the metadata has the names of these topics, and no others
//! read                           the member has made the step, and reads its new partitions
//! expire, leave                  no poll for max.poll.interval.ms; close
//! ```
//!
//! What follows: `send FIELDS` a heartbeat at once, `wait` for the next interval, `names` of topics are requested,
//! `reconcile +ASSIGNED -REVOKED`, `outside`, `lost`, `failed ERROR`.

use std::collections::BTreeSet;

use klamm_base::{ErrorCode, Uuid};
use klamm_wire::consumer_group_heartbeat::response::{Assignment, TopicPartitions};
use klamm_wire::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::member::{Identity, Member, Pace, Reconciliation};
use crate::group::watch::Topics;

fn id(topic: &str) -> Uuid {
    Uuid::from_halves(1, topic.bytes().map(u64::from).sum())
}

fn name(topic: Uuid) -> &'static str {
    ["t", "u", "v"].into_iter().find(|name| id(name) == topic).expect("one of these topics")
}

fn answer(mut words: std::str::SplitWhitespace<'_>) -> ConsumerGroupHeartbeatResponse {
    let member_epoch = words.next().and_then(|epoch| epoch.parse().ok()).expect("an epoch");
    let topics: Vec<TopicPartitions> = words
        .clone()
        .filter_map(|topic| topic.split_once(':'))
        .map(|(topic, partitions)| TopicPartitions {
            topic_id: id(topic),
            partitions: partitions.split(',').map(|partition| partition.parse().expect("a number")).collect(),
        })
        .collect();
    let assignment = words.next().map(|_| Assignment { topic_partitions: topics });
    ConsumerGroupHeartbeatResponse { member_epoch, assignment, ..ConsumerGroupHeartbeatResponse::default() }
}

fn error(name: &str) -> ErrorCode {
    let mut all = (-1..140).map(ErrorCode::from_code);
    all.find(|error| error.name() == name).expect("an error of Kafka")
}

/// Names of topics, and an expression after `regex=`.
fn subscribed(words: BTreeSet<String>) -> Topics {
    let regex = words.iter().find_map(|word| word.strip_prefix("regex=")).map(str::to_owned);
    Topics { names: words.into_iter().filter(|word| !word.contains('=')).collect(), regex }
}

/// The fields that are set.
fn shown(request: &ConsumerGroupHeartbeatRequest) -> String {
    let mut fields = vec![format!("epoch={}", request.member_epoch)];
    if request.rebalance_timeout_ms >= 0 {
        fields.push(format!("timeout={}", request.rebalance_timeout_ms));
    }
    fields.extend(request.subscribed_topic_names.as_ref().map(|names| format!("topics={}", names.join(","))));
    fields.extend(request.subscribed_topic_regex.as_ref().map(|regex| format!("regex={regex}")));
    fields.extend(request.server_assignor.as_ref().map(|assignor| format!("assignor={assignor}")));
    fields.extend(request.topic_partitions.as_ref().map(|topics| {
        let topic = |topic: &klamm_wire::consumer_group_heartbeat::request::TopicPartitions| {
            let partitions: Vec<String> = topic.partitions.iter().map(i32::to_string).collect();
            format!("{}:{}", name(topic.topic_id), partitions.join(","))
        };
        format!("owned={}", topics.iter().map(topic).collect::<Vec<_>>().join(" "))
    }));
    fields.join(" ")
}

struct Script {
    member: Member,
    step: Option<Reconciliation>,
}

impl Script {
    fn happens(&mut self, event: &str) -> Option<String> {
        let mut words = event.split_whitespace();
        let verb = words.next().expect("an event");
        let topics = || words.clone().map(str::to_owned).collect::<BTreeSet<String>>();
        match verb {
            "join" => self.member.join(subscribed(topics())),
            "subscribe" => self.member.subscribe(subscribed(topics())),
            "answer" => self.member.answered(answer(words)),
            "refuse" => {
                let error_code = error(words.next().expect("an error")).code();
                let response = ConsumerGroupHeartbeatResponse {
                    error_code,
                    ..ConsumerGroupHeartbeatResponse::default()
                };
                self.member.answered(response);
            }
            "silence" => self.member.unanswered(),
            "metadata" => {
                let (known, nameless) = (topics(), self.member.nameless());
                let found = |topic: Uuid| Some(name(topic).to_owned()).filter(|name| known.contains(name));
                self.member.learn_names(nameless.into_iter().map(|topic| (topic, found(topic))));
            }
            "read" => self.member.acknowledge(self.step.take().expect("a step")),
            "interval" => return Some(format!("send {}", shown(&self.member.heartbeat()))),
            "expire" => return Some(format!("send {}", shown(&self.member.expire()))),
            "leave" => return self.member.leave().map(|last| format!("send {}", shown(&last))),
            other => panic!("{other} is no event"),
        }
        None
    }

    fn next(&mut self) -> String {
        if let Some(fault) = self.member.take_fault() {
            return format!("failed {}", fault.error_code().expect("an error code").name());
        }
        if let Some(step) = self.member.reconciliation() {
            let all = step.assigned.iter().map(|partition| format!(" +{partition}"));
            let all = all.chain(step.revoked.iter().map(|partition| format!(" -{partition}")));
            let shown = format!("reconcile{}", all.collect::<String>());
            self.step = Some(step);
            return shown;
        }
        match self.member.pace() {
            Some(Pace::AtOnce) => format!("send {}", shown(&self.member.heartbeat())),
            Some(Pace::Interval) if !self.member.nameless().is_empty() => "names".to_owned(),
            Some(Pace::Interval) => "wait".to_owned(),
            None if self.member.is_lost() => "lost".to_owned(),
            None => "outside".to_owned(),
        }
    }
}

fn play(identity: Identity, script: &str) {
    let mut actual = String::new();
    let mut played = Script { member: Member::new(identity), step: None };
    let lines = script.lines().map(str::trim).filter(|line| !line.is_empty());
    for line in lines.clone() {
        let event = line.split('|').next().unwrap_or_default().trim();
        let next = played.happens(event).unwrap_or_else(|| played.next());
        actual.push_str(&format!("{event:24} | {next}\n"));
    }
    let expected = lines.map(|line| format!("{line}\n")).collect::<String>();
    assert_eq!(actual, expected, "\n{actual}");
}

fn dynamic() -> Identity {
    Identity { group_id: "g".into(), member_id: "m".into(), rebalance_timeout_ms: 300, ..Identity::default() }
}

#[test]
fn a_member_joins_shares_and_leaves() {
    let script = "
        join t                   | send epoch=0 timeout=300 topics=t owned=
        answer 1 t:0,1,2         | names
        metadata t               | reconcile +t-0 +t-1 +t-2
        read                     | send epoch=1 owned=t:0,1,2
        answer 1                 | wait
        interval                 | send epoch=1
        answer 1 t:0,1           | reconcile +t-0 +t-1 -t-2
        interval                 | send epoch=1
        answer 1                 | reconcile +t-0 +t-1 -t-2
        read                     | send epoch=1 owned=t:0,1
        answer 2                 | wait
        leave                    | send epoch=-1
        join t                   | send epoch=0 timeout=300 topics=t owned=
    ";
    play(dynamic(), script);
}

#[test]
fn a_member_without_partitions_acknowledges_too() {
    let script = "
        join t                   | send epoch=0 timeout=300 topics=t owned=
        answer 3 -               | reconcile
        read                     | send epoch=3 owned=
        answer 3                 | wait
        answer 4 t:1             | names
        metadata t               | reconcile +t-1
        read                     | send epoch=4 owned=t:1
    ";
    play(dynamic(), script);
}

#[test]
fn a_fenced_member_loses_its_partitions_and_joins_with_the_same_id() {
    for error in ["FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID"] {
        let script = format!(
            "
            join t                   | send epoch=0 timeout=300 topics=t owned=
            answer 1 t:0             | names
            metadata t               | reconcile +t-0
            read                     | send epoch=1 owned=t:0
            answer 1                 | wait
            interval                 | send epoch=1
            {:24} | lost
            answer 1 t:0             | lost
            join t                   | send epoch=0 timeout=300 topics=t owned=
            ",
            format!("refuse {error}")
        );
        play(dynamic(), &script);
    }
}

/// The former partitions are a new assignment: the coordinator waits until the member acknowledges it.
#[test]
fn an_assignment_that_returns_is_acknowledged() {
    let script = "
        join t                   | send epoch=0 timeout=300 topics=t owned=
        answer 1 t:0,1           | names
        metadata t               | reconcile +t-0 +t-1
        read                     | send epoch=1 owned=t:0,1
        answer 1 t:0             | reconcile +t-0 -t-1
        answer 2 t:0,1           | reconcile +t-0 +t-1
        read                     | send epoch=2 owned=t:0,1
        answer 2                 | wait
    ";
    play(dynamic(), script);
}

/// An older step is finished first when another assignment arrives.
#[test]
fn a_step_during_which_the_assignment_changes_is_followed_by_another() {
    let script = "
        join t                   | send epoch=0 timeout=300 topics=t owned=
        answer 1 t:0,1           | names
        metadata t               | reconcile +t-0 +t-1
        read                     | send epoch=1 owned=t:0,1
        answer 1 t:0             | reconcile +t-0 -t-1
    ";
    play(dynamic(), script);
    let mut played = Script { member: Member::new(dynamic()), step: None };
    for event in ["join t", "answer 1 t:0,1", "metadata t"] {
        played.happens(event);
    }
    assert_eq!(played.next(), "reconcile +t-0 +t-1");
    for event in ["answer 2 t:1", "read"] {
        played.happens(event);
    }
    assert_eq!(played.next(), "reconcile +t-1 -t-0");
}

#[test]
fn topics_without_a_name_follow_later() {
    let script = "
        join t v                 | send epoch=0 timeout=300 topics=t,v owned=
        answer 1 t:0 v:0         | names
        metadata t               | reconcile +t-0
        read                     | send epoch=1 owned=t:0
        answer 1                 | names
        metadata t v             | reconcile +t-0 +v-0
        read                     | send epoch=1 owned=t:0 v:0
        answer 1                 | wait
    ";
    play(dynamic(), script);
}

#[test]
fn all_fields_follow_a_heartbeat_without_a_response() {
    let script = "
        join t regex=v.*         | send epoch=0 timeout=300 topics=t regex=v.* assignor=range owned=
        answer 1 t:0             | names
        metadata t               | reconcile +t-0
        read                     | send epoch=1 owned=t:0
        silence                  | wait
        interval                 | send epoch=1 timeout=300 topics=t regex=v.* assignor=range owned=t:0
        answer 1                 | wait
    ";
    play(Identity { assignor: Some("range".to_owned()), ..dynamic() }, script);
}

#[test]
fn a_new_subscription_replaces_the_former_one() {
    let script = "
        join regex=v.*           | send epoch=0 timeout=300 topics= regex=v.* owned=
        answer 1 -               | reconcile
        read                     | send epoch=1 owned=
        answer 1                 | wait
        subscribe t u            | send epoch=1 topics=t,u regex=
        subscribe t u            | wait
        interval                 | send epoch=1
        silence                  | wait
        interval                 | send epoch=1 timeout=300 topics=t,u regex= owned=
        subscribe regex=t        | send epoch=1 topics= regex=t
    ";
    play(dynamic(), script);
}

#[test]
fn a_static_member_announces_that_it_will_return() {
    let script = "
        join t                   | send epoch=0 timeout=300 topics=t owned=
        answer 1 -               | reconcile
        expire                   | send epoch=-2
        join t                   | send epoch=0 timeout=300 topics=t owned=
        leave                    | send epoch=-2
        leave                    | outside
        join t                   | send epoch=0 timeout=300 topics=t owned=
        refuse UNRELEASED_INSTANCE_ID | failed UNRELEASED_INSTANCE_ID
        leave                    | outside
    ";
    play(Identity { instance_id: Some("i".into()), ..dynamic() }, script);
}

#[test]
fn a_missing_permission_does_not_end_the_membership() {
    let script = "
        join t                   | send epoch=0 timeout=300 topics=t owned=
        answer 1 -               | reconcile
        read                     | send epoch=1 owned=
        refuse TOPIC_AUTHORIZATION_FAILED | failed TOPIC_AUTHORIZATION_FAILED
        answer 1                 | wait
        refuse GROUP_AUTHORIZATION_FAILED | failed GROUP_AUTHORIZATION_FAILED
        answer 1                 | wait
    ";
    play(dynamic(), script);
    for error in [
        ErrorCode::FencedInstanceId,
        ErrorCode::GroupMaxSizeReached,
        ErrorCode::InvalidRequest,
        ErrorCode::UnsupportedAssignor,
        ErrorCode::UnsupportedVersion,
    ] {
        let mut member = Member::new(dynamic());
        member.join(Topics::default());
        let error_code = error.code();
        member.answered(ConsumerGroupHeartbeatResponse {
            error_code,
            ..ConsumerGroupHeartbeatResponse::default()
        });
        assert_eq!(member.take_fault().and_then(|fault| fault.error_code()), Some(error));
        assert!(member.is_lost() && !member.is_outside());
    }
}
