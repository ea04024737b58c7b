//! Removes a static member, whose partitions would otherwise stay unread until its session ends.

use klamm_client_core::Cluster;
use klamm_client_core::admin::groups::remove_member;
use klamm_security::acl::Operation;
use schemars::JsonSchema;
use serde::Deserialize;

use super::group::{GroupKind, Member};
use super::read;
use crate::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};

/// Removes a static member from its group. A client that still runs joins again.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveMember {
    pub group: String,
    /// Its `group.instance.id`.
    pub instance_id: String,
}

impl Change for RemoveMember {
    type Outcome = Member;

    fn command(&self) -> CommandLine {
        CommandLine::new("group remove-member").operand(&self.group).operand(&self.instance_id)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Member>> {
        Box::pin(async move {
            let RemoveMember { group: id, instance_id } = self;
            let group = read::one(cluster, id).await?;
            group.check_permission(Operation::Read)?;
            let member =
                group.members().iter().find(|member| member.instance_id.as_ref() == Some(instance_id));
            let member = member.ok_or_else(|| {
                Fault::not_found(format!("group {id} has no member with the instance id {instance_id}"))
                .with_remedy(
                    "`klamm group describe` shows the members. Others than static ones leave when they stop.",
                )
            })?;
            if group.kind == GroupKind::Streams {
                let fault =
                    Fault::invalid(format!("{id} is a streams group, whose members cannot be removed"));
                return Err(fault.with_remedy("A member that has stopped leaves when its session ends."));
            }
            if mode == Mode::Apply {
                let removed = remove_member(cluster, id, "", Some(instance_id)).await;
                removed.map_err(|fault| {
                    Fault::from(fault).context(format!("cannot remove member {instance_id}"))
                })?;
            }
            Ok(member.clone())
        })
    }
}
