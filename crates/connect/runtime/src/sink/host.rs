//! Skips the bad records of a sink, and commits offsets after their dead letters.

use std::cell::RefCell;
use std::future::ready;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_connect_api::plugin::Host;
use klamm_connect_api::plugin::erased::Attempt;
use klamm_connect_api::{Failure, Fields, Origin, SinkOffsets};

use super::dead_letters::DeadLetters;
use super::member::Member;
use crate::config::connector::ConnectorConfig;
use crate::errors::kinds::of_request;
use crate::errors::policy::{Fault, Policy, Stage};
use crate::event::TaskId;
use crate::instance::Instance;

/// Maximum time for a commit that the sink asks for. It is long, because a failure restarts the task.
const OWN_COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

pub struct SinkHost {
    pub member: Rc<Member>,
    pub policy: Policy,
    instance: Arc<Instance>,
    dead_letters: Option<DeadLetters>,
    /// Why a rejected record was not skipped. It prevents commits, even if the sink ignores it.
    refusal: RefCell<Option<Failure>>,
}

impl SinkHost {
    pub async fn open(
        config: &ConnectorConfig<'_>,
        instance: &Arc<Instance>,
        id: &TaskId,
    ) -> Result<SinkHost, Failure> {
        Ok(SinkHost {
            member: Rc::new(Member::new(config, id)?),
            policy: Policy::new(instance.clone(), &config.settings),
            instance: instance.clone(),
            dead_letters: DeadLetters::open(config, instance, id).await?,
            refusal: RefCell::default(),
        })
    }

    /// Returns if the record is skipped.
    pub async fn skip(&self, origin: &Origin, fault: &Fault) -> Result<(), Failure> {
        let Origin { partition, offset, timestamp_ms, .. } = origin;
        let place = || {
            format!(
                "the record in topic {}, partition {}, offset {offset}",
                partition.topic, partition.partition
            )
        };
        self.policy.judge(fault, &place, &|| format!("timestamp {}", timestamp_ms.unwrap_or(-1)))?;
        match &self.dead_letters {
            Some(dead_letters) => {
                dead_letters.send(origin, fault).await.map_err(|failure| failure.context(place()))
            }
            None => Ok(()),
        }
    }

    /// # Errors
    /// A record that the sink has rejected was not skipped.
    pub fn check(&self) -> Result<(), Failure> {
        self.refusal.borrow().clone().map_or(Ok(()), Err)
    }

    /// Waits until all dead letters are written. No commit may follow a failure.
    pub async fn settle(&self) -> Result<(), Failure> {
        if let Some(dead_letters) = &self.dead_letters {
            dead_letters.settle().await?;
        }
        self.check()?;
        self.instance.check_not_abandoned()
    }

    /// Must follow [`SinkHost::settle`].
    pub async fn store(&self, offsets: &SinkOffsets, limit: Duration) -> Result<(), Failure> {
        let stored = match tokio::time::timeout(limit, self.member.commit(offsets)).await {
            Ok(stored) => stored.map_err(|fault| of_request(&fault)),
            Err(_) => Err(Failure::transient(format!("no result in {} ms", limit.as_millis()))),
        };
        let counters = &self.instance.counters;
        if stored.is_ok() { &counters.commits } else { &counters.failed_commits }.add(1);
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
            skipped.inspect_err(|failure| {
                self.refusal.borrow_mut().get_or_insert_with(|| failure.clone());
            })
        })
    }

    fn commit<'a>(&'a self, offsets: &'a SinkOffsets) -> Attempt<'a> {
        Box::pin(async move {
            self.settle().await?;
            if offsets.is_empty() { Ok(()) } else { self.store(offsets, OWN_COMMIT_TIMEOUT).await }
        })
    }
}
