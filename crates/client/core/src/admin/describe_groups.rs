//! Describes groups of consumers (Kafka: `DescribeConsumerGroupsHandler`). Each group is first requested as one of the
//! new protocol (KIP-848), then as a classic one if the broker does not support that protocol or finds no such group.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::group_details::{CONSUMERS, GroupDetails, describe_at};
use super::group_state::{GroupState, GroupType};
use crate::{ClientFault, Cluster, CoordinatorType, Node};

/// A group with its members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupDescription {
    pub group_id: String,
    pub members: Vec<MemberDescription>,
    /// Name of the partition assignor; empty when the group has none.
    pub assignor: String,
    pub kind: GroupType,
    pub state: GroupState,
    pub coordinator: Node,
    /// `None` for classic groups.
    pub group_epoch: Option<i32>,
    pub target_assignment_epoch: Option<i32>,
}

/// A member with its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberDescription {
    pub member_id: String,
    pub group_instance_id: Option<String>,
    pub client_id: String,
    pub host: String,
    pub assignment: BTreeSet<TopicPartition>,
    /// The partitions after the rebalance; `None` in a classic group.
    pub target_assignment: Option<BTreeSet<TopicPartition>>,
    pub epoch: Option<i32>,
    /// Whether a member of a group of the new protocol uses that protocol or the classic one.
    pub is_upgraded: Option<bool>,
}

/// Why a group cannot be described.
#[derive(Clone, Debug)]
pub enum DescribeFault {
    Client(ClientFault),
    /// A classic group whose members are not consumers.
    NotConsumers {
        group_id: String,
        protocol_type: String,
    },
}

impl From<ClientFault> for DescribeFault {
    fn from(fault: ClientFault) -> DescribeFault {
        DescribeFault::Client(fault)
    }
}

type Described = Result<GroupDescription, DescribeFault>;

/// The state of the requests for a group.
#[derive(Clone, Debug, Default)]
struct Asked {
    as_classic: bool,
    /// Message of the first GROUP_ID_NOT_FOUND. It is returned when there is no classic group of this name either.
    not_found: Option<Option<String>>,
}

/// Describes groups; each has its own result.
pub async fn describe_groups(cluster: &Cluster, group_ids: &[String]) -> BTreeMap<String, Described> {
    let deadline = Instant::now() + cluster.options().api_timeout;
    let mut pause = cluster.options().retry_backoff;
    let mut open: BTreeMap<String, Asked> =
        group_ids.iter().map(|group_id| (group_id.clone(), Asked::default())).collect();
    let mut described = BTreeMap::new();
    while !open.is_empty() {
        if let Some(fault) = round(cluster, &mut open, &mut described).await {
            if Instant::now() + pause >= deadline {
                described.extend(open.into_keys().map(|group_id| (group_id, Err(fault.clone().into()))));
                break;
            }
            tokio::time::sleep(pause).await;
            pause = (pause * 2).min(cluster.options().retry_backoff_max);
        }
    }
    described
}

/// Asks the coordinator of each open group once. Returns the last retriable fault.
async fn round(
    cluster: &Cluster,
    open: &mut BTreeMap<String, Asked>,
    described: &mut BTreeMap<String, Described>,
) -> Option<ClientFault> {
    let mut retriable = None;
    let mut by_coordinator: BTreeMap<(i32, bool), Vec<String>> = BTreeMap::new();
    for (group_id, asked) in open.clone() {
        match cluster.coordinator_node(CoordinatorType::Group, &group_id).await {
            Ok(node) => by_coordinator.entry((node.id, asked.as_classic)).or_default().push(group_id),
            Err(fault) => settle(cluster, open, described, &mut retriable, group_id, Err(fault.into())),
        }
    }
    for ((node_id, as_classic), group_ids) in by_coordinator {
        let kind = if as_classic { GroupType::Classic } else { GroupType::Consumer };
        match ask(cluster, node_id, kind, &group_ids).await {
            Ok(responses) => {
                for (group_id, response) in responses {
                    settle(cluster, open, described, &mut retriable, group_id, response);
                }
            }
            Err(fault) => {
                for group_id in group_ids {
                    let response = Err(fault.clone().into());
                    settle(cluster, open, described, &mut retriable, group_id, response);
                }
            }
        }
    }
    retriable
}

/// Applies a response: the group has its result, or is asked for as a classic group, or once more.
fn settle(
    cluster: &Cluster,
    open: &mut BTreeMap<String, Asked>,
    described: &mut BTreeMap<String, Described>,
    retriable: &mut Option<ClientFault>,
    group_id: String,
    response: Described,
) {
    let Some(asked) = open.get_mut(&group_id) else { return };
    let response = match response {
        Err(DescribeFault::Client(fault)) if !asked.as_classic && may_be_classic(&fault) => {
            asked.as_classic = true;
            if let ClientFault::Refused { error: ErrorCode::GroupIdNotFound, message } = fault {
                asked.not_found = Some(message);
            }
            return;
        }
        Err(DescribeFault::Client(ClientFault::Refused { error: ErrorCode::GroupIdNotFound, message })) => {
            let message = asked.not_found.take().unwrap_or(message);
            Err(ClientFault::Refused { error: ErrorCode::GroupIdNotFound, message }.into())
        }
        Err(DescribeFault::Client(fault)) if fault.is_retriable() => {
            cluster.forget_coordinator(CoordinatorType::Group, &group_id);
            *retriable = Some(fault);
            return;
        }
        settled => settled,
    };
    open.remove(&group_id);
    described.insert(group_id, response);
}

/// Whether the group may be a classic one: it is not found in the new protocol, or the broker does not support that.
fn may_be_classic(fault: &ClientFault) -> bool {
    let is_unknown =
        matches!(fault.error_code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion));
    is_unknown || matches!(fault, ClientFault::UnsupportedVersion { .. })
}

async fn node_of(cluster: &Cluster, node_id: i32) -> Result<Node, ClientFault> {
    let node = cluster.nodes().await?.into_iter().find(|node| node.id == node_id);
    node.ok_or(ClientFault::UnknownNode { node_id })
}

async fn ask(
    cluster: &Cluster,
    node_id: i32,
    kind: GroupType,
    group_ids: &[String],
) -> Result<Vec<(String, Described)>, ClientFault> {
    let groups = describe_at(cluster, node_id, kind, group_ids, false).await?;
    let coordinator = node_of(cluster, node_id).await?;
    Ok(groups.into_iter().map(|(id, group)| (id, of_consumers(group, &coordinator))).collect())
}

/// Refuses groups of other clients, and assignments that cannot be decoded.
fn of_consumers(group: Result<GroupDetails, ClientFault>, coordinator: &Node) -> Described {
    let GroupDetails { group_id, protocol_type, state, kind, assignor, epochs, members, .. } = group?;
    if !protocol_type.is_empty() && protocol_type != CONSUMERS {
        return Err(DescribeFault::NotConsumers { group_id, protocol_type });
    }
    let mut described = Vec::new();
    for member in members {
        if let Some(error) = member.assignment_fault {
            return Err(ClientFault::Malformed { api: klamm_wire::ApiKey::DescribeGroups, error }.into());
        }
        described.push(member.description);
    }
    let (group_epoch, target_assignment_epoch) = epochs.unzip();
    let members = described;
    let state = GroupState::parse(&state);
    let coordinator = coordinator.clone();
    Ok(GroupDescription {
        group_id,
        members,
        assignor,
        kind,
        state,
        coordinator,
        group_epoch,
        target_assignment_epoch,
    })
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use klamm_wire::describe_groups;

    use super::*;
    use crate::group::consumer_protocol::encode_assignment;
    use crate::{Address, ClusterOptions};

    fn node() -> Node {
        Node { id: 1, address: Address::new("a", 1), rack: None, is_fenced: false }
    }

    fn classic_group(group: describe_groups::DescribedGroup, coordinator: Node) -> Described {
        of_consumers(GroupDetails::classic(group), &coordinator)
    }

    fn classic(protocol_type: &str, assignment: Bytes) -> describe_groups::DescribedGroup {
        let member = describe_groups::DescribedGroupMember {
            member_id: "m".to_owned(),
            member_assignment: assignment,
            ..Default::default()
        };
        describe_groups::DescribedGroup {
            group_id: "g".to_owned(),
            group_state: "Stable".to_owned(),
            protocol_type: protocol_type.to_owned(),
            protocol_data: "range".to_owned(),
            members: vec![member],
            ..Default::default()
        }
    }

    #[test]
    fn classic_groups_of_consumers_are_read() {
        let place = TopicPartition::new("t", 3);
        let assignment = encode_assignment([&place]);
        let group = classic_group(classic("consumer", assignment), node()).expect("a group");
        assert_eq!((group.state, group.kind), (GroupState::Stable, GroupType::Classic));
        assert_eq!(group.members[0].assignment, BTreeSet::from([place]));
        assert!(classic_group(classic("", Bytes::new()), node()).is_ok());
        let other = classic_group(classic("connect", Bytes::new()), node());
        assert!(
            matches!(other, Err(DescribeFault::NotConsumers { protocol_type, .. }) if protocol_type == "connect")
        );
        let broken = classic_group(classic("consumer", Bytes::from_static(&[0])), node());
        assert!(matches!(broken, Err(DescribeFault::Client(ClientFault::Malformed { .. }))));
    }

    #[test]
    fn the_first_message_is_returned_for_a_group_that_is_not_found_twice() {
        let cluster = Cluster::new(ClusterOptions::new(Vec::new()));
        let refused = |error, message: &str| -> Described {
            Err(ClientFault::Refused { error, message: Some(message.to_owned()) }.into())
        };
        let mut open = BTreeMap::from([("g".to_owned(), Asked::default())]);
        let (mut described, mut retriable) = (BTreeMap::new(), None);
        let mut tell = |response, open: &mut BTreeMap<String, Asked>| {
            settle(&cluster, open, &mut described, &mut retriable, "g".to_owned(), response);
        };
        tell(refused(ErrorCode::CoordinatorLoadInProgress, "wait"), &mut open);
        assert!(!open["g"].as_classic);
        tell(refused(ErrorCode::GroupIdNotFound, "Group g not found."), &mut open);
        assert!(open["g"].as_classic);
        tell(refused(ErrorCode::GroupIdNotFound, "gone"), &mut open);
        assert!(open.is_empty());
        assert_eq!(
            retriable.and_then(|fault| fault.error_code()),
            Some(ErrorCode::CoordinatorLoadInProgress)
        );
        let told = described.remove("g").expect("an answer");
        let Err(DescribeFault::Client(ClientFault::Refused { message, .. })) = told else {
            panic!("{told:?}")
        };
        assert_eq!(message.as_deref(), Some("Group g not found."));
    }

    #[test]
    fn brokers_without_the_new_protocol_are_asked_for_classic_groups() {
        let why = crate::fault::Unsupported::NotServed;
        let api = klamm_wire::ApiKey::ConsumerGroupDescribe;
        assert!(may_be_classic(&ClientFault::UnsupportedVersion { api, why }));
        assert!(may_be_classic(&ClientFault::refused(ErrorCode::UnsupportedVersion)));
        assert!(!may_be_classic(&ClientFault::refused(ErrorCode::GroupAuthorizationFailed)));
    }
}
