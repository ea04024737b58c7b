//! Polls a Schema Registry that offers only REST, and appends its changes to the topic of this cluster's registry.
//!
//! * `log` – reads and appends the records of that topic

mod log;

use std::sync::Arc;

use klamm_base::Mono;
use klamm_link::fault::Fault;
use klamm_link::schemas::{self, Depth, Pace, Poller};

use super::Link;
use crate::source::registry::RestRegistry;
use crate::state::copy::PartitionCopy;
use log::SchemaLog;

/// Interval in which a pause checks whether the task has to end, or a promotion has begun.
const PAUSE_STEP_MS: i64 = 200;

struct Task {
    link: Link,
    copy: Arc<PartitionCopy>,
    log: SchemaLog,
    poller: Poller,
    pace: Pace,
}

/// Runs on the leader of the topic, as long as `copy` is current.
pub(super) async fn run(link: Link, copy: Arc<PartitionCopy>) {
    let log = SchemaLog::new(link.clone(), copy.clone());
    let mut task = Task { link, copy, log, poller: Poller::default(), pace: Pace::default() };
    while task.copy.is_current() {
        let is_promoting = task.is_promoting();
        match task.pace.next(task.now(), is_promoting) {
            Some(depth) => task.poll(depth, is_promoting).await,
            None => task.link.common().sleep(PAUSE_STEP_MS).await,
        }
    }
}

impl Task {
    async fn poll(&mut self, depth: Depth, was_promoting: bool) {
        let began = self.now();
        let result = self.copy_changes(depth).await;
        let now = self.now();
        match result {
            Ok(has_listed) => {
                self.pace.succeeded(began, now, depth, has_listed);
                // A promotion needs more than the ids.
                if was_promoting || !self.is_promoting() {
                    self.copy.state.lock().copier.confirm(began);
                }
            }
            Err(fault) => {
                self.poller = Poller::default();
                self.pace.failed(began, now);
                self.copy.state.lock().copier.failed(fault, now);
            }
        }
    }

    /// Returns when the changes are committed, and tells whether the poll has listed the versions.
    async fn copy_changes(&mut self, depth: Depth) -> Result<bool, Fault> {
        let common = self.link.common();
        let Some(registry) = RestRegistry::of(common, self.link.definition()) else { return Ok(false) };
        let copy = self.copy.clone();
        let registry = registry.used_while(Box::new(move || copy.is_current()));
        let copied = self.log.read().await?;
        let Some(snapshot) = self.poller.poll(&registry, &copied, depth).await? else { return Ok(false) };
        let records = common.host.slow_work.run_own(move || schemas::plan(&copied, &snapshot)).await?;
        self.log.append(&records).await?;
        Ok(true)
    }

    fn now(&self) -> Mono {
        self.link.common().host.clock.mono()
    }

    fn is_promoting(&self) -> bool {
        self.now() < *self.link.running.promoting_until.lock()
    }
}
