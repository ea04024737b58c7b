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
    pub is_source: bool,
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
        let log = application.store(store).log;
        let extent = extent_of(found, store);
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
        self.restorer.learn_time(found.at_ms);
        self.end = extent_of(found, self.store).end;
        self.end_at_ms = Some(found.at_ms);
    }

    /// Whether a standby task may continue after a later survey. It can have read beyond the end that the survey has.
    pub fn may_continue(&self, found: &Found) -> bool {
        let checkpoint = self.restorer.checkpoint();
        let extent = extent_of(found, self.store);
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

#[cfg(test)]
mod tests {
    use klamm_streams_task::Options;
    use klamm_streams_task::storage::{MemoryStorage, View};

    use super::super::extent::Shape;
    use super::*;
    use crate::data::{Store, Topic};
    use crate::dsl::builder::Builder;

    const STORE: StoreId = StoreId(0);

    struct Site {
        application: Arc<Application>,
        storage: Arc<MemoryStorage>,
    }

    impl Site {
        fn of(store: Store<String, String>) -> Site {
            let builder = Builder::new();
            let _table = builder.table(store, &Topic::new("input"));
            let plan = builder.build().unwrap().plan;
            Site {
                application: Arc::new(Application::new("app", plan, Options::default())),
                storage: Arc::default(),
            }
        }

        fn found(&self, start: i64, end: i64, at_ms: i64) -> Found {
            let topics =
                [(self.application.store(STORE).log.topic(), Shape { id: None, partitions: 1 })].into();
            Found { inputs: Vec::new(), logs: vec![(STORE, Extent { start, end })], topics, at_ms, resets: 0 }
        }

        fn open(&self, start: i64, end: i64, at_ms: i64) -> Changelog {
            let found = self.found(start, end, at_ms);
            Changelog::open(&self.application, (STORE, 0), self.storage.clone(), Some(100), &found).unwrap()
        }

        fn has(&self, offset: i64) -> bool {
            self.storage.get(offset.to_string().as_bytes()).unwrap().is_some()
        }
    }

    /// Each record has its offset as its key.
    fn read(changelog: &mut Changelog, offsets: &[i64], position: i64) -> u64 {
        changelog.records.extend(offsets.iter().map(|&offset| InputRecord {
            offset,
            key: Some(offset.to_string().into()),
            value: Some("value".into()),
            ..InputRecord::default()
        }));
        changelog.apply(Some(position)).unwrap()
    }

    #[test]
    fn a_restore_ends_by_position_and_the_next_reads_only_the_tail() {
        let site = Site::of(Store::new("table"));
        let mut changelog = site.open(3, 9, 0);
        assert_eq!((changelog.position(), read(&mut changelog, &[3, 5], 6), changelog.lag()), (3, 2, 3));
        read(&mut changelog, &[], 9);
        assert!(!changelog.is_read(Role::Active) && changelog.is_read(Role::Standby));
        assert_eq!((site.open(3, 12, 0).position(), site.has(5)), (9, true));
        assert_eq!((site.open(10, 12, 0).position(), site.has(5)), (10, false));
    }

    #[test]
    fn a_source_is_applied_only_before_its_committed_offset() {
        let site = Site::of(Store::new("table").restored_from_source());
        let mut changelog = site.open(0, 2, 0);
        assert_eq!(read(&mut changelog, &[1, 2, 3], 4), 1);
        assert_eq!((changelog.position(), site.has(1), site.has(2)), (2, true, false));
        assert!(!changelog.is_read(Role::Standby) && !changelog.may_continue(&site.found(0, 1, 0)));
        assert_eq!((site.open(0, 1, 0).position(), site.has(1)), (0, false));
    }

    #[test]
    fn state_counts_as_current_only_when_it_has_reached_an_end() {
        let site = Site::of(Store::new("table"));
        read(&mut site.open(0, 9, 1000), &[1], 2);
        let mut changelog = site.open(0, 9, 1090);
        read(&mut changelog, &[2], 3);
        assert!(site.has(1) && !changelog.may_continue(&site.found(0, 12, 1101)));
        read(&mut changelog, &[], 9);
        assert!(changelog.may_continue(&site.found(0, 12, 1101)));
        assert_eq!((site.open(0, 12, 1191).position(), site.has(1)), (0, false));
    }
}
