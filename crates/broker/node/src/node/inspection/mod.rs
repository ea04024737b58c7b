//! Finds the failures that show in the state of the node, and reports them to its health. Each inspection begins from
//! nothing, so a failure ends as soon as its cause does. The tasks for uploads, links, dead letters and certificates also
//! report their attempts themselves.
//!
//! * `controller` – the contact with it, balancing, topics that it has refused; `replication` – other brokers
//! * `storage` – disks, compaction, retention
//! * `settings` – those without effect

mod controller;
mod replication;
mod settings;
mod storage;

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{Mono, Now};
use klamm_node_host::health::{Failure, Function, Reporter};
use klamm_node_links::inspection as links;
use klamm_node_tiering::inspection as tiering;

use super::Node;
use crate::lifecycle::registration::Phase;
pub(super) use storage::{report_offline, report_postponed};

/// The time between two visits of all partitions grows by a millisecond for each of these numbers of them.
const PARTITIONS_PER_MS: i64 = 10;
/// Minimum time between two requests to each voter.
const PROBE_INTERVAL_MS: i64 = 5_000;

/// The host calls [`Inspector::inspect`] every few seconds.
pub struct Inspector {
    node: Arc<Node>,
    reporters: BTreeMap<Function, Reporter>,
    /// The epochs of the brokers that were running at the last inspection.
    broker_epochs: BTreeMap<i32, i64>,
    next_visit: Mono,
    next_probe: Mono,
}

impl Inspector {
    pub fn new(node: Arc<Node>) -> Inspector {
        Inspector {
            node,
            reporters: BTreeMap::new(),
            broker_epochs: BTreeMap::new(),
            next_visit: Mono::ZERO,
            next_probe: Mono::ZERO,
        }
    }

    /// Uses no disk, but takes the lock of each partition.
    pub fn inspect(&mut self, now: Now) {
        let node = self.node.clone();
        let broker = &*node.broker;
        let common = &*broker.common;
        common.host.health.expire();
        let trouble = common.host.audit.trouble();
        self.report(Function::Audit, trouble.map(|it| Failure::new("the audit log", it.cause, it.remedy)));
        replication::log_isr_changes(&broker.replicas);
        self.note_restarts(now.mono);
        let silences = common.host.peer_faults.current(now.mono);
        // Only a broker has phases.
        let phase = if common.static_settings.identity.is_broker { node.phase() } else { Phase::Running };
        if phase <= Phase::Running {
            let mut failures = controller::unreachable_voters(&broker.metadata, &silences, now);
            failures.extend(controller::contact(&node, &silences, now));
            self.report(Function::Controller, failures);
        }
        if phase == Phase::Running && self.next_probe <= now.mono {
            controller::probe_voters(&broker.metadata, now);
            self.next_probe = now.mono.plus_ms(PROBE_INTERVAL_MS);
        }
        if phase != Phase::Running || now.mono < self.next_visit {
            return;
        }
        let partitions = broker.replicas.partitions.all();
        let mut leaders = replication::Leaders::default();
        let mut logs = storage::Logs::default();
        for partition in &partitions {
            let inspected = partition.inspect(now);
            inspected.follower.iter().for_each(|follower| leaders.add(partition, follower));
            logs.add(partition, inspected, now);
        }
        self.report(Function::Replication, leaders.failures(common, &silences));
        self.report(Function::Compaction, logs.compaction(common));
        self.report(Function::Retention, logs.retention);
        self.report(Function::Disks, storage::disks(&node, now));
        self.report(Function::InternalTopics, controller::internal_topics(broker, now));
        self.report(Function::Balancing, controller::balancing(broker));
        self.report(Function::Uploads, tiering::uploads(&broker.local, &partitions));
        self.report(Function::Backup, tiering::backup(&broker.local));
        self.report(Function::Links, links::failures(&broker.links, now));
        self.report(Function::Settings, settings::failures(common));
        self.report(Function::TopicSettings, settings::of_topics(common));
        self.next_visit = now.mono.plus_ms(partitions.len() as i64 / PARTITIONS_PER_MS);
    }

    fn note_restarts(&mut self, now: Mono) {
        let common = &self.node.broker.common;
        let running = common.image.get().cluster.alive_brokers().map(|it| (it.id, it.epoch)).collect();
        let before = std::mem::replace(&mut self.broker_epochs, running);
        let started = self.broker_epochs.iter().filter(|(id, epoch)| before.get(id) != Some(epoch));
        for address in started.filter_map(|(id, _)| common.address_of(*id)) {
            common.host.peer_faults.restarted(&address, now);
        }
    }

    fn report(&mut self, function: Function, failures: impl IntoIterator<Item = Failure>) {
        let health = &self.node.broker.common.host.health;
        let reporter = self.reporters.entry(function).or_insert_with(|| health.reporter(function));
        reporter.report(failures.into_iter().collect());
    }
}
