//! Carries out plans, a few moves at a time. Its owner calls [`Executor::step`] again and again, and applies the result.
//!
//! | A move | When | Then |
//! |---|---|---|
//! | waits in the queue | its brokers have free slots, its targets have room, and its ISR keeps its spread over racks | it starts, with its throttles |
//! | waits in the queue | its partition has other replicas than it had | it is dropped |
//! | runs | the reassignment has ended | its throttles are removed, and the preferred leader is elected |
//! | runs | a target is down for a minute or leaves, racks have changed for the worse, or the run is cancelled | the reassignment is cancelled, unless that leaves fewer in-sync replicas |
//! | runs | a user has replaced the reassignment | only its throttles are removed, when that ends |
//!
//! The queue is planned again when goals, settings or brokers change, and when nothing in it can start. A run ends when
//! nothing of a new plan can start. Only the [`State`] has to survive: a new executor plans the rest again. A step whose
//! result is not applied does no harm.
//!
//! - `starts`: which moves of the queue start; `running`: moves that have started
//! - `throttles`: rates and lists of replicas; `triggers`: what begins without a request

mod running;
mod starts;
mod throttles;
mod triggers;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use klamm_base::{Mono, TopicPartition};
use klamm_settings::BalanceSettings;

use crate::{BrokerState, Cluster, Deletions, Goal, Leaving, Move, Obstacle, Run, State, plan};
use throttles::Lists;
pub use throttles::{RATES, THROTTLED_REPLICAS};
use triggers::Triggers;

/// Time between two plans while nothing can start.
const PLAN_INTERVAL_MS: i64 = 5_000;
/// Length of a list in a setting above which nothing is added to it. A setting holds 32,767 bytes.
const LIST_BYTES_MAX: usize = 30_000;

#[derive(Clone, Debug, Default)]
pub struct Executor {
    queue: Vec<Move>,
    /// What the queue was planned for.
    basis: Option<Basis>,
    next_plan: Mono,
    obstacles: Vec<Obstacle>,
    triggers: Triggers,
    deletions: Deletions,
    progress: BTreeMap<TopicPartition, running::Progress>,
}

#[derive(Clone, Debug, PartialEq)]
struct Basis {
    goal: (BTreeMap<i32, Leaving>, bool),
    settings: BalanceSettings,
    brokers: Vec<(i32, BrokerState, bool, Option<String>)>,
}

/// What the owner has to do, in the order of the fields.
#[derive(Debug, Default)]
pub struct Step {
    /// The state after this step.
    pub state: State,
    pub settings: Vec<SettingChange>,
    /// Reassignments to cancel.
    pub cancel: Vec<TopicPartition>,
    pub start: Vec<Move>,
    /// Partitions whose preferred leader is elected.
    pub elect: Vec<TopicPartition>,
    /// Brokers that are empty and stopped.
    pub unregister: Vec<i32>,
    pub status: Status,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingChange {
    pub resource: Resource,
    pub name: &'static str,
    /// `None` deletes the setting.
    pub value: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resource {
    Broker(i32),
    Topic(std::sync::Arc<str>),
}

/// How far the work is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// Number of moves that have not started, and the bytes that they copy.
    pub queued: usize,
    pub queued_bytes: i64,
    pub waiting: Option<Waiting>,
    pub obstacles: Vec<Obstacle>,
}

/// Why a run starts no moves, or does not end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Waiting {
    Paused,
    Broker(i32),
    BelowMinIsr(TopicPartition),
    Directories { broker: i32, moves: usize },
}

/// The input of a step, and its result so far.
struct Turn<'a> {
    cluster: &'a Cluster,
    settings: &'a BalanceSettings,
    goal: Goal,
    now: Mono,
    lists: Lists,
    step: Step,
}

impl Executor {
    pub fn step(&mut self, cluster: &Cluster, settings: &BalanceSettings, state: &State, now: Mono) -> Step {
        let mut step = Step { state: state.clone(), ..Step::default() };
        let leaving = self.triggers.observe(cluster, settings, &mut step, now);
        let mut goal =
            Goal { leaving, balances: false, deleting: self.deletions.observe(cluster.capacities(), now) };
        let waiting = why_wait(cluster, state, &goal);
        if waiting.is_none()
            && step.state.run.is_none()
            && self.triggers.is_due(cluster, settings, &goal, &mut step, now)
        {
            step.state.run = Some(Run::Running);
        }
        goal.balances = step.state.run == Some(Run::Running) && waiting.is_none();
        step.status.waiting =
            waiting.filter(|why| *why == Waiting::Paused || step.state.run == Some(Run::Running));
        let mut turn = Turn { cluster, settings, goal, now, lists: Lists::default(), step };
        self.follow_running(&mut turn);
        self.advance_queue(&mut turn);
        let Turn { lists, mut step, .. } = turn;
        lists.write(cluster, &mut step);
        throttles::set_rates(cluster, settings.bytes_per_second, &mut step);
        step.status.obstacles.extend(self.obstacles.iter().cloned());
        let started: BTreeSet<_> = step.start.iter().map(|change| &change.partition).collect();
        for change in self.queue.iter().filter(|change| !started.contains(&change.partition)) {
            step.status.queued += 1;
            step.status.queued_bytes += change.copy_bytes();
        }
        step
    }

    fn advance_queue(&mut self, turn: &mut Turn<'_>) {
        let cluster = turn.cluster;
        self.queue.retain(|change| {
            cluster
                .partition(&change.partition)
                .is_some_and(|it| it.replicas == change.from && !it.is_moving())
        });
        let brokers = cluster.brokers.iter().map(|it| (it.id, it.state, it.is_cordoned, it.rack.clone()));
        let basis = Basis {
            goal: (turn.goal.leaving.clone(), turn.goal.balances),
            settings: turn.settings.clone(),
            brokers: brokers.collect(),
        };
        let mut is_fresh = self.basis.as_ref() != Some(&basis);
        self.basis = Some(basis);
        if is_fresh {
            self.plan(turn);
        }
        if turn.step.state.is_paused {
            return;
        }
        starts::start(&self.queue, turn);
        let is_idle = |step: &Step| step.start.is_empty() && step.state.moves.is_empty();
        let is_due = turn.now >= self.next_plan && (self.queue.is_empty() || is_idle(&turn.step));
        let directories = cluster.brokers.iter().find(|broker| broker.directory_moves > 0);
        let may_end = turn.goal.balances && directories.is_none();
        if !is_fresh && (is_due || (may_end && is_idle(&turn.step))) {
            self.plan(turn);
            starts::start(&self.queue, turn);
            is_fresh = true;
        }
        if let Some(broker) = directories.filter(|_| turn.goal.balances && is_idle(&turn.step)) {
            turn.step.status.waiting =
                Some(Waiting::Directories { broker: broker.id, moves: broker.directory_moves });
        } else if is_fresh && is_idle(&turn.step) {
            self.obstacles.extend(self.queue.drain(..).map(|change| starts::explain(change, turn)));
            turn.step.state.run = turn.step.state.run.filter(|_| !may_end);
        }
    }

    /// Without a goal, the obstacles of the last plan stay: they explain how it has ended.
    fn plan(&mut self, turn: &Turn<'_>) {
        self.queue.clear();
        self.next_plan = turn.now.plus_ms(PLAN_INTERVAL_MS);
        self.obstacles.retain(|obstacle| !obstacle.is_required);
        if turn.goal.balances || !turn.goal.leaving.is_empty() {
            let planned = plan(turn.cluster, turn.settings, &turn.goal);
            self.queue = planned.moves;
            self.obstacles = planned.obstacles;
        }
    }
}

/// Why moves that are not required have to wait.
fn why_wait(cluster: &Cluster, state: &State, goal: &Goal) -> Option<Waiting> {
    if state.is_paused {
        return Some(Waiting::Paused);
    }
    let down = cluster.brokers.iter().find(|it| !it.is_active() && !goal.leaving.contains_key(&it.id));
    down.map(|broker| Waiting::Broker(broker.id)).or_else(|| {
        cluster.topics.iter().find_map(|topic| {
            let is_below = |it: &crate::Partition| it.isr.len() < topic.min_isr.min(it.target().count());
            topic.partitions.iter().position(is_below).map(|number| Waiting::BelowMinIsr(topic.id_of(number)))
        })
    })
}

impl Step {
    /// For an owner that cannot apply a step atomically: leaves alone the partitions that have changed since it has `seen`
    /// them. The next step removes the entries and throttles of the moves that have not started.
    pub fn skip_changed(&mut self, seen: &Cluster, current: &Cluster) {
        let is_unchanged = |id: &TopicPartition| {
            let both = seen.partition(id).zip(current.partition(id));
            both.is_some_and(|(seen, current)| seen.has_same_replicas(current))
        };
        self.cancel.retain(is_unchanged);
        self.start.retain(|change| is_unchanged(&change.partition));
    }
}

impl Waiting {
    /// Whether only moves between the directories of brokers are left.
    pub fn is_for_directories(&self) -> bool {
        matches!(self, Waiting::Directories { .. })
    }
}

impl fmt::Display for Waiting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Waiting::Paused => f.write_str("balancing is paused; `klamm balance resume` continues it"),
            Waiting::Broker(id) => write!(f, "broker {id} is down or stopping; start it, or decommission it"),
            Waiting::BelowMinIsr(partition) => write!(f, "{partition} is below min.insync.replicas"),
            Waiting::Directories { broker, moves } => {
                write!(f, "broker {broker} is moving replicas between its log directories, {moves} more")
            }
        }
    }
}
