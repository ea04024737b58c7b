//! Removes the topology of an empty group and keeps its offsets, because Kafka refuses a member with another topology.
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
            None => save(file, group, &current).map(|()| current.clone()).map_err(unusable)?,
        };
        if let Some(partition) = first_difference(&current, &saved) {
            let file = file.display();
            return Err(Error::new(
                ErrorKind::Cluster,
                format!(
                    "group {group} has committed another offset for {partition} since {file} was written, so the application \
                     has run during an upgrade. To keep the offsets of the group, remove the file"
                ),
            ));
        }
        if let Err(fault) = delete(cluster, group).await {
            // The members go on, and would make the file outdated.
            if fault.error_code() == Some(ErrorCode::NonEmptyGroup) && current.len() == saved.len() {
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

/// An instance that is closing could commit after the offsets were saved, and leave before the group is deleted.
async fn check_empty(cluster: &Cluster, group: &str) -> Result<()> {
    let unlisted = |fault| failure("list the groups", &fault);
    let coordinator = cluster.retry(|| cluster.coordinator_node(CoordinatorType::Group, group)).await;
    let coordinator = coordinator.map_err(unlisted)?;
    let listed = groups::list_groups(cluster, &groups::GroupFilter::default()).await.map_err(unlisted)?;
    for (_, groups) in listed.into_iter().filter(|(node, _)| node.id == coordinator.id) {
        let state =
            groups.map_err(unlisted)?.into_iter().find(|it| it.group_id == group).and_then(|it| it.state);
        if state.is_some_and(|state| !matches!(state, GroupState::Empty | GroupState::Dead)) {
            return Err(not_deleted(group, &ClientFault::refused(ErrorCode::NonEmptyGroup)));
        }
    }
    Ok(())
}

fn not_deleted(group: &str, fault: &ClientFault) -> Error {
    let text = format!(
        "cannot delete group {group}, all of whose instances must have stopped; those that have crashed or have a \
         group.instance.id stay until their sessions expire: {fault}"
    );
    Error::new(ErrorKind::Cluster, text)
}

/// Waits for open transactions, which could still change the offsets.
async fn fetch(cluster: &Cluster, group: &str) -> Result<Offsets> {
    let mut offsets = match cluster.retry(|| commits::fetch(cluster, group, None, true)).await {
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
    part.iter()
        .find(|(partition, one)| !whole.get(partition).is_some_and(|other| is_same(one, other)))
        .map(|it| it.0)
}

async fn delete(cluster: &Cluster, group: &str) -> Result<(), ClientFault> {
    match groups::delete_groups(cluster, &[group.to_owned()]).await.pop() {
        Some((_, Err(fault))) if fault.error_code() != Some(ErrorCode::GroupIdNotFound) => Err(fault),
        Some(_) => Ok(()),
        None => Err(ClientFault::refused(ErrorCode::UnknownServerError)),
    }
}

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
    match first_difference(&saved, &fetch(cluster, group).await?) {
        Some(partition) => {
            Err(Error::new(ErrorKind::Cluster, format!("the group has not kept the offset of {partition}")))
        }
        None => Ok(()),
    }
}

async fn is_deleted(cluster: &Cluster, partition: &TopicPartition) -> Result<bool> {
    Ok(super::topics::describe(cluster, std::slice::from_ref(&partition.topic)).await? == [None])
}

/// After a crash, the file is missing or complete.
fn save(file: &Path, group: &str, offsets: &Offsets) -> io::Result<()> {
    let entry = |(partition, it): (&TopicPartition, &Committed)| {
        let topic = &*partition.topic;
        let partition = partition.partition;
        json!({"topic": topic, "partition": partition, "offset": it.offset, "leader_epoch": it.leader_epoch, "metadata": it.metadata})
    };
    let text =
        format!("{:#}\n", json!({"group": group, "offsets": Value::from_iter(offsets.iter().map(entry))}));
    let (file, mut name) = (std::path::absolute(file)?, file.as_os_str().to_owned());
    name.push(".tmp");
    let mut temporary = File::create(&name)?;
    temporary.write_all(text.as_bytes())?;
    temporary.sync_all()?;
    fs::rename(name, &file)?;
    file.parent().filter(|_| cfg!(unix)).map_or(Ok(()), |folder| File::open(folder)?.sync_all())
}

fn load(file: &Path, group: &str) -> io::Result<Option<Offsets>> {
    let json: Value = match fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        bytes => serde_json::from_slice(&bytes?).unwrap_or_default(),
    };
    let entry = |it: &Value| {
        let int = |name: &str| i32::try_from(it[name].as_i64()?).ok();
        let offset = it["offset"].as_i64()?;
        let metadata = it["metadata"].as_str()?.to_owned();
        let partition = TopicPartition::new(it["topic"].as_str()?, int("partition")?);
        Some((partition, Committed { offset, leader_epoch: int("leader_epoch")?, metadata }))
    };
    let entries = json["offsets"].as_array().filter(|_| json["group"] == group);
    let offsets = entries.and_then(|entries| entries.iter().map(entry).collect());
    offsets
        .map(Some)
        .ok_or_else(|| io::Error::other(format!("it exists, and is not from an upgrade of group {group}")))
}
