//! The periodic work of the source connector. A failure at the start ends it. After a later one, the tasks
//! continue with their partitions.

use std::time::Duration;

use klamm_connect_api::{Failure, Settings, Tasks};

use super::topics::{PartitionCounts, Topics};
use crate::clients::{self, Side};
use crate::planning::{Periodic, divide, wait_for_any};
use crate::policy::Policy;
use crate::requests::create_internal_topic;
use crate::settings::source::{
    ACLS_INTERVAL, ASSIGNED_PARTITIONS, CONFIGS_INTERVAL, REFRESH_INTERVAL, REFRESHES_TOPICS, SYNCS_ACLS,
    SYNCS_CONFIGS, SYNCS_REPLICATION_FACTOR,
};
use crate::settings::{EMITS_SYNCS, ENABLED};

/// Maximum time until the next refresh after one that was incomplete.
const RETRY: Duration = Duration::from_secs(60);

struct Plan<'a> {
    topics: Topics,
    tasks: &'a Tasks,
    refresh: Periodic,
    /// The topics that the tasks have; `None` at first.
    assigned: Option<PartitionCounts>,
}

/// # Errors
/// A setting is invalid, or a cluster has not answered at the start.
pub async fn plan(settings: &Settings, tasks: &Tasks) -> Result<(), Failure> {
    if !settings.flag(&ENABLED) {
        tasks.set(Vec::new());
        return Ok(());
    }
    if settings.flag(&EMITS_SYNCS) {
        create_syncs_topic(settings).await?;
    }
    let refresh = Periodic::new(settings, &REFRESHES_TOPICS, &REFRESH_INTERVAL);
    let mut plan = Plan { topics: Topics::new(settings)?, tasks, refresh, assigned: None };
    // The first assignment counts as a refresh, so the next one is due after an interval.
    plan.refresh.take_if_due();
    plan.assign().await?;
    let mut configs = Periodic::new(settings, &SYNCS_CONFIGS, &CONFIGS_INTERVAL);
    let mut acls = Periodic::new(settings, &SYNCS_ACLS, &ACLS_INTERVAL);
    while wait_for_any(&[&plan.refresh, &configs, &acls]).await {
        if plan.refresh.take_if_due() {
            let result = plan.assign().await;
            if result.is_err() {
                plan.refresh.make_due_within(RETRY);
            }
            warn_of(result);
        }
        if let Some(originals) = &plan.assigned
            && configs.take_if_due()
        {
            warn_of(plan.topics.sync_configs(originals).await);
        }
        if acls.take_if_due() {
            warn_of(plan.topics.sync_acls().await);
        }
    }
    Ok(())
}

impl Plan<'_> {
    /// Finds the originals, creates their copies, and divides their partitions into tasks.
    ///
    /// Partitions get a task even if their copies could not be created: a transform may send their records to
    /// other topics, and otherwise the task's status shows what is missing.
    async fn assign(&mut self) -> Result<(), Failure> {
        let originals = self.topics.originals().await?;
        let has_all_copies = self.topics.create_copies(&originals).await?;
        if !has_all_copies {
            self.refresh.make_due_within(RETRY);
        }
        if self.assigned.as_ref() != Some(&originals) {
            let mut partitions = Vec::new();
            for (topic, &count) in &originals {
                partitions.extend((0..count).map(|index| format!("{topic}-{index}")));
            }
            tracing::info!("copying {} partitions of {} topics", partitions.len(), originals.len());
            self.tasks.set(divide(&partitions, self.tasks.max(), &ASSIGNED_PARTITIONS));
            self.assigned = Some(originals);
        }
        Ok(())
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
