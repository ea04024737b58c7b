//! Runs in which the topic with three replicas is tiered: its segments are small, and leave the disks soon.
//!
//! Besides the faults of the runs with log directories, the store fails. The seed selects the layout, whether remote
//! retention and DeleteRecords raise the log start, and where empty followers begin.
//!
//! * [`actors`] – readers that begin again at the log start, a writer of transactions, and DeleteRecords
//! * [`audit`] – what must be true after each event; [`committed`] – all batches that were ever committed
//! * [`backup`] – what must be true of the backup, which runs with odd seeds

mod actors;
pub mod audit;
mod backup;
pub mod committed;
#[cfg(test)]
mod scripts;

use klamm_base::Mono;
use klamm_base::rng::{Rng, SeededRng};
use klamm_remote::Layout;
use klamm_wire::IncrementalAlterConfigsRequest;
use klamm_wire::create_topics::CreatableTopicConfig;
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};

use self::actors::Actors;
use self::audit::Audit;
use super::directories::BROKERS;
use super::streams::{PARTITIONS, Streams, TOPIC};
use super::{Cluster, Outcome, TieringCounts, requests};
use crate::store::{COMPRESSED, Configs, LOCAL, PLAIN, SimStore, StoreFaults};

const BROKER: Configs<'_> = &[
    ("rlmm.config.remote.log.metadata.topic.num.partitions", "1"),
    ("remote.log.manager.task.interval.ms", "300"),
    ("remote.log.manager.task.retry.backoff.ms", "50"),
    ("remote.fetch.max.wait.ms", "100"),
    ("log.initial.task.delay.ms", "100"),
    ("log.retention.check.interval.ms", "300"),
    // The writer of transactions has no coordinator.
    ("transaction.partition.verification.enable", "false"),
];

/// Phases with faults of brokers alternate with calm ones, without which few segments would be copied. Each begins with a
/// reassignment.
const PHASE_STEPS: u64 = 3_000;
/// A wall clock that skips this time has passed the grace period of uploads, whatever the clock of their broker showed.
const SKIPPED_MS: i64 = 200_000;
/// Maximum number of grace periods until the store is clean.
const CLEANING_ROUNDS_MAX: usize = 8;
/// Maximum time in milliseconds of an outage of the store.
const OUTAGE_MAX_MS: u64 = 1_500;
/// Maximum time in milliseconds between two batches of a producer, with which the copies keep up.
const PAUSE_MAX_MS: u64 = 250;
/// Number of events between two checks of the backup.
const BACKUP_CHECK_STEPS: u64 = 100;
/// One skip of the clocks ends it.
const WINDOW: (&str, &str) = ("klamm.remote.backup.window.ms", "150000");
const BACKUP_INTERVAL: &str = "klamm.remote.backup.interval.ms";

fn has_backup(seed: u64) -> bool {
    seed % 2 == 1
}

/// Runs `steps` events of `seed`, lets the cluster recover, and checks all records and objects.
pub fn run_tiered(seed: u64, steps: u32, is_shown: bool) -> Outcome {
    let mut cluster = Cluster::tiered(seed, is_shown);
    let mut actors = Actors::new(cluster.rng.below(3) == 0);
    let mut window = backup::Window::default();
    let mut skips_at = cluster.rng.below(2 * u64::from(steps));
    for step in 0..u64::from(steps) {
        if cluster.outcome.is_over_budget {
            return cluster.finish();
        }
        let is_calm = (step / PHASE_STEPS).is_multiple_of(2);
        if step.is_multiple_of(PHASE_STEPS) && step > 0 {
            if is_calm {
                cluster.network.restore_links();
            }
            let partition = cluster.rng.below(PARTITIONS.unsigned_abs().into()) as i32;
            cluster.reassign_anywhere(partition);
        }
        cluster.step(!is_calm);
        actors.act(&mut cluster);
        if step.is_multiple_of(BACKUP_CHECK_STEPS)
            && let Some(audit) = &cluster.audit
        {
            backup::check(audit, &cluster.store);
            if has_backup(seed) {
                window.check(audit, &cluster.store, cluster.now.mono);
            }
        }
        if skips_at <= step && cluster.store.is_idle() {
            cluster.skip_grace_period();
            window = backup::Window::default();
            skips_at = u64::MAX;
        }
    }
    cluster.store.faults = StoreFaults::default();
    cluster.recover();
    actors.read_everything(&mut cluster);
    if has_backup(seed) {
        cluster.wait_for_complete_backup();
    }
    cluster.wait_for_clean_store();
    actors.read_everything(&mut cluster);
    if let Some(audit) = &cluster.audit {
        cluster.outcome.tiering = TieringCounts { mishaps: cluster.store.counts.mishaps, ..audit.counts };
    }
    cluster.finish()
}

impl Cluster {
    fn tiered(seed: u64, is_shown: bool) -> Cluster {
        let mut rng = SeededRng::new(seed);
        let layout = [PLAIN, COMPRESSED, LOCAL][(seed % 3) as usize];
        let at_remote_end =
            ("follower.fetch.last.tiered.offset.enable", ["false", "true"][rng.below(2) as usize]);
        let interval = (BACKUP_INTERVAL, if has_backup(seed) { "1000" } else { "0" });
        let mut cluster = Cluster::with_store(
            BROKERS,
            &[layout, &[at_remote_end, interval, WINDOW]].concat(),
            rng,
            is_shown,
        );
        for machine in cluster.machines.values_mut().filter(|machine| machine.is_broker()) {
            machine.add_directories(&mut cluster.rng);
        }
        cluster.has_directories = true;
        cluster.recover();
        let retention_bytes = [None, Some(2_000 + cluster.rng.below(2_000))][cluster.rng.below(2) as usize];
        let store = cluster.machines.values().find_map(|machine| machine.settings.remote.store.as_ref());
        cluster.audit = Some(Audit::new(Layout::new(store.expect("brokers have a store")), retention_bytes));
        let local_bytes = cluster.rng.below(800).to_string();
        let bytes = retention_bytes.map_or("-1".to_owned(), |bytes| bytes.to_string());
        let configs = [
            ("min.insync.replicas", "2"),
            ("local.retention.bytes", &local_bytes),
            ("retention.bytes", &bytes),
        ];
        cluster.create_tiered(PARTITIONS, &configs);
        cluster.store.faults = StoreFaults {
            delay_max_ms: [1, 4, 15][cluster.rng.below(3) as usize],
            one_in: 15 + cluster.rng.below(100),
            damages_only_ranges: layout == LOCAL,
            ..StoreFaults::default()
        };
        cluster.begin_streams(Streams::of_producers(PAUSE_MAX_MS))
    }

    /// A cluster that has not started yet.
    fn with_store(brokers: i32, further: Configs<'_>, mut rng: SeededRng, is_shown: bool) -> Cluster {
        let store = SimStore::new(rng.next_u64());
        let mut cluster = Cluster { store, ..Cluster::with_brokers(brokers, rng, is_shown) };
        for machine in cluster.machines.values_mut() {
            machine.settings = machine.settings_with(&[BROKER, further].concat());
            machine.start_at = Mono::ZERO;
        }
        // Their topics would only add events.
        cluster.clients.clear();
        cluster
    }

    fn create_tiered(&mut self, partitions: i32, configs: Configs<'_>) {
        let mut create = requests::create(TOPIC, partitions, 3, Some(("remote.storage.enable", "true")));
        let common =
            [("internal.segment.bytes", "500"), ("retention.ms", "-1"), ("file.delete.delay.ms", "100")];
        create.topics[0].configs.extend(common.iter().chain(configs).map(|(name, value)| {
            CreatableTopicConfig { name: (*name).to_owned(), value: Some((*value).to_owned()) }
        }));
        self.call_until("", 7, create, |response| response.topics[0].error_code == 0);
    }

    fn configure_tiered(&mut self, broker: i32, configs: Configs<'_>) {
        let config = |(name, value): &(&str, &str)| AlterableConfig {
            name: (*name).to_owned(),
            config_operation: 0,
            value: Some((*value).to_owned()),
        };
        let configs = configs.iter().map(config).collect();
        let resource = AlterConfigsResource { resource_type: 2, resource_name: TOPIC.to_owned(), configs };
        let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
        while self.call(broker, 1, request.clone()).is_none_or(|it| it.responses[0].error_code != 0)
            && !self.outcome.is_over_budget
        {
            self.run_for(100);
        }
    }

    pub(super) fn cause_store_outage(&mut self) {
        self.store.faults.outage_until = self.now.mono.plus_ms(self.rng.below(OUTAGE_MAX_MS) as i64);
        self.note(&format!("the store fails until {}", self.store.faults.outage_until.0));
    }

    /// Only the wall clocks move, because minutes of an idle cluster have many events. No request may be on its way.
    fn skip_grace_period(&mut self) {
        self.note("the wall clocks skip the grace period of uploads");
        self.machines.values_mut().for_each(|machine| machine.skip_wall_clock(SKIPPED_MS));
    }

    /// Lets all records leave the disks, and waits until every object belongs to a live segment (invariant 75).
    fn wait_for_clean_store(&mut self) {
        let broker = self.any_broker();
        self.configure_tiered(broker, &[("local.retention.ms", "1")]);
        let litter =
            |cluster: &Cluster| cluster.audit.as_ref().and_then(|audit| audit.litter(&cluster.store));
        self.run_until(|cluster| cluster.audit.as_ref().is_some_and(Audit::has_emptied_leaders));
        for _ in 0..CLEANING_ROUNDS_MAX {
            self.store.land_late_puts(self.now.mono);
            self.run_until(|cluster| cluster.store.is_idle());
            if litter(self).is_none() || self.outcome.is_over_budget {
                return;
            }
            self.skip_grace_period();
            self.run_for(1_000);
        }
        assert_eq!(litter(self), None, "the store does not become clean");
    }
}
