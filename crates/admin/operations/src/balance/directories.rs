//! Empties a log directory into the others of its broker. The broker chooses and makes the moves; two of its settings tell it to.

use klamm_client_core::admin::configs::describe_request;
use klamm_client_core::admin::log_dirs::LogDirDescription;
use klamm_client_core::{Cluster, ErrorCode};
use klamm_settings::BalanceSettings;

use super::preview::directory_moves;
use super::survey::{CORDONED, Controller, alter, broker_resource, cannot_alter};
use super::{BalancePlan, Overrides};
use crate::cluster::{directories, nodes};
use crate::configs::entries_of;
use crate::{Fault, FaultKind, Mode, Result};

const LISTS: [&str; 2] = [CORDONED, BalanceSettings::LEAVING_DIRS];

/// What is left in a directory.
#[derive(Clone, Copy, Debug)]
pub struct DirectoryProgress {
    pub replicas: usize,
    pub bytes: i64,
    /// Whether the broker copies a replica to another directory.
    pub is_copying: bool,
}

pub(super) async fn empty(
    cluster: &Cluster,
    controller: &Controller,
    broker: i32,
    path: &str,
    overrides: &Overrides,
    mode: Mode,
) -> Result<BalancePlan> {
    let settings = controller.settings(overrides)?;
    let mut lists = lists(cluster, broker).await?;
    let found = directories::describe(cluster, broker).await?;
    let path = &find(&found, broker, path)?.path;
    let conflict = |message: String| Err(Fault::new(FaultKind::Conflict, message));
    if !found.iter().any(|it| it.path != *path && !it.is_cordoned && it.error == ErrorCode::None) {
        return conflict(format!("broker {broker} has no other log directory that can take replicas"));
    }
    let (moves, stuck) = directory_moves(broker, &found, &[path], &settings);
    if let Some(id) = stuck.first() {
        return conflict(format!(
            "{id} cannot move: no other log directory can take it within klamm.balance.disk.max.percent"
        ));
    }
    controller.store(cluster, &controller.state, overrides, mode).await?;
    lists.iter_mut().filter(|list| !list.contains(path)).for_each(|list| list.push(path.clone()));
    store(cluster, broker, lists, mode).await?;
    let mut plan = BalancePlan::empty(controller, &settings);
    plan.add_directory_moves(moves);
    let [own, all] =
        values(cluster, broker, ["metadata.log.dir", "log.dirs"]).await?.map(Option::unwrap_or_default);
    if own.iter().chain(&all).next().is_some_and(|first| is_same(first, path)) {
        plan.warnings.push(format!(
            "{path} has the metadata log, which does not move. Do not remove or erase the directory."
        ));
    }
    Ok(plan)
}

pub(super) async fn take_back(cluster: &Cluster, broker: i32, path: &str, mode: Mode) -> Result<()> {
    let mut lists = lists(cluster, broker).await?;
    if !lists.iter().flatten().any(|other| is_same(other, path)) {
        return Err(Fault::not_found(format!(
            "{path} is not among the cordoned log directories of broker {broker}"
        )));
    }
    lists.iter_mut().for_each(|list| list.retain(|other| !is_same(other, path)));
    store(cluster, broker, lists, mode).await
}

/// # Errors
/// The broker does not respond, or has no such directory that works.
pub async fn directory_progress(cluster: &Cluster, broker: i32, path: &str) -> Result<DirectoryProgress> {
    let found = directories::describe(cluster, broker).await?;
    let replicas = &find(&found, broker, path)?.replicas;
    Ok(DirectoryProgress {
        replicas: replicas.len(),
        is_copying: found.iter().flat_map(|it| &it.replicas).any(|(_, replica)| replica.is_future),
        bytes: replicas.iter().map(|(_, it)| it.size.max(0)).sum(),
    })
}

fn is_same(one: &str, other: &str) -> bool {
    std::path::Path::new(one) == std::path::Path::new(other)
}

fn find<'a>(found: &'a [LogDirDescription], broker: i32, path: &str) -> Result<&'a LogDirDescription> {
    let Some(directory) = found.iter().find(|directory| is_same(&directory.path, path)) else {
        let paths = Vec::from_iter(found.iter().map(|directory| directory.path.as_str())).join(", ");
        let fault = Fault::not_found(format!("broker {broker} has no log directory {path}"));
        return Err(fault.with_remedy(format!("Its log directories are {paths}.")));
    };
    let offline =
        || Fault::new(FaultKind::Conflict, format!("{path} is offline, so nothing can be copied from it"));
    (directory.error == ErrorCode::None).then_some(directory).ok_or_else(offline)
}

/// The paths in two settings of a broker; `None` for one without a value.
async fn values(cluster: &Cluster, broker: i32, names: [&str; 2]) -> Result<[Option<Vec<String>>; 2]> {
    nodes::unfenced(&nodes::registered(cluster).await?.nodes, broker)?;
    let request = describe_request([broker_resource(broker)], Some(&names));
    let entries = entries_of(cluster.send_to_node(broker, &request).await?)?;
    let list = |name| {
        let text = entries.iter().find(|entry| entry.name == name)?.value.as_ref()?;
        Some(text.split(',').map(str::trim).filter(|path| !path.is_empty()).map(str::to_owned).collect())
    };
    Ok(names.map(list))
}

/// The broker's values of [`LISTS`].
async fn lists(cluster: &Cluster, broker: i32) -> Result<[Vec<String>; 2]> {
    let [Some(cordoned), Some(leaving)] = values(cluster, broker, LISTS).await? else {
        let fault =
            Fault::new(FaultKind::Unsupported, format!("broker {broker} runs Kafka, or an earlier Klamm"));
        return Err(
            fault.with_remedy("kafka-reassign-partitions moves replicas between its log directories.")
        );
    };
    Ok([cordoned, leaving])
}

async fn store(cluster: &Cluster, broker: i32, lists: [Vec<String>; 2], mode: Mode) -> Result<()> {
    let values =
        LISTS.into_iter().zip(lists).map(|(name, list)| (name, (!list.is_empty()).then(|| list.join(","))));
    alter(cluster, broker_resource(broker), values.collect(), mode)
        .await
        .map_err(|fault| cannot_alter(fault, broker))
}
