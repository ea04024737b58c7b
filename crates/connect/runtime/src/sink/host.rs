//! Skips the bad records of a sink, and commits offsets after their dead letters.

use std::cell::RefCell;
use std::future::ready;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::Uuid;
use klamm_connect_api::plugin::Host;
use klamm_connect_api::plugin::erased::Attempt;
use klamm_connect_api::refill::{RefillAnswers, RefillRequest};
use klamm_connect_api::{Failure, Fields, LocalFuture, Origin, SinkOffsets, TopicPartition};

use super::commits::before_unwritten;
use super::dead_letters::DeadLetters;
use super::member::Member;
use super::refills;
use crate::config::connector::ConnectorConfig;
use crate::errors::kinds::request_failure;
use crate::errors::policy::{Fault, Policy, Stage};
use crate::errors::stopped::StoppedTopics;
use crate::event::TaskId;
use crate::instance::Instance;
use crate::setup::{Environment, Setup};

/// Maximum time for a commit that the sink asks for. It is long, because a failure restarts the task.
const SINK_COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

/// The part of a task that both the session and the sink call, the latter through its context.
pub struct SinkHost {
    pub member: Rc<Member>,
    pub policy: Policy,
    instance: Arc<Instance>,
    environment: Arc<Environment>,
    dead_letters: Option<DeadLetters>,
    /// Why a rejected record was not skipped. It prevents commits, even if the sink ignores it.
    refusal: RefCell<Option<Failure>>,
}

impl SinkHost {
    pub async fn open(
        config: &ConnectorConfig<'_>,
        setup: &Setup,
        id: &TaskId,
        stopped: &Rc<StoppedTopics>,
    ) -> Result<SinkHost, Failure> {
        let instance = &setup.instance;
        Ok(SinkHost {
            environment: setup.environment.clone(),
            member: Rc::new(Member::new(config, id, stopped.clone(), instance.warnings())?),
            policy: Policy::new(instance.clone(), &config.settings),
            instance: instance.clone(),
            dead_letters: DeadLetters::open(config, instance, id).await?,
            refusal: RefCell::default(),
        })
    }

    /// Skips a record that has failed, and sends it to the dead letter queue.
    ///
    /// # Errors
    /// The policy does not allow skipping it, or the dead letter cannot be sent. The task must stop.
    pub async fn skip(&self, origin: &Origin, fault: &Fault) -> Result<(), Failure> {
        let Origin { partition, offset, timestamp_ms, .. } = origin;
        let place = || {
            format!(
                "the record in topic {}, partition {}, offset {offset}",
                partition.topic, partition.partition
            )
        };
        let content = || format!("timestamp {}", timestamp_ms.unwrap_or(-1));
        if let Err(failure) = self.policy.skip_or_fail(fault, &place, &content) {
            // After a refusal, the session ends with that one.
            if self.refusal.borrow().is_none() {
                self.member.stopped.blame(&partition.topic, &failure);
            }
            return Err(failure);
        }
        if let Some(dead_letters) = &self.dead_letters {
            dead_letters.send(origin, fault).await.map_err(|failure| failure.context(place()))?;
        }
        Ok(())
    }

    /// # Errors
    /// A record that the sink has rejected was not skipped.
    pub fn check_rejections(&self) -> Result<(), Failure> {
        match self.refusal.borrow().as_ref() {
            Some(failure) => Err(failure.clone()),
            None => Ok(()),
        }
    }

    /// Waits until all dead letters are written, and checks that the task may still write and commit. If this
    /// fails, no commit may follow.
    pub async fn wait_for_dead_letters(&self) -> Result<(), Failure> {
        if let Some(dead_letters) = &self.dead_letters {
            dead_letters.wait_until_written().await?;
        }
        self.check_rejections()?;
        self.instance.check_not_abandoned()
    }

    /// After a failure, commits the records before `unwritten`, which the sink must have made durable. A refused
    /// record does not prevent that, because it is among the unwritten ones.
    pub async fn commit_before(
        &self,
        unwritten: &[(TopicPartition, i64)],
        limit: Duration,
    ) -> Result<(), Failure> {
        if let Some(dead_letters) = &self.dead_letters {
            let written = tokio::time::timeout(limit, dead_letters.wait_until_written()).await;
            written
                .unwrap_or_else(|_| Err(Failure::transient("dead letters are not acknowledged in time")))?;
        }
        self.instance.check_not_abandoned()?;
        let (positions, _) = self.member.positions().await;
        let offsets = before_unwritten(positions, &self.member.committed.borrow(), unwritten);
        if offsets.is_empty() { Ok(()) } else { self.store(&offsets, limit).await }
    }

    /// Commits offsets to the group. For offsets after records that the sink has got, the caller must first
    /// await [`SinkHost::wait_for_dead_letters`].
    pub async fn store(&self, offsets: &SinkOffsets, limit: Duration) -> Result<(), Failure> {
        let stored = match tokio::time::timeout(limit, self.member.commit(offsets)).await {
            Ok(stored) => stored.map_err(|fault| request_failure(&fault)),
            Err(_) => Err(Failure::transient(format!("no result in {} ms", limit.as_millis()))),
        };
        let counters = &self.instance.counters;
        if stored.is_ok() {
            counters.commits.add(1);
        } else {
            counters.failed_commits.add(1);
        }
        stored.map_err(|failure| failure.context("cannot commit offsets"))
    }
}

impl Host for SinkHost {
    fn offsets<'a>(&'a self, _: &'a [Fields]) -> Attempt<'a, Vec<Option<Fields>>> {
        Box::pin(ready(Err(Failure::fatal("a sink has no source offsets"))))
    }

    fn reject<'a>(&'a self, origin: &'a Origin, failure: Failure) -> Attempt<'a> {
        Box::pin(async move {
            let skipped = self.skip(origin, &Fault { stage: Stage::PUT, failure }).await;
            if let Err(failure) = &skipped {
                // The first refusal is kept, because it names the record that has stopped the task.
                self.refusal.borrow_mut().get_or_insert_with(|| failure.clone());
            }
            skipped
        })
    }

    fn end_offset<'a>(&'a self, partition: &'a TopicPartition) -> LocalFuture<'a, Option<i64>> {
        Box::pin(self.member.end_offset(partition))
    }

    fn topic_id<'a>(&'a self, topic: &'a str) -> LocalFuture<'a, Option<Uuid>> {
        Box::pin(ready(self.member.topic_ids.get(topic)))
    }

    fn partition_count<'a>(&'a self, topic: &'a str) -> LocalFuture<'a, Option<usize>> {
        Box::pin(self.member.partition_count(topic))
    }

    fn request_refills<'a>(&'a self, request: &'a RefillRequest) -> LocalFuture<'a, RefillAnswers> {
        Box::pin(refills::request(&self.environment, request))
    }

    fn commit<'a>(&'a self, offsets: &'a SinkOffsets) -> Attempt<'a> {
        Box::pin(async move {
            self.wait_for_dead_letters().await?;
            if offsets.is_empty() { Ok(()) } else { self.store(offsets, SINK_COMMIT_TIMEOUT).await }
        })
    }
}
