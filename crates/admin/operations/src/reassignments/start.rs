//! Starts reassignments.

use std::collections::BTreeSet;
use std::num::{NonZeroU16, NonZeroU64};

use klamm_base::text::listed;
use klamm_client_core::admin::plans::throttles::Copies;
use klamm_client_core::admin::reassignments::alter_reassignments;
use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::Deserialize;

use super::moves::{Move, Moves};
use super::plan::{Assignment, Goal, plan};
use super::throttle;
use crate::brokers::layout::Layout;
use crate::brokers::moving::{self, Moving};
use crate::brokers::permission;
use crate::brokers::sizes::Sizes;
use crate::cluster::directories;
use crate::topics::selection::{all_succeeded, select};
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// Needs `replicas`, or some of `replication_factor`, `brokers` and `exclude`. With the latter, as few replicas as
/// possible move, and those of a partition are in different racks if possible.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct StartReassignment {
    pub topics: Vec<String>,
    /// Reassigns all topics, including internal ones, in place of `topics`.
    pub all_topics: bool,
    /// Default: all partitions.
    pub partitions: Vec<i32>,
    /// The brokers of each partition. The first one is the preferred leader.
    pub replicas: Vec<i32>,
    pub replication_factor: Option<NonZeroU16>,
    /// Spreads the replicas evenly over these brokers, and removes them from the others.
    pub brokers: Vec<i32>,
    /// Moves all replicas off these brokers.
    pub exclude: Vec<i32>,
    /// Maximum bytes per second that each broker sends or receives for reassignments. It stays until it is removed.
    pub throttle: Option<NonZeroU64>,
}

impl Change for StartReassignment {
    type Outcome = Moves;

    fn command(&self) -> CommandLine {
        let list = |ids: &[i32]| ids.iter().map(i32::to_string).reduce(|list, id| format!("{list},{id}"));
        (self.topics.iter().fold(CommandLine::new("reassignment start"), CommandLine::operand))
            .flag("all-topics", self.all_topics)
            .option("partition", list(&self.partitions))
            .option("replicas", list(&self.replicas))
            .option("replication-factor", self.replication_factor)
            .option("brokers", list(&self.brokers))
            .option("exclude", list(&self.exclude))
            .option("throttle", self.throttle)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Moves>> {
        Box::pin(async move {
            self.check_shape()?;
            let layout = if self.all_topics {
                Layout::all(cluster).await?
            } else {
                Layout::of(cluster, &self.topics).await?
            };
            let ids = select(&layout, &self.partitions)?;
            let refusal =
                |fault| permission::refusal(fault, "cannot start the reassignment", "Alter on the cluster");
            permission::may_alter_cluster(cluster).await.map_err(refusal)?;
            let moving = moving::load(cluster).await?;
            self.check_state(&layout, &ids, &moving)?;
            let cordoned = directories::cordoned_brokers(cluster, &layout).await;
            let outcome = outcome(cluster, &layout, self.moves(&layout, &ids, &cordoned)?).await;
            if let Some(rate) = self.throttle.filter(|_| !outcome.moves.is_empty()) {
                let mut copies = Copies::running(&moving);
                outcome.moves.iter().for_each(|change| copies.add(change.id(), &change.from, &change.to));
                throttle::set(cluster, &copies, rate, mode).await?;
            }
            if mode == Mode::Apply && !outcome.moves.is_empty() {
                send(cluster, &outcome.moves).await.map_err(|fault| self.mention_throttle(refusal(fault)))?;
            }
            Ok(outcome)
        })
    }
}

impl StartReassignment {
    /// The throttle is not removed after a failure, because some partitions may be moving.
    fn mention_throttle(&self, mut fault: Fault) -> Fault {
        if self.throttle.is_some() {
            fault.message += "; the throttle is still set (`klamm reassignment unthrottle` removes it)";
        }
        fault
    }

    fn check_shape(&self) -> Result<()> {
        let is_planned =
            self.replication_factor.is_some() || !self.brokers.is_empty() || !self.exclude.is_empty();
        if self.all_topics != self.topics.is_empty() {
            Err(Fault::invalid("name either some topics or all topics"))
        } else if is_planned != self.replicas.is_empty() {
            Err(Fault::invalid(
                "give either the replicas, or a replication factor, brokers or brokers to exclude",
            ))
        } else if BTreeSet::from_iter(&self.replicas).len() < self.replicas.len() {
            Err(Fault::invalid("the replicas name a broker twice"))
        } else {
            Ok(())
        }
    }

    fn check_state(&self, layout: &Layout, ids: &[TopicPartition], moving: &Moving) -> Result<()> {
        if let Some(id) = ids.iter().find(|id| moving.contains_key(id)) {
            return Err(Fault::new(FaultKind::Conflict, format!("{id} is being reassigned"))
                .with_remedy("Wait until its reassignment has finished, or cancel it."));
        }
        let has_all = |broker| {
            ids.iter().all(|id| layout.partition(id).is_ok_and(|found| found.replicas.contains(broker)))
        };
        let mut targets = self.replicas.iter().filter(|broker| !has_all(*broker)).chain(&self.brokers);
        match targets.find(|broker| !layout.brokers.contains_key(broker)) {
            Some(broker) => Err(Fault::invalid(format!("broker {broker} does not exist, or is down"))
                .with_remedy(format!("The live brokers are {}.", listed(layout.brokers.keys())))),
            None => Ok(()),
        }
    }

    fn moves(&self, layout: &Layout, ids: &[TopicPartition], cordoned: &[i32]) -> Result<Vec<Move>> {
        let now = |id| {
            layout
                .partition(id)
                .map(|found| Assignment { replicas: found.replicas.clone(), isr: found.isr.clone() })
        };
        let topics = ids.chunk_by(|a, b| a.topic == b.topic).map(|ids| ids.iter().map(now).collect());
        let before: Vec<Vec<Assignment>> = topics.collect::<Result<_>>()?;
        let mut after = before.clone();
        if self.replicas.is_empty() {
            let goal = self.goal(layout, &before, cordoned);
            plan(&goal, &mut after).map_err(|factor| too_few(factor, goal.targets.len()))?;
        } else {
            after.iter_mut().flatten().for_each(|partition| partition.replicas.clone_from(&self.replicas));
        }
        let pairs = ids.iter().zip(before.into_iter().flatten().zip(after.into_iter().flatten()));
        let moves = pairs.map(|(id, (from, to))| Move::new(id, from.replicas, to.replicas));
        let moves = Vec::from_iter(moves.filter(|change| change.from != change.to));
        let named = moves.iter().flat_map(|change| change.to.iter().map(move |id| (change, id)));
        let spread = moves.iter().take(1).flat_map(|change| self.brokers.iter().map(move |id| (change, id)));
        if let Some((change, id)) = named.chain(spread).find(|(_, id)| cordoned.contains(id)) {
            return Err(Fault::new(FaultKind::Conflict, format!("{} cannot move: broker {id} is cordoned", change.id()))
                .with_remedy(format!("No new list of replicas may name it. Move the replica off it too, or run `klamm broker recommission {id}`.")));
        }
        Ok(moves)
    }

    fn goal<'a>(&self, layout: &'a Layout, topics: &[Vec<Assignment>], cordoned: &[i32]) -> Goal<'a> {
        let stays = |broker: &i32| {
            !self.exclude.contains(broker) && (self.brokers.is_empty() || self.brokers.contains(broker))
        };
        let used = topics.iter().flatten().flat_map(|partition| &partition.replicas).copied();
        Goal {
            racks: &layout.brokers,
            targets: layout
                .brokers
                .keys()
                .copied()
                .filter(|id| stays(id) && !cordoned.contains(id))
                .collect(),
            leaving: used.filter(|broker| !stays(broker)).collect(),
            factor: self.replication_factor.map(|factor| factor.get().into()),
            balance: !self.brokers.is_empty(),
        }
    }
}

fn too_few(factor: usize, brokers: usize) -> Fault {
    Fault::invalid(format!(
        "the replication factor is {factor}, but the number of available brokers is {brokers}"
    ))
    .with_remedy("Use more brokers, or a lower replication factor.")
}

async fn outcome(cluster: &Cluster, layout: &Layout, moves: Vec<Move>) -> Moves {
    let sizes = Sizes::load(cluster, layout, &moves.iter().map(Move::id).collect::<Vec<_>>()).await;
    let copy_bytes =
        moves.iter().flat_map(|change| change.adding().map(|_| sizes.of_partition(&change.id()))).sum();
    let is_offline = |change: &Move| layout.partition(&change.id()).is_ok_and(|found| found.leader.is_none());
    let warnings = [
        (
            moves.iter().any(|change| change.to.len() < change.from.len()),
            "Partitions with fewer replicas survive fewer failures.",
        ),
        (moves.iter().any(is_offline), "Partitions without a leader move only when they have one again."),
    ];
    let warnings = warnings.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned());
    Moves { copy_bytes, warnings: warnings.collect(), moves }
}

async fn send(cluster: &Cluster, moves: &[Move]) -> Result<()> {
    let targets = moves.iter().map(|change| (change.id(), Some(change.to.clone()))).collect();
    all_succeeded(alter_reassignments(cluster, &targets, true).await?)
}
