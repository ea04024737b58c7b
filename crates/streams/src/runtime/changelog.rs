//! How far one partition of one store is restored (Kafka: `StoreChangelogReader.ChangelogMetadata`).

use std::sync::Arc;

use klamm_base::TopicPartition;
use klamm_streams_task::plan::{StoreId, StoreLog};
use klamm_streams_task::{Application, Fault, InputRecord, Restorer, Storage};

use super::extent::Extent;
use super::survey::{Found, Role};

pub struct Changelog {
    pub store: StoreId,
    pub storage: Arc<dyn Storage>,
    pub partition: TopicPartition,
    /// Received, and not applied yet.
    pub records: Vec<InputRecord>,
    restorer: Restorer,
    delete_retention_ms: Option<i64>,
    /// The log is an input, whose records from the committed offset on must not be applied.
    is_source: bool,
    /// The offset of the next record that is needed.
    position: i64,
    end: i64,
    /// The time at which `end` was read, until the checkpoint has it.
    end_at_ms: Option<i64>,
}

impl Changelog {
    /// Discards the local state if the log cannot complete it.
    pub fn open(
        application: &Arc<Application>,
        (store, partition): (StoreId, i32),
        storage: Arc<dyn Storage>,
        delete_retention_ms: Option<i64>,
        found: &Found,
    ) -> Result<Changelog, Fault> {
        let (log, extent) = (application.store(store).log, extent_of(found, store));
        let topic_id = found.topics[&log.topic()].id;
        let mut restorer = Restorer::open(application.clone(), store, storage.clone(), topic_id)?;
        let unused_ms = found.at_ms.saturating_sub(restorer.checkpoint().current_at_ms);
        if let Some(reason) = extent.objection(restorer.checkpoint().position, unused_ms, delete_retention_ms)
        {
            restorer.clear(&format!("in partition {partition} {reason}"))?;
        }
        if restorer.checkpoint().position == 0 {
            // An empty store misses no deletion that is older than this.
            restorer.apply(&[], 0, Some(found.at_ms))?;
        }
        let mut changelog = Changelog {
            store,
            storage,
            partition: TopicPartition::new(application.topic(log.topic()).clone(), partition),
            records: Vec::new(),
            position: restorer.checkpoint().position.max(extent.start.min(extent.end)),
            restorer,
            delete_retention_ms,
            is_source: matches!(log, StoreLog::Source(_)),
            end: 0,
            end_at_ms: None,
        };
        changelog.aim(found);
        Ok(changelog)
    }

    /// Takes the end and the committed times of a survey.
    pub fn aim(&mut self, found: &Found) {
        found.inputs.iter().for_each(|input| self.restorer.learn_committed(&input.metadata));
        (self.end, self.end_at_ms) = (extent_of(found, self.store).end, Some(found.at_ms));
    }

    /// Whether a standby task may continue after a later survey. It can have read beyond the end that the survey has.
    pub fn may_continue(&self, found: &Found) -> bool {
        let (checkpoint, extent) = (self.restorer.checkpoint(), extent_of(found, self.store));
        let end = if self.is_source { extent.end } else { extent.end.max(self.position) };
        let unused_ms = found.at_ms.saturating_sub(checkpoint.current_at_ms);
        Extent { end, ..extent }.objection(self.position, unused_ms, self.delete_retention_ms).is_none()
    }

    pub fn position(&self) -> i64 {
        self.position
    }

    pub fn lag(&self) -> u64 {
        (self.end - self.position).max(0) as u64
    }

    pub fn is_read(&self, role: Role) -> bool {
        self.position < self.end || (role == Role::Standby && !self.is_source)
    }

    /// Applies the received records, and returns their number. The consumer's `position` decides about the end, because
    /// markers, compaction and retention leave offsets without records.
    pub fn apply(&mut self, position: Option<i64>) -> Result<u64, Fault> {
        let limit = if self.is_source { self.end } else { i64::MAX };
        let position = position.map_or(self.position, |position| position.min(limit));
        let current_at_ms = self.end_at_ms.take_if(|_| position >= self.end);
        let records = &self.records[..self.records.partition_point(|record| record.offset < limit)];
        if position > self.position || current_at_ms.is_some() {
            self.restorer.apply(records, position, current_at_ms)?;
            self.position = position;
        }
        let count = records.len() as u64;
        self.records = Vec::new();
        Ok(count)
    }
}

fn extent_of(found: &Found, store: StoreId) -> Extent {
    found.logs.iter().find(|(known, _)| *known == store).map(|(_, extent)| *extent).unwrap_or_default()
}
