//! Holds the retention of restored topics, and releases it.
//!
//! Restored records may be older than their topic allows, and consumers have had no time to read them.

use std::collections::BTreeMap;

use klamm_client_core::Cluster;
use klamm_client_core::admin::configs::{
    Change, Operation, Resource, ResourceType, alter_configs, describe_configs,
};
use klamm_recovery::topic_settings::RETENTION_HOLD;
use klamm_remote::restore::{Action, PlannedTopic};
use serde::Serialize;

use super::survey::Survey;
use super::warnings::names;
use crate::brokers::layout::Layout;
use crate::brokers::permission::refusal;
use crate::brokers::workers;
use crate::configs::count_older;
use crate::{Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// The setting of a topic that a link copies.
const LINK: &str = "klamm.link";
/// The source of a setting that a topic has itself.
const TOPIC_SOURCE: i8 = 1;
/// Maximum number of topics in one request. A controller accepts 10,000 records.
const CHANGES_MAX: usize = 5_000;

#[derive(Clone, Debug, Default, Serialize)]
pub struct Released {
    /// The topics whose retention was held, sorted.
    pub topics: Vec<String>,
    pub warnings: Vec<String>,
}

impl Survey {
    /// The topics that this run fills, and whose retention it holds.
    fn held_topics(&self) -> impl Iterator<Item = &PlannedTopic> {
        let filled = self.plan.topics.iter().filter(|topic| !self.in_use.contains(&topic.key.id));
        filled.filter(|topic| topic.settings.contains_key(RETENTION_HOLD))
    }

    /// Checks that retention can be held, and says so in the report.
    pub(super) async fn plan_hold(&mut self, cluster: &Cluster) -> Result<()> {
        let Some(names) = names(self.held_topics()) else { return Ok(()) };
        if let Some(id) = self.brokers.without(RETENTION_HOLD) {
            let text = format!("nothing has changed: broker {id} cannot hold the retention of {names}");
            return Err(Fault::new(FaultKind::Unsupported, text)
                .with_remedy("Run this release of Klamm on it, or add --allow-expiry."));
        }
        self.hold_existing(cluster, Mode::DryRun).await?;
        self.expected.held_topics = self.held_topics().map(|topic| topic.target.name.clone()).collect();
        Ok(())
    }

    /// The other topics are created with the setting.
    pub(super) async fn hold_existing(&self, cluster: &Cluster, mode: Mode) -> Result<()> {
        let existing = self.held_topics().filter(|topic| topic.action == Action::Fill);
        set_hold(cluster, existing.map(|topic| &topic.target.name), true, mode).await
    }
}

/// Lets retention work again in these topics, or in all if there are none.
///
/// # Errors
/// A topic does not exist, or the user may not describe or change its settings.
pub fn release<'a>(
    cluster: &'a Cluster,
    topics: &'a [String],
    mode: Mode,
) -> LocalBoxFuture<'a, Result<Released>> {
    Box::pin(async move {
        let layout = Layout::all(cluster).await?;
        topics.iter().try_for_each(|name| layout.topic(name).map(drop))?;
        let selected =
            layout.topics.keys().filter(|name| topics.is_empty() || topics.iter().any(|it| **it == ***name));
        let mut outcome = Released::default();
        let mut is_held_by_brokers = false;
        let mut limited = Vec::new();
        for (Resource { name, .. }, settings) in
            describe_configs(cluster, &Vec::from_iter(selected.map(|name| resource(name)))).await?
        {
            let settings = settings.map_err(|fault| {
                refusal(fault, format!("cannot check topic {name}"), "DescribeConfigs on the topic")
            })?;
            let hold = settings.iter().find(|it| it.name == RETENTION_HOLD);
            let Some(hold) = hold.filter(|it| it.value.as_deref() == Some("true")) else { continue };
            if settings.iter().any(|it| it.name == LINK && it.value.is_some()) {
                outcome.warnings.push(format!("a link copies the hold of {name}; release it at the source"));
            } else if hold.config_source == TOPIC_SOURCE {
                let retention = settings.iter().find(|it| it.name == "retention.ms");
                let age_ms = retention.and_then(|it| it.value.as_deref()?.parse::<u64>().ok());
                limited.extend(age_ms.map(|age_ms| (name.clone(), age_ms)));
                outcome.topics.push(name);
            } else {
                is_held_by_brokers = true;
            }
        }
        if is_held_by_brokers {
            outcome.warnings.push(format!(
                "the brokers have {RETENTION_HOLD}=true, which still holds the retention of all topics"
            ));
        }
        outcome.warnings.extend(expiring(cluster, &limited).await?);
        set_hold(cluster, outcome.topics.iter(), false, mode).await?;
        Ok(outcome)
    })
}

/// A warning for each of these topics that has records beyond its `retention.ms`, which may be the mistake itself.
async fn expiring(cluster: &Cluster, topics: &[(String, u64)]) -> Result<Vec<String>> {
    let warnings = workers::map(topics, &|_, _, _| (), "counting records", async |(name, age_ms)| {
        let count = count_older(cluster, name, *age_ms).await.filter(|count| *count > 0);
        Ok(count.map(|count| {
            format!("{name} has retention.ms={age_ms}, and so loses up to {count} of its records")
        }))
    });
    Ok(warnings.await?.into_iter().flatten().collect())
}

fn resource(topic: &str) -> Resource {
    Resource { kind: ResourceType::Topic, name: topic.to_owned() }
}

async fn set_hold(
    cluster: &Cluster,
    topics: impl Iterator<Item = &String>,
    is_held: bool,
    mode: Mode,
) -> Result<()> {
    let operation = if is_held { Operation::Set } else { Operation::Delete };
    let change =
        Change { name: RETENTION_HOLD.to_owned(), operation, value: is_held.then(|| "true".to_owned()) };
    let topics = Vec::from_iter(topics);
    for part in topics.chunks(CHANGES_MAX) {
        let changes = BTreeMap::from_iter(part.iter().map(|name| (resource(name), vec![change.clone()])));
        for (Resource { name, .. }, result) in alter_configs(cluster, changes, mode.is_dry_run()).await? {
            let failure = format!("cannot change {RETENTION_HOLD} of topic {name}");
            result.map_err(|fault| refusal(fault, failure, "AlterConfigs on the topic"))?;
        }
    }
    Ok(())
}
