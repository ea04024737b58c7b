//! A cluster that copies replicas as Kafka does, and checks the invariants of every step of the executor.

use std::collections::{BTreeMap, BTreeSet};

use klamm_balance::*;
use klamm_base::{Mono, TopicPartition};
use klamm_config::Properties;
use klamm_settings::BalanceSettings;

use crate::build::{survives_as_well, with_disks};

pub struct World {
    pub cluster: Cluster,
    pub settings: BalanceSettings,
    pub executor: Executor,
    /// The state passes through its texts.
    stored: Properties,
    pub now: Mono,
    pub status: Status,
    /// Reassignments that the executor has not started, with the number of replicas after a cancellation.
    pub foreign: BTreeMap<TopicPartition, usize>,
    /// The number of replicas that users have last asked for.
    pub factors: BTreeMap<TopicPartition, usize>,
    /// The throttled replicas that users have given each topic.
    pub first_throttles: BTreeMap<String, [String; 2]>,
    /// Brokers that are up, and join no ISR.
    pub slow: BTreeSet<i32>,
    /// What a partition copies in a second.
    pub speed: i64,
    /// Whether removed replicas leave the disks.
    pub deletes: bool,
    pub started: usize,
    pub cancelled: usize,
    /// Rates that were written for brokers which are not registered.
    pub cleared: Vec<(i32, Option<String>)>,
    totals: BTreeMap<i32, i64>,
}

impl World {
    pub fn new(cluster: Cluster, settings: BalanceSettings, total: impl Fn(i32) -> i64) -> World {
        let totals = cluster.brokers.iter().map(|broker| (broker.id, total(broker.id))).collect();
        let mut factors = BTreeMap::new();
        for topic in &cluster.topics {
            for (number, partition) in (0..).zip(&topic.partitions) {
                factors.insert(TopicPartition::new(topic.name.clone(), number), partition.replicas.len());
            }
        }
        let first_throttles =
            cluster.topics.iter().map(|it| (it.name.to_string(), it.throttled.clone())).collect();
        World {
            cluster: with_disks(cluster, total),
            settings,
            executor: Executor::default(),
            stored: Properties::default(),
            now: Mono::ZERO,
            status: Status::default(),
            foreign: BTreeMap::new(),
            factors,
            first_throttles,
            slow: BTreeSet::new(),
            speed: 1 << 30,
            deletes: true,
            started: 0,
            cancelled: 0,
            cleared: Vec::new(),
            totals,
        }
    }

    pub fn state(&self) -> State {
        let (state, ignored) = State::read(&self.stored);
        assert_eq!(ignored, []);
        state
    }

    pub fn change(&mut self, change: impl FnOnce(&mut State)) {
        let mut state = self.state();
        change(&mut state);
        for (name, value) in state.changes_since(&self.state()) {
            self.stored.remove(name);
            self.stored.extend(value.map(|value| (name.to_owned(), value)));
        }
        assert_eq!(self.state(), state);
    }

    pub fn partition(&mut self, id: &TopicPartition) -> &mut Partition {
        &mut self.topic(&id.topic).partitions[id.partition as usize]
    }

    pub fn topic(&mut self, name: &str) -> &mut Topic {
        self.cluster.topics.iter_mut().find(|topic| *topic.name == *name).unwrap()
    }

    pub fn broker(&mut self, id: i32) -> &mut Broker {
        self.cluster.brokers.iter_mut().find(|broker| broker.id == id).unwrap()
    }

    pub fn join(&mut self, id: i32, total: i64) {
        self.cluster.brokers.push(Broker { id, ..Broker::default() });
        self.totals.insert(id, total);
    }

    /// The last member of an ISR stays in it, without a leader.
    pub fn set_up(&mut self, id: i32, is_up: bool) {
        self.broker(id).state = if is_up { BrokerState::Active } else { BrokerState::Fenced };
        for it in self
            .cluster
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
            .filter(|it| it.isr.contains(&id))
        {
            if is_up {
                it.leader = it.leader.or(Some(id));
            } else if it.isr == [id] {
                it.leader = None;
            } else {
                it.isr.retain(|other| *other != id);
                it.leader = it.leader.filter(|leader| *leader != id).or(Some(it.isr[0]));
            }
        }
    }

    /// The broker leaves the ISRs of the partitions that it does not lead.
    pub fn slow_down(&mut self, id: i32) {
        self.slow.insert(id);
        let partitions = self.cluster.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
        for it in partitions.filter(|it| it.leader.is_some_and(|leader| leader != id)) {
            it.isr.retain(|other| *other != id);
        }
    }

    /// Cancels a reassignment.
    pub fn revert(&mut self, id: &TopicPartition) {
        let it = self.partition(id);
        it.replicas.retain(|id| !it.adding.contains(id));
        settle(it);
    }

    pub fn reassign(&mut self, id: &TopicPartition, to: &[i32]) {
        let it = self.partition(id);
        it.adding = to.iter().copied().filter(|id| !it.replicas.contains(id)).collect();
        it.removing = it.replicas.iter().copied().filter(|id| !to.contains(id)).collect();
        it.replicas = [to, &it.removing].concat();
    }

    /// Lets seconds pass, then runs a step. `is_applied` is false if the controller finds it outdated.
    pub fn step(&mut self, seconds: i64, is_applied: bool) {
        let step = self.decide(seconds);
        if is_applied {
            self.apply(step, true);
        }
    }

    /// A step of the command: `meanwhile` happens after its survey. It gets the partitions that the step wants to change.
    pub fn step_with_delay(&mut self, seconds: i64, meanwhile: impl FnOnce(&mut World, &[TopicPartition])) {
        let mut step = self.decide(seconds);
        let seen = self.cluster.clone();
        let started = step.start.iter().map(|change| &change.partition);
        meanwhile(self, &Vec::from_iter(started.chain(&step.cancel).cloned()));
        step.skip_changed(&seen, &self.cluster);
        self.apply(step, false);
    }

    fn decide(&mut self, seconds: i64) -> Step {
        self.now = self.now.plus_ms(seconds * 1000);
        self.copy(seconds);
        let before = self.cluster.brokers.clone();
        self.cluster = with_disks(std::mem::take(&mut self.cluster), |id| self.totals[&id]);
        for (broker, before) in self.cluster.brokers.iter_mut().zip(before).filter(|_| !self.deletes) {
            broker.disks[0].usable_bytes = broker.disks[0].usable_bytes.min(before.disks[0].usable_bytes);
        }
        self.executor.step(&self.cluster, &self.settings, &self.state(), self.now)
    }

    /// Steps until the condition holds.
    pub fn until(&mut self, holds: impl Fn(&World) -> bool) {
        for _ in 0..2_000 {
            self.step(5, true);
            if holds(self) {
                return;
            }
        }
        panic!("no end: {:?} {:?}", self.state(), self.status);
    }

    fn copy(&mut self, seconds: i64) {
        let up = Vec::from_iter(self.cluster.brokers.iter().filter(|it| it.is_active()).map(|it| it.id));
        for it in self
            .cluster
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
            .filter(|it| it.leader.is_some())
        {
            let whole = it.bytes.unwrap() * it.adding.len() as i64;
            if it.adding.iter().all(|id| up.contains(id)) {
                it.copied_bytes = whole.min(it.copied_bytes + seconds * self.speed);
            }
            let joins = |id: &&i32| {
                up.contains(id)
                    && !self.slow.contains(id)
                    && !it.isr.contains(id)
                    && (!it.adding.contains(id) || it.copied_bytes == whole)
            };
            it.isr.extend(Vec::from_iter(it.replicas.iter().filter(joins).copied()));
            // A reassignment to fewer replicas waits for all of them.
            let is_awaited = |id: &i32| it.adding.contains(id) || it.adding.len() < it.removing.len();
            if it.is_moving() && it.target().filter(is_awaited).all(|id| it.isr.contains(&id)) {
                it.replicas = it.target().collect();
                settle(it);
            }
        }
        self.foreign.retain(|id, _| self.cluster.partition(id).unwrap().is_moving());
    }

    fn write(&mut self, settings: Vec<SettingChange>) {
        for SettingChange { resource, name, value } in settings {
            match resource {
                Resource::Broker(id) if self.cluster.broker(id).is_none() => self.cleared.push((id, value)),
                Resource::Broker(id) => self.broker(id).rates[usize::from(name == RATES[1])] = value,
                Resource::Topic(topic) => {
                    self.topic(&topic).throttled[usize::from(name == THROTTLED_REPLICAS[1])] =
                        value.unwrap_or_default()
                }
            }
        }
    }

    fn cancel(&mut self, id: &TopicPartition) {
        let before = self.partition(id).clone();
        self.revert(id);
        let after = self.partition(id).clone();
        let needed = before.isr.len().min(after.replicas.len());
        assert!(after.isr.len() >= needed, "{id} has fewer in-sync replicas: {before:?}");
        // The executor cannot tell its own move from an equal one that follows it at once.
        let is_equal = |own: &RunningMove| {
            let has_same_origin = BTreeSet::from_iter(&own.from) == BTreeSet::from_iter(&after.replicas);
            own.partition == *id && has_same_origin && before.target().eq(own.to.iter().copied())
        };
        assert!(self.state().moves.iter().any(is_equal), "{id} is not the executor's: {before:?}");
        self.foreign.remove(id);
        self.cancelled += 1;
    }

    /// `is_current` is false if users may have changed topics since the step was decided.
    fn apply(&mut self, step: Step, is_current: bool) {
        self.write(step.settings);
        step.cancel.iter().for_each(|id| self.cancel(id));
        for id in &step.unregister {
            assert!(self.cluster.replicas_on(*id) == 0 && !self.broker(*id).is_active());
            self.cluster.brokers.retain(|broker| broker.id != *id);
        }
        for change in &step.start {
            // A cancelled move gets its former order back at any time.
            let restores_order = self.state().run == Some(Run::Cancelled) && change.adding().next().is_none();
            self.check_safety(change, &step.state);
            if is_current && !restores_order {
                self.check(change, &step.state);
            }
            self.reassign(&change.partition, &change.to);
            self.started += 1;
        }
        for id in &step.elect {
            if self.cluster.partition(id).is_none() {
                continue;
            }
            let it = self.partition(id);
            it.leader = it
                .leader
                .map(|leader| if it.isr.contains(&it.replicas[0]) { it.replicas[0] } else { leader });
        }
        self.status = step.status;
        self.change(|state| *state = step.state);
        for (id, factor) in &self.factors {
            let partition = self.cluster.partition(id).unwrap();
            assert_eq!(partition.target().count(), *factor, "replicas of {id}: {partition:?}");
        }
    }

    /// A move replaces no reassignment, keeps the number of replicas, and makes no loss of racks worse.
    fn check_safety(&self, change: &Move, state: &State) {
        let Move { partition: id, from, to, .. } = change;
        let partition = self.cluster.partition(id).unwrap();
        assert!(!partition.is_moving() && partition.replicas == *from, "{change:?} of {partition:?}");
        assert_eq!(BTreeSet::from_iter(to).len(), from.len(), "{change:?}");
        if from.iter().any(|id| state.decommission.get(id) == Some(&Leaving::AllowingFewerRacks)) {
            return;
        }
        assert!(survives_as_well(&self.cluster, from, to), "racks of {change:?}");
        let in_sync =
            Vec::from_iter(to.iter().copied().filter(|id| partition.isr.contains(id) || !from.contains(id)));
        assert!(survives_as_well(&self.cluster, &partition.isr, &in_sync), "{change:?} of {partition:?}");
    }

    /// A move keeps to the settings and to the states of the brokers.
    fn check(&self, change: &Move, state: &State) {
        let Move { partition: id, to, .. } = change;
        let cluster = &self.cluster;
        assert!(!state.is_paused, "{change:?}");
        assert!(
            to.iter()
                .all(|id| !cluster.broker(*id).unwrap().is_cordoned && !state.decommission.contains_key(id)),
            "{change:?}"
        );
        for broker in change.adding().map(|id| cluster.broker(id).unwrap()) {
            let all = cluster
                .partitions()
                .filter(|it| it.replicas.contains(&broker.id))
                .map(|it| it.bytes.unwrap());
            let limit = self.totals[&broker.id] / 100 * self.settings.disk_max_percent + 100;
            assert!(broker.is_active() && all.sum::<i64>() + change.bytes <= limit, "{change:?}");
            assert!(
                state.moves.iter().filter(|it| it.adding().any(|id| id == broker.id)).count()
                    <= self.settings.moves_per_broker
            );
            let list = &cluster.topic(&id.topic).unwrap().throttled[1];
            assert!(
                list.split(',').any(|it| it == "*" || it == format!("{}:{}", id.partition, broker.id)),
                "{list}"
            );
            assert!(broker.rates.iter().all(Option::is_some), "{broker:?}");
        }
        if !change.is_required {
            let is_leaving =
                |id| state.decommission.contains_key(id) || self.settings.replace_after_ms.is_some();
            assert!(cluster.brokers.iter().all(|it| it.is_active() || is_leaving(&it.id)), "{change:?}");
            assert!(cluster.topics.iter().all(|topic| {
                topic.partitions.iter().all(|it| it.isr.len() >= topic.min_isr.min(it.target().count()))
            }));
            assert!(!self.settings.excludes(&id.topic));
        }
    }
}

/// Ends a reassignment, after which a leader must be left.
fn settle(it: &mut Partition) {
    (it.adding, it.removing, it.copied_bytes) = Default::default();
    it.isr.retain(|id| it.replicas.contains(id));
    let first = *it.replicas.iter().find(|id| it.isr.contains(id)).expect("a replica is in sync");
    it.leader = it.leader.map(|leader| if it.replicas.contains(&leader) { leader } else { first });
}
