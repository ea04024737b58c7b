//! Removes the topology of an empty group and keeps its offsets, because Kafka refuses a member with another
//! topology.
//!
//! | After a crash in this step | The file | The group's offsets | The next call |
//! |---|---|---|---|
//! | 1. save the offsets | missing or complete | all | begins again, or continues at 2 |
//! | 2. delete the group | complete | all or none | continues at 2 |
//! | 3. commit and compare them | complete | any part | continues at 2 |
//! | 4. remove the file | complete or missing | all | repeats steps that change no offset |

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::group_state::GroupState;
use klamm_client_core::admin::groups;
use klamm_client_core::group::{Committed, commits};
use klamm_client_core::runtime::BoxFuture;
use klamm_client_core::{ClientFault, Cluster, CoordinatorType};
use serde_json::{Value, json};

use super::topics::failure;
use crate::error::{Error, ErrorKind, Result};

type Offsets = BTreeMap<TopicPartition, Committed>;

pub fn upgrade<'a>(cluster: &'a Cluster, group: &'a str, file: &'a Path) -> BoxFuture<'a, Result<()>> {
    Box::pin(async move {
        let unusable =
            |error: io::Error| Error::new(ErrorKind::State, format!("{}: {error}", file.display()));
        check_empty(cluster, group).await?;
        let current = fetch(cluster, group).await?;
        let saved = match load(file, group).map_err(unusable)? {
            Some(saved) => saved,
            None => {
                save(file, group, &current).map_err(unusable)?;
                current.clone()
            }
        };
        if let Some(partition) = first_difference(&current, &saved) {
            let file = file.display();
            return Err(Error::new(
                ErrorKind::Cluster,
                format!(
                    "group {group} has committed another offset for {partition} since {file} was written, so \
                     the application has run during an upgrade. To keep the offsets of the group, remove the \
                     file"
                ),
            ));
        }
        if let Err(fault) = delete(cluster, group).await {
            // Members that continue would make the file outdated. But it must stay while it has offsets that
            // the group lacks.
            let has_members = fault.error_code() == Some(ErrorCode::NonEmptyGroup);
            let has_all_offsets = current.len() == saved.len();
            if has_members && has_all_offsets {
                fs::remove_file(file).map_err(unusable)?;
            }
            return Err(not_deleted(group, &fault));
        }
        restore(cluster, group, saved).await.map_err(|error| {
            let advice =
                format!("the offsets are in {}: call Streams::upgrade again before a start", file.display());
            Error::new(error.kind(), format!("{error}; {advice}"))
        })?;
        fs::remove_file(file).map_err(unusable)
    })
}

/// Fails if the group has members. The deletion checks this too late: an instance that is closing could
/// commit after the offsets were saved, and leave before the group is deleted.
async fn check_empty(cluster: &Cluster, group: &str) -> Result<()> {
    let unlisted = |fault| failure("list the groups", &fault);
    let coordinator = cluster.retry(|| cluster.coordinator_node(CoordinatorType::Group, group)).await;
    let coordinator = coordinator.map_err(unlisted)?;
    let listed = groups::list_groups(cluster, &groups::GroupFilter::default()).await.map_err(unlisted)?;
    for (_, groups) in listed.into_iter().filter(|(node, _)| node.id == coordinator.id) {
        let groups = groups.map_err(unlisted)?;
        let listing = groups.into_iter().find(|listing| listing.group_id == group);
        let state = listing.and_then(|listing| listing.state);
        if state.is_some_and(|state| !matches!(state, GroupState::Empty | GroupState::Dead)) {
            return Err(not_deleted(group, &ClientFault::refused(ErrorCode::NonEmptyGroup)));
        }
    }
    Ok(())
}

fn not_deleted(group: &str, fault: &ClientFault) -> Error {
    let text = format!(
        "cannot delete group {group}, all of whose instances must have stopped; those that have crashed or \
         have a group.instance.id stay until their sessions expire: {fault}"
    );
    Error::new(ErrorKind::Cluster, text)
}

/// Reads all offsets of the group. It waits for open transactions, which could still change them.
async fn fetch(cluster: &Cluster, group: &str) -> Result<Offsets> {
    let require_stable = true;
    let mut offsets = match cluster.retry(|| commits::fetch(cluster, group, None, require_stable)).await {
        Err(fault) if fault.error_code() == Some(ErrorCode::GroupIdNotFound) => Offsets::new(),
        other => other.map_err(|fault| failure(&format!("read the offsets of group {group}"), &fault))?,
    };
    offsets.retain(|_, committed| committed.offset >= 0);
    Ok(offsets)
}

/// The first partition of `part` that `whole` does not have with the same offset and metadata.
fn first_difference<'a>(part: &'a Offsets, whole: &Offsets) -> Option<&'a TopicPartition> {
    let is_same =
        |one: &Committed, other: &Committed| one.offset == other.offset && one.metadata == other.metadata;
    part.keys().find(|partition| match whole.get(*partition) {
        Some(other) => !is_same(&part[*partition], other),
        None => true,
    })
}

/// A group that does not exist counts as deleted, so that the step can be repeated.
async fn delete(cluster: &Cluster, group: &str) -> Result<(), ClientFault> {
    match groups::delete_groups(cluster, &[group.to_owned()]).await.pop() {
        Some((_, Err(fault))) if fault.error_code() != Some(ErrorCode::GroupIdNotFound) => Err(fault),
        Some(_) => Ok(()),
        None => Err(ClientFault::refused(ErrorCode::UnknownServerError)),
    }
}

/// Commits the saved offsets, and reads them again to check that the group has them.
async fn restore(cluster: &Cluster, group: &str, mut saved: Offsets) -> Result<()> {
    if saved.is_empty() {
        return Ok(());
    }
    let codes = groups::commit_offsets(cluster, group, &saved).await;
    for (partition, code) in codes.map_err(|fault| failure("commit the offsets", &fault))? {
        match code {
            ErrorCode::None => {}
            ErrorCode::UnknownTopicOrPartition if is_deleted(cluster, &partition).await? => {
                tracing::warn!("{partition} does not exist, so group {group} loses its offset");
                saved.remove(&partition);
            }
            _ => {
                return Err(failure(
                    &format!("commit the offset of {partition}"),
                    &ClientFault::refused(code),
                ));
            }
        }
    }
    let current = fetch(cluster, group).await?;
    match first_difference(&saved, &current) {
        Some(partition) => {
            Err(Error::new(ErrorKind::Cluster, format!("the group has not kept the offset of {partition}")))
        }
        None => Ok(()),
    }
}

async fn is_deleted(cluster: &Cluster, partition: &TopicPartition) -> Result<bool> {
    let facts = super::topics::describe(cluster, std::slice::from_ref(&partition.topic)).await?;
    Ok(facts == [None])
}

/// Writes a temporary file and renames it, so that after a crash the file is missing or complete.
fn save(file: &Path, group: &str, offsets: &Offsets) -> io::Result<()> {
    let entries: Vec<Value> =
        offsets.iter().map(|(partition, committed)| to_json(partition, committed)).collect();
    let text = format!("{:#}\n", json!({"group": group, "offsets": entries}));
    let mut temporary_name = file.as_os_str().to_owned();
    temporary_name.push(".tmp");
    // The parent of a bare file name is empty, and could not be opened.
    let file = std::path::absolute(file)?;
    let mut temporary = File::create(&temporary_name)?;
    temporary.write_all(text.as_bytes())?;
    temporary.sync_all()?;
    fs::rename(temporary_name, &file)?;
    // The new name is durable only when its folder is synced.
    if cfg!(unix)
        && let Some(folder) = file.parent()
    {
        File::open(folder)?.sync_all()?;
    }
    Ok(())
}

fn to_json(partition: &TopicPartition, committed: &Committed) -> Value {
    let topic = &*partition.topic;
    json!({
        "topic": topic,
        "partition": partition.partition,
        "offset": committed.offset,
        "leader_epoch": committed.leader_epoch,
        "metadata": committed.metadata
    })
}

/// Returns `None` if the file does not exist. It fails for any file that [`save`] has not written for this
/// group, which must not be overwritten.
fn load(file: &Path, group: &str) -> io::Result<Option<Offsets>> {
    let bytes = match fs::read(file) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    match parse(&bytes, group) {
        Some(offsets) => Ok(Some(offsets)),
        None => Err(io::Error::other(format!("it exists, and is not from an upgrade of group {group}"))),
    }
}

fn parse(bytes: &[u8], group: &str) -> Option<Offsets> {
    let json: Value = serde_json::from_slice(bytes).ok()?;
    if json["group"] != group {
        return None;
    }
    let mut offsets = Offsets::new();
    for entry in json["offsets"].as_array()? {
        let int32 = |name: &str| i32::try_from(entry[name].as_i64()?).ok();
        let partition = TopicPartition::new(entry["topic"].as_str()?, int32("partition")?);
        let committed = Committed {
            offset: entry["offset"].as_i64()?,
            leader_epoch: int32("leader_epoch")?,
            metadata: entry["metadata"].as_str()?.to_owned(),
        };
        offsets.insert(partition, committed);
    }
    Some(offsets)
}
