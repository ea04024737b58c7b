//! The periodic work of the source connector. A failure at the start ends it. After a later one, the tasks
//! continue with their partitions.

use std::time::Duration;

use klamm_connect_api::{Context, Failure, Settings, Tasks, Warnings};

use super::readiness::{Comparison, PartitionCounts, Readiness, Refusals};
use super::selection::is_routed;
use super::topics::{Copies, Topics};
use crate::clients::{self, Side};
use crate::planning::{Periodic, divide, wait_for_any};
use crate::policy::Policy;
use crate::requests::create_internal_topic;
use crate::settings::source::{
    ACLS_INTERVAL, ASSIGNED_PARTITIONS, CONFIGS_INTERVAL, REFRESH_INTERVAL, REFRESHES_TOPICS, SYNCS_ACLS,
    SYNCS_CONFIGS, SYNCS_REPLICATION_FACTOR,
};
use crate::settings::{EMITS_SYNCS, ENABLED};

/// Maximum time until the next refresh or comparison after one that has failed.
const RETRY: Duration = Duration::from_secs(60);
/// Time between two checks of the copies. A task waits for a deleted copy until one of them finds it.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

struct Plan<'a> {
    topics: Topics,
    tasks: &'a Tasks,
    warnings: &'a Warnings,
    /// If a transform chooses the topics, the records do not depend on the copies.
    is_routed: bool,
    readiness: Readiness,
    /// The topics that have a warning.
    waiting: Refusals,
    /// The topics that the tasks have; `None` at first.
    assigned: Option<PartitionCounts>,
    /// The topics whose copies remove records that they keep.
    losing: Vec<String>,
    checks: Periodic,
}

/// # Errors
/// A setting is invalid, or a cluster has not answered at the start.
pub async fn plan(settings: &Settings, tasks: &Tasks, warnings: &Warnings) -> Result<(), Failure> {
    if !settings.flag(&ENABLED) {
        tasks.set(Vec::new());
        return Ok(());
    }
    if settings.flag(&EMITS_SYNCS) {
        create_syncs_topic(settings).await?;
    }
    let mut refresh = Periodic::new(settings, &REFRESHES_TOPICS, &REFRESH_INTERVAL);
    let mut configs = Periodic::new(settings, &SYNCS_CONFIGS, &CONFIGS_INTERVAL);
    let mut acls = Periodic::new(settings, &SYNCS_ACLS, &ACLS_INTERVAL);
    let mut plan = Plan {
        topics: Topics::new(settings, configs.is_enabled(), warnings.clone())?,
        tasks,
        warnings,
        is_routed: is_routed(settings),
        readiness: Readiness::new(configs.is_enabled()),
        waiting: Refusals::new(),
        assigned: None,
        losing: Vec::new(),
        checks: Periodic::every(CHECK_INTERVAL),
    };
    // The first refresh includes this work, so it is next due after an interval.
    for work in [&mut refresh, &mut configs] {
        work.take_if_due();
    }
    plan.refresh().await?;
    while wait_for_any(&[&refresh, &configs, &acls, &plan.checks]).await {
        if refresh.take_if_due() {
            let result = plan.refresh().await;
            if result.is_err() {
                refresh.make_due_within(RETRY);
            }
            warn_of(result);
        }
        if plan.checks.take_if_due() {
            warn_of(plan.check().await);
        }
        if configs.take_if_due() {
            let result = plan.sync_configs().await;
            if result.is_err() {
                configs.make_due_within(RETRY);
            }
            warn_of(result);
        }
        if acls.take_if_due() {
            warn_of(plan.topics.sync_acls().await);
        }
    }
    Ok(())
}

impl Plan<'_> {
    async fn refresh(&mut self) -> Result<(), Failure> {
        self.readiness.originals = self.topics.originals().await?;
        let prepared = self.prepare_copies().await;
        // A check right now might ask a broker that does not know a new copy yet, and try to create it again.
        self.checks.restart();
        prepared?;
        self.find_losses(self.readiness.ready().into_keys().collect()).await;
        Ok(())
    }

    async fn check(&mut self) -> Result<(), Failure> {
        self.prepare_copies().await?;
        // So the warning ends soon after a correction.
        self.find_losses(self.losing.clone()).await;
        Ok(())
    }

    /// Replaces the warning of losses with one for these topics.
    async fn find_losses(&mut self, topics: Vec<String>) {
        if self.is_routed {
            return;
        }
        match self.topics.warn_of_losses(&topics).await {
            Ok(losing) => self.losing = losing,
            Err(failure) => warn_of(Err(failure)),
        }
    }

    /// Creates the missing copies, and compares the settings of those that are new or have a warning.
    async fn prepare_copies(&mut self) -> Result<(), Failure> {
        let Copies { counts, refusals, created, replaced, .. } =
            self.topics.create_copies(&self.readiness.originals).await?;
        self.readiness.set_copies(counts, |topic| created.contains(topic) || replaced.contains(topic));
        self.readiness.not_created = refusals;
        if self.topics.syncs_configs {
            for (topic, comparison) in self.topics.sync_configs(&self.readiness.unconfirmed()).await? {
                // A broker may not know the copy yet, but it has just been created with the intended settings.
                let is_too_early = comparison == Comparison::Missing && created.contains(&topic);
                self.readiness.apply(topic, if is_too_early { Comparison::Equal } else { comparison });
            }
        }
        self.assign();
        Ok(())
    }

    async fn sync_configs(&mut self) -> Result<(), Failure> {
        for (topic, comparison) in self.topics.sync_configs(&self.readiness.with_copies()).await? {
            self.readiness.apply(topic, comparison);
        }
        self.assign();
        self.find_losses(self.readiness.ready().into_keys().collect()).await;
        Ok(())
    }

    /// Divides the partitions that are ready into tasks, and reports the others.
    fn assign(&mut self) {
        self.report_waiting();
        self.report_doubts();
        let ready = if self.is_routed { self.readiness.originals.clone() } else { self.readiness.ready() };
        if self.assigned.as_ref() == Some(&ready) {
            return;
        }
        let mut partitions = Vec::new();
        for (topic, &count) in &ready {
            partitions.extend((0..count).map(|index| format!("{topic}-{index}")));
        }
        tracing::info!("copying {} partitions of {} topics", partitions.len(), ready.len());
        self.tasks.set(divide(&partitions, self.tasks.max(), &ASSIGNED_PARTITIONS));
        self.assigned = Some(ready);
    }

    fn report_waiting(&mut self) {
        let key = |topic: &str| format!("copy of {topic}");
        let waiting = self.readiness.waiting();
        for topic in self.waiting.keys().filter(|topic| !waiting.contains_key(*topic)) {
            self.warnings.clear(&key(topic));
        }
        let effect = if self.is_routed { "go where the transforms send them" } else { "are not copied" };
        for (topic, reason) in &waiting {
            self.warnings.set(&key(topic), format_args!("records of {topic} {effect}: {reason}"));
        }
        self.waiting = waiting;
    }

    /// One warning stands for all topics, because a missing right usually concerns all of them.
    fn report_doubts(&self) {
        let key = "settings of copies";
        let doubts = self.readiness.doubts();
        let Some(reason) = doubts.first() else { return self.warnings.clear(key) };
        let count = doubts.len();
        let warning = format!(
            "copying goes on, but {count} of the copies may have other settings than intended: {reason}"
        );
        self.warnings.set(key, warning);
    }
}

/// A worker's usual converter writes bytes as Base64 in JSON. That is no error, because consumers may expect it.
pub fn warn_of_converters(context: &Context) {
    for name in ["key.converter", "value.converter"] {
        if let Some(class) = context.properties.get(name)
            && !class.contains("ByteArray")
        {
            let warning = format!(
                "{name} is {class}, so copies have other bytes than their originals; \
                 org.apache.kafka.connect.converters.ByteArrayConverter keeps them"
            );
            context.warn(name, warning);
        }
    }
}

async fn create_syncs_topic(settings: &Settings) -> Result<(), Failure> {
    let side = Side::with_syncs_topic(settings);
    let cluster = clients::admin(settings, side, &format!("offset-syncs-{}-admin", side.name()))?;
    let topic = side.syncs_topic(&Policy::new(settings));
    create_internal_topic(&cluster, &topic, settings, &SYNCS_REPLICATION_FACTOR).await
}

fn warn_of(result: Result<(), Failure>) {
    if let Err(failure) = result {
        tracing::warn!("{failure}; the connector will try again");
    }
}
