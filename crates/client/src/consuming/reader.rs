//! The part of a consumer that does not depend on its types: subscriptions, waiting for records, statistics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use klamm_client_core::group::assignor::Strategy;
use klamm_client_core::group::{
    Committed, Extensions, GroupConsumer, GroupMetadata, GroupOptions, GroupProtocol, OnCommit, Subscription,
};
use klamm_client_core::{Consumer, ConsumerOptions, TopicPartition, properties};
use tokio::time::Instant;

use super::listener::{Failure, Install};
use crate::client::Client;
use crate::config::{self, Config};
use crate::error::{Error, ErrorKind, Result};
use crate::extensions::interceptor::Interceptor;
use crate::statistics::ConsumedPartition;

/// Time between two updates of the statistics that monitors read.
const PUBLISH_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum time for which records that have arrived are returned without attending to the group and to background tasks.
const BUSY_MAX: Duration = Duration::from_millis(5);

pub struct Reader {
    pub engine: GroupConsumer,
    is_subscribed: bool,
    pub client: Client,
    plan: Plan,
    listener: Option<Install>,
    pub failure: Failure,
    pub interceptors: Vec<Arc<dyn Interceptor>>,
    /// The time at which the last wait has ended.
    attended: Instant,
    /// The last wait has ended with records, and not with an error or by cancellation.
    had_records: bool,
    is_yielding: bool,
    published: Instant,
}

/// The settings for each new engine.
struct Plan {
    consumer: ConsumerOptions,
    group: Option<GroupOptions>,
    extensions: Extensions,
}

impl Plan {
    fn of(config: &Config, consumer: ConsumerOptions, group: Option<GroupOptions>) -> Result<Plan> {
        let mut strategies = config.assignors.clone();
        if let Some(group) = group.as_ref().filter(|_| !strategies.is_empty()) {
            if group.protocol == GroupProtocol::Consumer {
                return Err(Error::config(
                    "an assignor needs group.protocol=classic; otherwise set group.remote.assignor",
                ));
            }
            let named =
                group.assignors.iter().filter(|_| config.get("partition.assignment.strategy").is_some());
            strategies.extend(named.map(|assignor| Arc::new(*assignor) as Arc<dyn Strategy>));
        }
        let interceptors = config.interceptors.clone();
        let on_commit: OnCommit =
            Arc::new(move |offsets| interceptors.iter().for_each(|it| it.on_commit(offsets)));
        Ok(Plan { consumer, group, extensions: Extensions { strategies, on_commit: Some(on_commit) } })
    }

    /// An engine without partitions.
    fn idle(&self, client: &Client) -> GroupConsumer {
        let consumer = Consumer::new(client.cluster().clone(), self.consumer.clone());
        GroupConsumer::standalone(consumer, self.group.as_ref(), self.extensions.on_commit.clone())
    }
}

impl Reader {
    pub fn new(config: &Config) -> Result<Reader> {
        let settings = config.settings()?;
        let read = properties::consumer(&settings.properties).map_err(Error::config)?;
        config::log(&read.notes);
        let plan = Plan::of(config, read.consumer, read.group)?;
        let client = Client::new("consumer", read.cluster, settings)?;
        let now = Instant::now();
        Ok(Reader {
            engine: plan.idle(&client),
            is_subscribed: false,
            client,
            plan,
            listener: None,
            failure: Failure::default(),
            interceptors: config.interceptors.clone(),
            attended: now,
            had_records: false,
            is_yielding: false,
            published: now,
        })
    }

    pub fn max_poll_records(&self) -> usize {
        self.plan.consumer.max_poll_records
    }

    pub fn group(&self, purpose: &str) -> Result<&GroupOptions> {
        self.plan
            .group
            .as_ref()
            .ok_or_else(|| Error::config(format_args!("{purpose} needs the setting group.id")))
    }

    pub fn set_listener(&mut self, install: Install) {
        if self.is_subscribed {
            install(&mut self.engine);
        }
        self.listener = Some(install);
    }

    pub fn subscribe(&mut self, subscription: Subscription) -> Result<()> {
        let group = self.group("a subscription")?.clone();
        if matches!(subscription, Subscription::Regex(_)) && group.protocol == GroupProtocol::Classic {
            return Err(Error::config(
                "subscribe_regex needs group.protocol=consumer; otherwise call subscribe_matching",
            ));
        }
        if self.is_subscribed {
            self.engine.subscribe(subscription);
            return Ok(());
        }
        if !self.engine.owned().is_empty() {
            return Err(Error::new(
                ErrorKind::Usage,
                "cannot subscribe after assign; call unsubscribe first",
            ));
        }
        let consumer = Consumer::new(self.client.cluster().clone(), self.plan.consumer.clone());
        self.engine =
            GroupConsumer::with_extensions(consumer, group, subscription, self.plan.extensions.clone());
        self.is_subscribed = true;
        self.listener.iter().for_each(|install| install(&mut self.engine));
        Ok(())
    }

    pub fn assign(&mut self, partitions: BTreeSet<TopicPartition>) -> Result<()> {
        if self.is_subscribed {
            return Err(Error::new(
                ErrorKind::Usage,
                "cannot assign partitions after subscribe; call unsubscribe first",
            ));
        }
        if let Some(invalid) = partitions.iter().find(|partition| partition.partition < 0) {
            return Err(Error::new(
                ErrorKind::Usage,
                format_args!("cannot assign {invalid}: the index is negative"),
            ));
        }
        let _runtime = self.client.runtime.enter();
        self.engine.assign(partitions);
        Ok(())
    }

    /// Replaces the engine by one without partitions. A background task ends its membership and its fetch sessions.
    fn abandon(&mut self) {
        self.is_subscribed = false;
        self.client.set_consumed(Vec::new());
        let engine = std::mem::replace(&mut self.engine, self.plan.idle(&self.client));
        self.client.runtime.spawn(engine.abandon());
    }

    pub async fn unsubscribe(&mut self) -> Result<()> {
        let left = self.engine.leave().await;
        self.abandon();
        self.failure.check().and(left.map_err(Error::of_request))
    }

    /// Whether the consumer must wait before it returns more records.
    pub fn is_due(&self) -> bool {
        !self.had_records || self.attended.elapsed() >= BUSY_MAX
    }

    /// Takes part in the group until there are records; false after `timeout`.
    pub async fn wait(&mut self, timeout: Duration) -> Result<bool> {
        if !self.is_subscribed && self.engine.owned().is_empty() {
            return Err(Error::new(
                ErrorKind::Usage,
                "the consumer has no partitions to read; call subscribe or assign first",
            ));
        }
        self.had_records = false;
        self.failure.check()?;
        // Commits and rebalances are tasks, which may share a thread with an application that always has records.
        // A call that follows a cancelled one does not yield, so that a consumer whose futures are polled only once progresses.
        match self.attended.elapsed() >= BUSY_MAX && !std::mem::replace(&mut self.is_yielding, true) {
            true => tokio::task::yield_now().await,
            false => tokio::task::coop::consume_budget().await,
        }
        self.is_yielding = false;
        let started = Instant::now();
        loop {
            let waited =
                self.engine.wait(timeout.saturating_sub(started.elapsed()).min(PUBLISH_INTERVAL)).await;
            self.attended = Instant::now();
            if self.attended >= self.published + PUBLISH_INTERVAL {
                self.published = self.attended;
                self.client.set_consumed(self.consumed());
            }
            let has_records = waited.map_err(Error::of_poll)?;
            self.failure.check()?;
            if has_records || self.attended - started >= timeout {
                self.had_records = has_records;
                return Ok(has_records);
            }
        }
    }

    pub fn consumed(&self) -> Vec<ConsumedPartition> {
        self.engine.owned().iter().map(|partition| self.statistics_of(partition)).collect()
    }

    pub fn statistics_of(&self, partition: &TopicPartition) -> ConsumedPartition {
        let consumer = self.engine.consumer();
        let (position, progress) = consumer.progress(partition).unwrap_or_default();
        ConsumedPartition {
            partition: partition.clone(),
            position,
            high_watermark: progress.ends.map(|ends| ends.high_watermark),
            lag: progress.ends.zip(position).map(|(ends, position)| (ends.readable - position).max(0)),
            records: progress.records,
            bytes: progress.bytes,
            is_paused: consumer.paused().contains(partition),
        }
    }

    pub fn transaction_offsets(&self) -> Result<(BTreeMap<TopicPartition, Committed>, GroupMetadata)> {
        if self.group("send_offsets_to_transaction")?.auto_commit_interval.is_some() {
            let text = "send_offsets_to_transaction needs enable.auto.commit=false; otherwise records of aborted transactions are skipped";
            return Err(Error::config(text));
        }
        Ok((self.engine.positions(), self.engine.group_metadata()))
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.abandon();
    }
}
