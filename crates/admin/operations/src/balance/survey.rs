//! Reads what the planner needs: brokers, replicas and sizes, and the settings and state of balancing.

use std::collections::{BTreeMap, BTreeSet};

use klamm_balance::{Broker, BrokerState, Disk, Goal, Partition, State, Topic};
use klamm_client_core::admin::configs::{
    Change, Operation, Resource, ResourceType, alter_configs, describe_request,
};
use klamm_client_core::admin::log_dirs::LogDirDescription;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_config::Properties;
use klamm_settings::BalanceSettings;
use klamm_settings::balance_state::DECOMMISSION;
use klamm_wire::ListPartitionReassignmentsRequest;
use klamm_wire::list_partition_reassignments::BalanceStatus;

use super::Overrides;
use crate::brokers::layout::{Layout, TopicLayout};
use crate::brokers::moving::{self, Moving};
use crate::brokers::{ask, permission};
use crate::cluster::{directories, nodes};
use crate::configs::entries_of;
use crate::{Fault, Mode, Result};

pub(super) const CORDONED: &str = "cordoned.log.dirs";

/// The cluster at one moment.
pub struct Survey {
    /// Without the settings of brokers and topics.
    pub model: klamm_balance::Cluster,
    /// Of the brokers that are up.
    pub directories: BTreeMap<i32, Vec<LogDirDescription>>,
}

/// The settings and state of balancing.
pub struct Controller {
    pub reported: BalanceStatus,
    pub state: State,
    pub properties: Properties,
    /// Settings whose values Kafka's brokers hide.
    pub hidden: Vec<String>,
    /// Kafka's controller is active, and keeps a list of brokers that Klamm's will empty.
    pub has_dormant_request: bool,
}

impl Survey {
    pub async fn load(cluster: &Cluster) -> Result<Survey> {
        let registered = nodes::registered(cluster).await?.nodes;
        let moving = moving::load(cluster).await?;
        let layout = Layout::all(cluster).await?;
        let count = layout.topics.values().map(|topic| topic.partitions.len()).sum();
        let up = registered.iter().filter(|node| !node.is_fenced).map(|node| node.id);
        let mut directories = BTreeMap::new();
        for (id, described) in ask::each_about(count, up, |id| directories::describe(cluster, id)).await {
            let failure = format!("cannot read the log directories of broker {id}");
            directories.insert(id, described.map_err(|fault| fault.context(failure))?);
        }
        let brokers =
            registered.into_iter().map(|node| broker(node.id, node.rack, directories.get(&node.id)));
        let mut topics = Vec::from_iter(layout.topics.values().map(|found| topic(found, &moving)));
        for (broker, found) in &directories {
            add_sizes(&mut topics, *broker, found);
        }
        Ok(Survey { model: klamm_balance::Cluster::new(brokers.collect(), topics), directories })
    }
}

/// The replicas of some topics, without brokers and sizes. The controller is asked last: it knows a reassignment that has
/// just begun, which a broker would show as additional replicas.
pub(super) async fn replicas_of(cluster: &Cluster, topics: BTreeSet<&str>) -> Result<klamm_balance::Cluster> {
    let layout = Layout::of(cluster, topics).await?;
    let moving = moving::load(cluster).await?;
    let topics = layout.topics.values().map(|found| topic(found, &moving));
    Ok(klamm_balance::Cluster::new(Vec::new(), topics.collect()))
}

/// Whether no directory of a broker may get new replicas.
pub fn is_cordoned(directories: &[LogDirDescription]) -> bool {
    directories.iter().all(|directory| directory.is_cordoned || directory.error != ErrorCode::None)
}

fn broker(id: i32, rack: Option<String>, directories: Option<&Vec<LogDirDescription>>) -> Broker {
    let Some(directories) = directories else {
        return Broker { id, rack, state: BrokerState::Fenced, ..Broker::default() };
    };
    let open = directories.iter().filter(|directory| !directory.is_cordoned);
    let disks =
        open.filter_map(|directory| Disk::new(directory.total_bytes, directory.usable_bytes)).collect();
    Broker { id, rack, is_cordoned: is_cordoned(directories), disks, ..Broker::default() }
}

fn topic(topic: &TopicLayout, moving: &Moving) -> Topic {
    let mut partitions = Vec::new();
    for (_, found) in (0..).zip(&topic.partitions).take_while(|(number, found)| *number == found.index) {
        let replicas = found.replicas.clone();
        let isr = found.isr.clone();
        let leader = found.leader;
        let mut partition = Partition { replicas, isr, leader, ..Partition::default() };
        if let Some(reassignment) = moving.get(&topic.id_of(found)).cloned() {
            partition.replicas = reassignment.replicas;
            partition.adding = reassignment.adding;
            partition.removing = reassignment.removing;
        }
        partitions.push(partition);
    }
    Topic { name: topic.name.clone(), partitions, ..Topic::default() }
}

/// `topics` are sorted by name.
fn add_sizes(topics: &mut [Topic], broker: i32, directories: &[LogDirDescription]) {
    let mut last = 0;
    for (id, replica) in directories.iter().flat_map(|directory| &directory.replicas) {
        if topics.get(last).is_none_or(|topic| topic.name != id.topic) {
            let Ok(place) = topics.binary_search_by(|topic| topic.name.cmp(&id.topic)) else { continue };
            last = place;
        }
        let partition =
            usize::try_from(id.partition).ok().and_then(|number| topics[last].partitions.get_mut(number));
        if let Some(partition) = partition.filter(|_| !replica.is_future) {
            partition.add_size(broker, replica.size);
        }
    }
}

impl Controller {
    pub async fn load(cluster: &Cluster) -> Result<Controller> {
        let request = ListPartitionReassignmentsRequest {
            topics: Some(Vec::new()),
            klamm_balance: true,
            ..Default::default()
        };
        let asked = async {
            let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
            ClientFault::check(response.error_code, response.error_message).map(|()| response.klamm_balance)
        };
        let refusal =
            |fault| permission::refusal(fault, "cannot ask the controller", "Describe on the cluster");
        let reported = ask::within(ask::TIME_LIMIT * 2, asked).await.map_err(refusal)?;
        let mut properties: Properties =
            reported.settings.iter().map(|it| (it.name.clone(), it.value.clone())).collect();
        let state = State::read(&properties).0;
        let mut hidden = Vec::new();
        let mut has_dormant_request = false;
        if !reported.is_supported {
            let resource = Resource { kind: ResourceType::Broker, name: String::new() };
            let request =
                describe_request([resource], Some(&[&BalanceSettings::NAMES[..], &[DECOMMISSION]].concat()));
            let entries = entries_of(ask::any(cluster, || cluster.send_to_any(&request)).await?);
            let failure = "cannot read the settings of balancing";
            for entry in entries
                .map_err(|fault| permission::refusal(fault, failure, "DescribeConfigs on the cluster"))?
            {
                match entry.value {
                    _ if entry.name == DECOMMISSION => has_dormant_request = true,
                    Some(value) => drop(properties.insert(entry.name, value)),
                    None => hidden.push(entry.name),
                }
            }
        }
        Ok(Controller { reported, state, properties, hidden, has_dormant_request })
    }

    pub fn settings(&self, overrides: &Overrides) -> Result<BalanceSettings> {
        if let Some(name) = overrides.keys().find(|name| !BalanceSettings::NAMES.contains(&name.as_str())) {
            return Err(Fault::invalid(format!("{name} is not a setting of balancing"))
                .with_remedy(format!("The settings are {}.", BalanceSettings::NAMES.join(", "))));
        }
        let mut properties = self.properties.clone();
        properties.extend(overrides.clone());
        BalanceSettings::of(&properties).map_err(Fault::invalid)
    }

    pub fn goal(&self, balances: bool) -> Goal {
        Goal { leaving: self.state.decommission.clone(), balances, ..Goal::default() }
    }

    /// Stores a new state and settings for the active controller.
    pub async fn store(
        &self,
        cluster: &Cluster,
        state: &State,
        overrides: &Overrides,
        mode: Mode,
    ) -> Result<()> {
        let mut values =
            Vec::from_iter(overrides.iter().map(|(name, value)| (name.as_str(), Some(value.clone()))));
        values.extend(state.changes_since(&self.state));
        let stored =
            alter(cluster, Resource { kind: ResourceType::Broker, name: String::new() }, values, mode).await;
        stored.map_err(|fault| {
            permission::refusal(fault, "cannot store the request", "AlterConfigs on the cluster")
        })
    }
}

/// Sets settings of one resource, or deletes those without a value.
pub async fn alter(
    cluster: &Cluster,
    resource: Resource,
    values: Vec<(&str, Option<String>)>,
    mode: Mode,
) -> Result<()> {
    let change = |(name, value): (&str, Option<String>)| {
        let operation = if value.is_some() { Operation::Set } else { Operation::Delete };
        Change { name: name.to_owned(), operation, value }
    };
    let changes = [(resource, values.into_iter().map(change).collect())].into_iter().collect();
    ask::only(alter_configs(cluster, changes, mode.is_dry_run()).await?)
}

pub fn broker_resource(id: i32) -> Resource {
    Resource { kind: ResourceType::Broker, name: id.to_string() }
}

pub(super) fn cannot_alter(fault: Fault, id: i32) -> Fault {
    permission::refusal(
        fault,
        format!("cannot change the settings of broker {id}"),
        "AlterConfigs on the cluster",
    )
}
