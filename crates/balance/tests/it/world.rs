//! A cluster that copies replicas as Kafka does, and checks the invariants of every step of the executor.

use std::collections::BTreeMap;

use klamm_balance::*;
use klamm_base::{Mono, TopicPartition};
use klamm_config::Properties;
use klamm_config::settings::BalanceSettings;

use crate::build::{racks, with_disks};

pub struct World {
    pub cluster: Cluster,
    pub settings: BalanceSettings,
    pub executor: Executor,
    /// The state passes through its texts.
    stored: Properties,
    pub now: Mono,
    pub status: Status,
    /// Reassignments that the executor has not started.
    pub foreign: Vec<TopicPartition>,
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
        let (cluster, (executor, stored, now, status, foreign)) =
            (with_disks(cluster, total), Default::default());
        World {
            cluster,
            settings,
            executor,
            stored,
            now,
            status,
            foreign,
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

    pub fn reassign(&mut self, id: &TopicPartition, to: &[i32]) {
        let it = self.partition(id);
        it.adding = to.iter().copied().filter(|id| !it.replicas.contains(id)).collect();
        it.removing = it.replicas.iter().copied().filter(|id| !to.contains(id)).collect();
        it.replicas = [to, &it.removing].concat();
    }

    /// Lets seconds pass, then runs a step. `is_applied` is false if the controller finds it outdated.
    pub fn step(&mut self, seconds: i64, is_applied: bool) {
        self.now = self.now.plus_ms(seconds * 1000);
        self.copy(seconds);
        let before = self.cluster.brokers.clone();
        self.cluster = with_disks(std::mem::take(&mut self.cluster), |id| self.totals[&id]);
        for (broker, before) in self.cluster.brokers.iter_mut().zip(before).filter(|_| !self.deletes) {
            broker.disks[0].usable_bytes = broker.disks[0].usable_bytes.min(before.disks[0].usable_bytes);
        }
        let step = self.executor.step(&self.cluster, &self.settings, &self.state(), self.now);
        if is_applied {
            self.apply(step);
        }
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
                    && !it.isr.contains(id)
                    && (!it.adding.contains(id) || it.copied_bytes == whole)
            };
            it.isr.extend(Vec::from_iter(it.replicas.iter().filter(joins).copied()));
            if it.is_moving() && it.adding.iter().all(|id| it.isr.contains(id)) {
                it.replicas = it.target().collect();
                settle(it);
            }
        }
        self.foreign.retain(|id| self.cluster.partition(id).unwrap().is_moving());
    }

    fn apply(&mut self, step: Step) {
        for SettingChange { resource, name, value } in step.settings {
            match resource {
                Resource::Broker(id) if self.cluster.broker(id).is_none() => self.cleared.push((id, value)),
                Resource::Broker(id) => self.broker(id).rates[usize::from(name == RATES[1])] = value,
                Resource::Topic(topic) => {
                    self.topic(&topic).throttled[usize::from(name == THROTTLED_REPLICAS[1])] =
                        value.unwrap_or_default()
                }
            }
        }
        for id in &step.cancel {
            assert!(!self.foreign.contains(id), "{id} is not the executor's");
            let min_isr = self.topic(&id.topic).min_isr;
            let it = self.partition(id);
            let needed = min_isr.min(it.isr.len());
            it.replicas.retain(|id| !it.adding.contains(id));
            settle(it);
            assert!(it.isr.len() >= needed, "{id} has lost a replica that it needs");
            self.cancelled += 1;
        }
        for id in &step.unregister {
            assert!(self.cluster.replicas_on(*id) == 0 && !self.broker(*id).is_active());
            self.cluster.brokers.retain(|broker| broker.id != *id);
        }
        for change in &step.start {
            // A cancelled move gets its former order back at any time.
            if self.state().run != Some(Run::Cancelled) || change.adding().next().is_some() {
                self.check(change, &step.state);
            }
            self.reassign(&change.partition, &change.to);
            self.started += 1;
        }
        for id in &step.elect {
            let it = self.partition(id);
            it.leader = it
                .leader
                .map(|leader| if it.isr.contains(&it.replicas[0]) { it.replicas[0] } else { leader });
        }
        self.status = step.status;
        self.change(|state| *state = step.state);
    }

    fn check(&self, change: &Move, state: &State) {
        let (cluster, Move { partition: id, from, to, .. }) = (&self.cluster, change);
        let partition = cluster.partition(id).unwrap();
        assert!(!partition.is_moving() && partition.replicas == *from && !state.is_paused, "{change:?}");
        assert_eq!(to.iter().collect::<std::collections::BTreeSet<_>>().len(), from.len(), "{change:?}");
        let is_confirmed =
            from.iter().any(|id| state.decommission.get(id) == Some(&Leaving::AllowingFewerRacks));
        assert!(is_confirmed || racks(cluster, to) >= racks(cluster, from), "{change:?}");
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
