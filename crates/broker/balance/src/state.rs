//! What was asked for and what is running, as dynamic settings of the cluster. A new controller continues from them, and
//! Kafka keeps them without reading them.
//!
//! | `klamm.balance.state.` | Value, or an entry of its list | Written by |
//! |---|---|---|
//! | `run` | `running` or `cancelled` | the command; the controller starts and ends runs too |
//! | `paused` | `true` | the command |
//! | `decommission` | `4`, or `4:fewer-racks` | the command; the controller removes brokers that it unregisters |
//! | `moves` | `orders:7:1+2+3:1+2+4:1+2+3:4`: topic, partition, replicas before and after, and the brokers that were added to the topic's throttles of leaders and of followers | the controller |
//! | `rates` | `4:52428800`: a broker and the throttle that it was given | the controller |
//! | `brokers` | `4`: a broker that is not new, for the mode `on-join` | the controller |

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;

use klamm_base::TopicPartition;
use klamm_config::Properties;
use klamm_settings::balance_state::{BROKERS, DECOMMISSION, MOVES, PAUSED, RATES, RUN};

use crate::{Cause, Leaving, Obstacle, Partition};

const FEWER_RACKS: &str = "fewer-racks";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    pub run: Option<Run>,
    /// No move is started.
    pub is_paused: bool,
    pub decommission: BTreeMap<i32, Leaving>,
    pub moves: Vec<RunningMove>,
    /// The rates that the executor has set, by broker.
    pub rates: BTreeMap<i32, i64>,
    pub known_brokers: BTreeSet<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Run {
    Running,
    /// Its moves are being cancelled.
    Cancelled,
}

/// A reassignment that the executor has started.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunningMove {
    pub partition: TopicPartition,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    /// The brokers that the executor has added to the [`THROTTLED_REPLICAS`](crate::THROTTLED_REPLICAS).
    pub throttled: [Vec<i32>; 2],
}

impl State {
    /// Also returns the entries that cannot be read.
    pub fn read(settings: &Properties) -> (State, Vec<Obstacle>) {
        let mut state = State::default();
        let mut ignored = Vec::new();
        for setting in [RUN, PAUSED, DECOMMISSION, MOVES, RATES, BROKERS] {
            let entries = settings.get(setting).into_iter().flat_map(|text| text.split(',')).map(str::trim);
            for entry in entries.filter(|entry| !entry.is_empty()) {
                if state.add(setting, entry).is_none() {
                    ignored.push(Obstacle::general(Cause::Malformed { setting, entry: entry.to_owned() }));
                }
            }
        }
        (state, ignored)
    }

    /// Reads only the running move of one partition.
    pub fn running_move(settings: &Properties, id: &TopicPartition) -> Option<RunningMove> {
        let prefix = format!("{}:{}:", id.topic, id.partition);
        let entry = settings.get(MOVES)?.split(',').map(str::trim).find(|it| it.starts_with(&prefix))?;
        let mut state = State::default();
        state.add(MOVES, entry)?;
        state.moves.pop()
    }

    fn add(&mut self, setting: &str, entry: &str) -> Option<()> {
        let ids =
            |text: &str| text.split_terminator('+').map(|id| id.parse().ok()).collect::<Option<Vec<i32>>>();
        match (setting, &entry.split(':').collect::<Vec<_>>()[..]) {
            (RUN, ["running"]) => self.run = Some(Run::Running),
            (RUN, ["cancelled"]) => self.run = Some(Run::Cancelled),
            (PAUSED, [value]) => self.is_paused = value.to_ascii_lowercase().parse().ok()?,
            (DECOMMISSION, [id]) => drop(self.decommission.insert(id.parse().ok()?, Leaving::KeepingRacks)),
            (DECOMMISSION, [id, FEWER_RACKS]) => {
                self.decommission.insert(id.parse().ok()?, Leaving::AllowingFewerRacks);
            }
            (MOVES, [topic, partition, from, to, leaders, followers]) => self.moves.push(RunningMove {
                partition: TopicPartition::new(*topic, partition.parse().ok()?),
                from: ids(from)?,
                to: ids(to)?,
                throttled: [ids(leaders)?, ids(followers)?],
            }),
            (RATES, [id, rate]) => drop(self.rates.insert(id.parse().ok()?, rate.parse().ok()?)),
            (BROKERS, [id]) => drop(self.known_brokers.insert(id.parse().ok()?)),
            _ => return None,
        }
        Some(())
    }

    /// The settings that have another value than in `before`; `None` deletes one.
    pub fn changes_since(&self, before: &State) -> Vec<(&'static str, Option<String>)> {
        let changed =
            self.settings().into_iter().zip(before.settings()).filter(|(now, before)| now != before);
        changed.map(|((name, value), _)| (name, (!value.is_empty()).then_some(value))).collect()
    }

    fn settings(&self) -> [(&'static str, String); 6] {
        let run = self.run.map_or("", |run| if run == Run::Running { "running" } else { "cancelled" });
        [
            (RUN, run.to_owned()),
            (PAUSED, if self.is_paused { "true" } else { "" }.to_owned()),
            (DECOMMISSION, join(self.decommission.iter().map(|(id, how)| how.entry(*id)), ",")),
            (MOVES, join(self.moves.iter().map(RunningMove::entry), ",")),
            (RATES, join(self.rates.iter().map(|(id, rate)| format!("{id}:{rate}")), ",")),
            (BROKERS, join(self.known_brokers.iter(), ",")),
        ]
    }

    /// Whether something was asked for or is running.
    pub fn is_busy(&self) -> bool {
        self.run.is_some()
            || !self.decommission.is_empty()
            || !self.moves.is_empty()
            || !self.rates.is_empty()
    }
}

impl Leaving {
    /// The entry of a broker in the list `decommission`.
    fn entry(self, id: i32) -> String {
        match self {
            Leaving::KeepingRacks => id.to_string(),
            Leaving::AllowingFewerRacks => format!("{id}:{FEWER_RACKS}"),
        }
    }
}

impl RunningMove {
    pub(crate) fn entry(&self) -> String {
        let lists =
            [&self.from, &self.to, &self.throttled[0], &self.throttled[1]].map(|ids| join(ids.iter(), "+"));
        format!("{}:{}:{}", self.partition.topic, self.partition.partition, lists.join(":"))
    }

    /// Whether the partition's reassignment is this move. The target alone does not tell: a user may have asked for the same
    /// one from other replicas, and a cancellation would then change the replication factor.
    pub fn is_running_in(&self, partition: &Partition) -> bool {
        let origin = BTreeSet::from_iter(partition.origin());
        let has_same_origin = origin == BTreeSet::from_iter(self.from.iter().copied());
        partition.is_moving() && has_same_origin && partition.target().eq(self.to.iter().copied())
    }

    /// The brokers that get a replica.
    pub fn adding(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }
}

fn join(items: impl Iterator<Item: Display>, separator: &str) -> String {
    items.map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}
