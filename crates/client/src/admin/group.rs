//! Lists, describes and deletes groups, their members and their offsets.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::describe_groups::{DescribeFault, describe_groups};
use klamm_client_core::admin::groups::{self, GroupFilter};
use klamm_client_core::{ClientFault, ErrorCode, TopicPartition};

use super::client::Admin;
use super::group_description::{GroupDescription, GroupListing};
use super::outcome::{PartitionResults, by_partition, cannot, only, unanswered};
use crate::consuming::CommittedOffset;
use crate::error::{Error, ErrorKind, Result};

impl Admin {
    /// The groups that this client may describe, sorted by id.
    ///
    /// # Errors
    /// One of the brokers does not respond, so that the list would be incomplete.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for group in admin.list_groups().await? {
    ///     println!("{}", group.id);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_groups(&self) -> Result<Vec<GroupListing>> {
        let failure = |fault| cannot("list groups", fault);
        self.refresh().await.map_err(failure)?;
        // A group whose coordinator changes can be in two responses.
        let mut by_id = BTreeMap::new();
        for (node, listed) in
            groups::list_groups(self.cluster(), &GroupFilter::default()).await.map_err(failure)?
        {
            let listed = listed
                .map_err(|fault| cannot(format_args!("list the groups of broker {}", node.id), fault))?;
            by_id.extend(listed.into_iter().map(|group| (group.group_id.clone(), GroupListing::of(group))));
        }
        Ok(by_id.into_values().collect())
    }

    /// Describes a group of consumers, with either protocol.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`]; [`ErrorKind::Unsupported`] if its members are not consumers.
    pub async fn describe_group(&self, group: &str) -> Result<GroupDescription> {
        let described = describe_groups(self.cluster(), &[group.to_owned()]).await.remove(group);
        match described.unwrap_or_else(|| Err(unanswered().into())) {
            Ok(described) => Ok(GroupDescription::of(described)),
            Err(DescribeFault::Client(fault)) => Err(cannot(format_args!("describe group {group}"), fault)),
            Err(DescribeFault::NotConsumers { protocol_type, .. }) => {
                let message =
                    format!("cannot describe group {group}: it has the protocol type {protocol_type}");
                Err(Error::new(ErrorKind::Unsupported, message))
            }
        }
    }

    /// Deletes a group with its offsets.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`]; `NON_EMPTY_GROUP` if it has members.
    pub async fn delete_group(&self, group: &str) -> Result<()> {
        let results = groups::delete_groups(self.cluster(), &[group.to_owned()]).await;
        only(results).map_err(|fault| cannot(format_args!("delete group {group}"), fault))
    }

    /// Removes a member, so that its partitions go to the others without waiting for its session to end. A consumer that
    /// is still running may join again.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`] if the group has no such member.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for member in admin.describe_group("billing").await?.members {
    ///     admin.remove_group_member("billing", &member.id).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn remove_group_member(&self, group: &str, member_id: &str) -> Result<()> {
        let result = groups::remove_member(self.cluster(), group, member_id, None).await;
        result.map_err(|fault| not_removed(group, member_id, fault))
    }

    /// Removes the member with this `group.instance.id`, as [`remove_group_member`](Admin::remove_group_member) does.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`] if the group has no such member.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// admin.remove_static_member("billing", "billing-3").await?;
    /// # Ok(()) }
    /// ```
    pub async fn remove_static_member(&self, group: &str, instance_id: &str) -> Result<()> {
        let result = groups::remove_member(self.cluster(), group, "", Some(instance_id)).await;
        result.map_err(|fault| not_removed(group, instance_id, fault))
    }

    /// The offsets that a group has committed; none if the group does not exist.
    ///
    /// # Errors
    /// The coordinator does not respond.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for (partition, committed) in admin.list_group_offsets("billing").await? {
    ///     let end = admin.list_offset(&partition, klamm_client::admin::OffsetSpec::Latest).await?;
    ///     println!("{partition} lags by {}", end.offset - committed.offset);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_group_offsets(&self, group: &str) -> Result<BTreeMap<TopicPartition, CommittedOffset>> {
        let offsets = groups::committed_offsets(self.cluster(), group).await;
        let offsets =
            offsets.map_err(|fault| cannot(format_args!("list the offsets of group {group}"), fault))?;
        Ok(offsets.into_iter().map(|(partition, offset)| (partition, CommittedOffset::of(offset))).collect())
    }

    /// Commits offsets for a group without members. It creates the group if necessary.
    ///
    /// # Errors
    /// The coordinator does not respond. Each partition has its own: [`ErrorKind::NotFound`], or `UNKNOWN_MEMBER_ID` if the
    /// group has members.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let partition = klamm_client::TopicPartition::new("orders", 0);
    /// admin.alter_group_offsets("billing", [(partition, 1000)]).await?.all()?;
    /// # Ok(()) }
    /// ```
    pub async fn alter_group_offsets(
        &self,
        group: &str,
        offsets: impl IntoIterator<Item = (TopicPartition, impl Into<CommittedOffset>)>,
    ) -> Result<PartitionResults<()>> {
        let offsets =
            offsets.into_iter().map(|(partition, offset)| (partition, offset.into().into_engine())).collect();
        offset_results("alter", group, groups::commit_offsets(self.cluster(), group, &offsets).await)
    }

    /// Deletes committed offsets of a group.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`] for the group. Each partition has its own: `NotFound`, or `GROUP_SUBSCRIBED_TO_TOPIC` if a
    /// member subscribes to its topic.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// admin.delete_group_offsets("billing", [klamm_client::TopicPartition::new("orders", 0)]).await?.all()?;
    /// # Ok(()) }
    /// ```
    pub async fn delete_group_offsets(
        &self,
        group: &str,
        partitions: impl IntoIterator<Item = TopicPartition>,
    ) -> Result<PartitionResults<()>> {
        let partitions = BTreeSet::from_iter(partitions);
        offset_results("delete", group, groups::delete_offsets(self.cluster(), group, &partitions).await)
    }
}

fn not_removed(group: &str, member: &str, fault: ClientFault) -> Error {
    let action = format!("remove member {member} from group {group}");
    match fault.error_code() {
        // The kind of this code is `Rebalance`, which is its meaning for consumers.
        Some(ErrorCode::UnknownMemberId) => {
            Error::new(ErrorKind::NotFound, format_args!("cannot {action}: {fault}"))
        }
        _ => cannot(action, fault),
    }
}

fn offset_results(
    action: &str,
    group: &str,
    codes: Result<BTreeMap<TopicPartition, ErrorCode>, ClientFault>,
) -> Result<PartitionResults<()>> {
    let codes = codes.map_err(|fault| cannot(format_args!("{action} offsets of group {group}"), fault))?;
    let result = |(partition, code): (TopicPartition, ErrorCode)| {
        let reason = (code == ErrorCode::UnknownMemberId).then(|| "the group has members".to_owned());
        (partition, ClientFault::check(code.code(), reason))
    };
    Ok(by_partition(&format!("{action} the offset of group {group} for"), codes.into_iter().map(result)))
}
