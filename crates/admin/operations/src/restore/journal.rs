//! What a run takes from the journal of earlier runs, and what it records there.

use std::collections::BTreeSet;
use std::ops::Range;

use klamm_base::Uuid;
use klamm_remote::backup;
use klamm_remote::backup::journal::{JOURNAL_OBJECT, Journal};
use klamm_remote::restore::Action;

use super::partition::PlannedPartition;
use super::survey::Survey;
use crate::Result;

/// How far a run has come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    Begun,
    /// The records and the group offsets are restored, except for those that have failed.
    Filled,
    Finished,
}

impl Survey {
    /// The topics that the cluster has, and that no interrupted restore has left.
    pub(super) fn topics_in_use(&self) -> BTreeSet<Uuid> {
        // The cluster's own backup has what clients have written since a restore from another one.
        let continues = !self.uses_own_backup() || self.journal.source == self.own;
        let topics = self.plan.topics.iter().filter(|topic| match topic.action {
            Action::Resume => !(continues && self.journal.begun.contains(&topic.key.id)),
            Action::Fill => self.journal.finished.contains(&topic.journal_id),
            Action::Restore | Action::CreateEmpty | Action::Keep => false,
        });
        topics.map(|topic| topic.key.id).collect()
    }

    /// Whether an earlier run has finished the topic with this id in the store.
    pub(super) fn is_finished(&self, id: Uuid) -> bool {
        let copy = self.plan.topics.iter().find(|topic| topic.is_copy && topic.key.id == id);
        self.journal.finished.contains(&copy.map_or(id, |topic| topic.journal_id))
    }

    /// The names of the topics that were restored from this backup, and deleted afterwards.
    pub(super) fn deleted_since_restore(&self) -> Vec<String> {
        let backup = self.backup.iter().filter(|_| !self.uses_own_backup());
        let restored =
            backup.flat_map(|it| &it.cluster.topics).filter(|it| self.journal.finished.contains(&it.id));
        restored
            .map(|topic| topic.name.clone())
            .filter(|name| !self.target.topics.contains_key(name))
            .collect()
    }

    /// Whether this run or an interrupted one adds records to the partition, or creates it.
    pub(super) fn changes(&self, partition: &PlannedPartition) -> bool {
        let id = partition.name.id;
        partition.gets_records()
            || !self.in_use.contains(&id.topic_id)
            || self.journal.repaired.contains_key(&id)
    }

    /// The offsets that come from the store. Transactions that begin elsewhere belong to running producers.
    pub(super) fn restored_offsets(&self, partition: &PlannedPartition) -> Range<i64> {
        let id = partition.name.id;
        let start = if self.in_use.contains(&id.topic_id) { partition.appends_from } else { 0 };
        match self.journal.repaired.get(&id) {
            Some(earlier) if partition.gets_records() => earlier.start.min(start)..partition.offsets.end,
            Some(earlier) => earlier.clone(),
            None => start..partition.offsets.end,
        }
    }

    /// Records a stage in the backup `own`.
    pub(super) async fn write_journal(&self, own: Uuid, stage: Stage) -> Result<()> {
        let journal = self.journal_at(stage, crate::now_ms());
        let is_unchanged = self.journal_at(Stage::Begun, 0) == Journal::default();
        if self.brokers.are_read_only() || is_unchanged {
            return Ok(());
        }
        let key = backup::key(&self.store.layout, own, JOURNAL_OBJECT);
        self.store.put(key, journal.encode().into_object(crate::now_ms())).await
    }

    fn journal_at(&self, stage: Stage, now_ms: i64) -> Journal {
        let is_finished = stage == Stage::Finished;
        let mut journal = self.journal.clone();
        let topics = self.plan.topics.iter().filter(|topic| topic.action.has_records());
        for id in topics.filter(|topic| !self.in_use.contains(&topic.key.id)).map(|topic| topic.journal_id) {
            journal.at_ms = self.at_ms.filter(|_| !is_finished);
            journal.deleted.retain(|(other, _)| *other != id);
            let deleted_ms =
                self.backup.as_ref().and_then(|backup| backup.undeleted.get(&id)).filter(|_| !is_finished);
            journal.deleted.extend(deleted_ms.map(|deleted_ms| (id, *deleted_ms)));
            journal.source = self.backup.as_ref().map(|backup| backup.id);
            journal.cut_ms = self.cutting.as_ref().map(|cutting| cutting.saved.time_ms);
            journal.begun.remove(&id);
            journal.finished.remove(&id);
            let state = if is_finished { &mut journal.finished } else { &mut journal.begun };
            state.insert(id);
            if !self.uses_own_backup() {
                journal.is_filling = stage == Stage::Begun;
                journal.filled_ms = now_ms;
            }
        }
        for topic in self.plan.topics.iter().filter(|topic| topic.is_copy) {
            let ids = vec![topic.journal_id, topic.target.id];
            journal.copies.retain(|other| *other != ids);
            journal.copies.push(ids);
        }
        if !self.uses_own_backup() {
            journal.left_out.extend(self.backup.iter().flat_map(|backup| &backup.deleted));
        }
        for partition in
            self.partitions.iter().filter(|it| self.uses_own_backup() && !it.is_copy && self.changes(it))
        {
            if is_finished {
                journal.repaired.remove(&partition.name.id);
            } else {
                journal.repaired.insert(partition.name.id, self.restored_offsets(partition));
            }
        }
        for partition in self.partitions.iter().filter(|it| !it.is_copy && self.changes(it)) {
            let id = partition.name.id;
            journal.gaps.retain(|(other, _)| *other != id);
            journal.gaps.extend(partition.gaps.iter().filter(|_| !is_finished).map(|gap| (id, gap.clone())));
        }
        if is_finished && !journal.finished.is_empty() {
            journal.is_complete |= self.is_complete;
            journal.has_acls |= !self.acls.is_empty();
            journal.has_settings |= self.settings.counts() != (0, 0, 0);
        }
        journal
    }
}
