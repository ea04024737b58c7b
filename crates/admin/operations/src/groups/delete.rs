//! Deletes a group, or its offsets of a topic.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::groups::{delete_groups, delete_offsets};
use klamm_client_core::admin::share_groups::delete_share_offsets;
use klamm_client_core::{ClientFault, Cluster, ErrorCode, TopicPartition};
use klamm_security::acl::Operation;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::group::{Group, GroupKind, GroupTopic, Member};
use super::read;
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// Deletes a group without members, and its offsets.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteGroup {
    pub group: String,
}

/// Deletes the offsets of a topic that no member reads. A share group must have no members.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteOffsets {
    pub group: String,
    pub topic: String,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DeletedOffsets {
    pub group: String,
    /// The positions before the change.
    pub topics: Vec<GroupTopic>,
}

impl Change for DeleteGroup {
    type Outcome = DeletedOffsets;

    fn command(&self) -> CommandLine {
        CommandLine::new("group delete").operand(&self.group)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedOffsets>> {
        Box::pin(async move {
            let group = read::one(cluster, &self.group).await?;
            group.check_permission(Operation::Delete)?;
            group.check_empty()?;
            if mode == Mode::Apply {
                for (id, result) in delete_groups(cluster, std::slice::from_ref(&self.group)).await {
                    result
                        .map_err(|fault| Fault::from(fault).context(format!("cannot delete group {id}")))?;
                }
            }
            Ok(DeletedOffsets { group: group.id, topics: group.topics })
        })
    }
}

impl Change for DeleteOffsets {
    type Outcome = DeletedOffsets;

    fn command(&self) -> CommandLine {
        CommandLine::new("group delete-offsets").operand(&self.group).option("topic", [&self.topic])
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedOffsets>> {
        Box::pin(async move {
            let group = read::one(cluster, &self.group).await?;
            group.check_permission(Operation::Delete)?;
            let is_share = group.kind == GroupKind::Share;
            if is_share {
                group.check_empty()?;
            }
            let topic = self.unread_topic(&group)?;
            if mode == Mode::Apply && is_share {
                let deleted = delete_share_offsets(cluster, &self.group, &[self.topic.clone()].into()).await;
                let deleted =
                    deleted.and_then(|topics| topics.into_values().collect::<std::result::Result<(), _>>());
                deleted.map_err(|fault| Fault::from(fault).context("cannot delete the offsets"))?;
            } else if mode == Mode::Apply {
                let ids =
                    topic.partitions.iter().map(|at| TopicPartition::new(self.topic.as_str(), at.partition));
                let ids = BTreeSet::from_iter(ids);
                check_each("delete", &ids, delete_offsets(cluster, &self.group, &ids).await.map(outcomes))?;
            }
            Ok(DeletedOffsets { group: self.group.clone(), topics: vec![topic.clone()] })
        })
    }
}

impl DeleteOffsets {
    fn unread_topic<'a>(&self, group: &'a Group) -> Result<&'a GroupTopic> {
        let DeleteOffsets { group: id, topic } = self;
        let reads = |member: &Member| {
            member.subscription.contains(topic) || member.assignment.iter().any(|own| own.topic == *topic)
        };
        if group.members().iter().any(reads) {
            let fault = Fault::new(FaultKind::Conflict, format!("members of group {id} read topic {topic}"));
            return Err(fault.with_remedy("Stop them first, or remove the topic from their subscription."));
        }
        group
            .topic(topic)
            .ok_or_else(|| Fault::not_found(format!("group {id} has no offsets of topic {topic}")))
    }
}

type Outcomes = BTreeMap<TopicPartition, std::result::Result<(), ClientFault>>;

pub(super) fn outcomes(codes: BTreeMap<TopicPartition, ErrorCode>) -> Outcomes {
    codes.into_iter().map(|(id, code)| (id, ClientFault::check(code.code(), None))).collect()
}

/// Fails unless the coordinator has confirmed each partition. `verb` is what was done to their offsets.
pub(super) fn check_each(
    verb: &str,
    ids: &BTreeSet<TopicPartition>,
    response: std::result::Result<Outcomes, ClientFault>,
) -> Result<()> {
    let all = response.map_err(|fault| Fault::from(fault).context(format!("cannot {verb} the offsets")))?;
    let cause = |id| {
        all.get(id).map_or(Some(ClientFault::refused(ErrorCode::UnknownServerError)), |it| it.clone().err())
    };
    let failed = Vec::from_iter(ids.iter().filter_map(|id| Some((id, cause(id)?))));
    let Some((first, cause)) = failed.first() else { return Ok(()) };
    let fault = Fault::from(cause.clone());
    let fault = match cause.error_code().unwrap_or(ErrorCode::UnknownServerError) {
        ErrorCode::UnknownMemberId | ErrorCode::NonEmptyGroup => {
            fault.with_remedy("A member has joined the group. Stop it first.")
        }
        ErrorCode::TopicAuthorizationFailed => {
            fault.with_remedy("The user needs the permission Read on the topic.")
        }
        ErrorCode::GroupAuthorizationFailed => {
            fault.with_remedy("The user needs the permission Read on the group.")
        }
        _ => fault,
    };
    let others = if failed.len() > 1 { format!(" and {} more", failed.len() - 1) } else { String::new() };
    let changed = match ids.len() - failed.len() {
        0 => String::new(),
        count => format!(" ({count} of {} partitions have changed)", ids.len()),
    };
    Err(fault.context(format!("cannot {verb} the offset of {first}{others}{changed}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partial_failure_says_what_has_changed() {
        let id = |topic: &str, partition| TopicPartition::new(topic, partition);
        let ids = BTreeSet::from([id("a", 0), id("b", 0), id("b", 1)]);
        let codes = BTreeMap::from([
            (id("a", 0), ErrorCode::None),
            (id("b", 0), ErrorCode::TopicAuthorizationFailed),
        ]);
        assert_eq!(
            check_each("reset", &ids, Ok(outcomes(codes.clone()))).unwrap_err().message,
            "cannot reset the offset of b-0 and 1 more (1 of 3 partitions have changed): topic authorization failed"
        );
        assert_eq!(check_each("reset", &BTreeSet::from([id("a", 0)]), Ok(outcomes(codes))), Ok(()));
    }
}
