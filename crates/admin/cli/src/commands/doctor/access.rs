//! Whether this user can use a topic and a group.

use klamm_client_core::runtime::concurrent::join_all;
use klamm_client_core::{Connection, ErrorCode};
use klamm_wire::DescribeGroupsRequest;
use klamm_wire::metadata::MetadataResponseTopic;

use super::brokers::Broker;
use super::check::Check;
use super::cluster::{is_missing, unavailable};
use super::requests;

const TOPIC: &str = "topic";
const TOPIC_ACLS: &str = "topic ACLs";
const GROUP_ACLS: &str = "group ACLs";
/// Bits of `authorized_operations`.
const READ: i32 = 1 << 3;
const WRITE: i32 = 1 << 4;
const NOT_REPORTED: i32 = i32::MIN;
/// Later versions report no operations for a group that does not exist yet.
const DESCRIBE_GROUPS_VERSION: i16 = 5;
const TOPIC_REMEDY: &str = "Consumers need Read on the topic, and producers need Write. An administrator can allow \
                            them with `klamm acl create`.";
const GROUP_REMEDY: &str =
    "Consumers need Read on their group. An administrator can allow it with `klamm acl create`.";

pub async fn topic(connection: &Connection, name: &str) -> Vec<Check> {
    match requests::topic(connection, name).await {
        Ok(topic) => vec![
            partitions(connection, name, &topic).await,
            operations(name, topic.topic_authorized_operations),
        ],
        Err(fault) if fault.error_code() == Some(ErrorCode::TopicAuthorizationFailed) => {
            vec![operations(name, 0)]
        }
        Err(fault) if is_missing(&fault) => {
            let remedy = "Check the spelling, or create it with `klamm topic create`.";
            vec![Check::failed(TOPIC, format_args!("{name} does not exist"), remedy)]
        }
        Err(fault) => {
            vec![Check::failed(TOPIC, format_args!("{name}: {fault}"), "Check the name of the topic.")]
        }
    }
}

async fn partitions(connection: &Connection, name: &str, topic: &MetadataResponseTopic) -> Check {
    let remedy =
        "Start the brokers that have the replicas. Producers with acks=all need min.insync.replicas of them.";
    match unavailable(connection, name, topic).await {
        Some(evidence) => Check::failed(TOPIC, evidence, remedy),
        None => Check::ok(TOPIC, format_args!("each partition of {name} has a leader")),
    }
}

fn operations(name: &str, allowed: i32) -> Check {
    let evidence = |text| format!("this user may {text} {name}");
    match (allowed & READ != 0, allowed & WRITE != 0) {
        _ if allowed == NOT_REPORTED => Check::unknown(TOPIC_ACLS, "the broker does not report permissions"),
        (true, true) => Check::ok(TOPIC_ACLS, evidence("read and write")),
        (true, false) => Check::warning(TOPIC_ACLS, evidence("read, but not write"), TOPIC_REMEDY),
        (false, true) => Check::warning(TOPIC_ACLS, evidence("write, but not read"), TOPIC_REMEDY),
        (false, false) => Check::failed(TOPIC_ACLS, evidence("neither read nor write"), TOPIC_REMEDY),
    }
}

/// Asks all brokers, since looking for the coordinator would create the topic of the offsets.
pub async fn group(brokers: &[Broker], id: &str) -> Check {
    let request = DescribeGroupsRequest { groups: vec![id.to_owned()], include_authorized_operations: true };
    let asked =
        brokers.iter().map(|broker| broker.connection.call_at_most(&request, DESCRIBE_GROUPS_VERSION));
    let responses = join_all(asked.collect()).await.into_iter().flatten();
    let may_read = responses.flat_map(|(response, _)| response.groups).find_map(|group| {
        match ErrorCode::from_code(group.error_code) {
            ErrorCode::GroupAuthorizationFailed => Some(false),
            ErrorCode::None if group.authorized_operations != NOT_REPORTED => {
                Some(group.authorized_operations & READ != 0)
            }
            _ => None,
        }
    });
    match may_read {
        Some(true) => Check::ok(GROUP_ACLS, format_args!("this user may join {id}")),
        Some(false) => Check::failed(GROUP_ACLS, format_args!("this user may not join {id}"), GROUP_REMEDY),
        None => Check::unknown(GROUP_ACLS, format_args!("{id} has no coordinator yet that could be asked")),
    }
}
