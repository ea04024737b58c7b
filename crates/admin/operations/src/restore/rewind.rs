//! Sets groups back to their offsets at an earlier time, as after a wrong reset. Their topics stay as they are.

use std::collections::BTreeMap;

use klamm_client_core::{Cluster, TopicPartition};
use klamm_recovery::progress::Progress as GroupProgress;
use klamm_remote::METADATA_TOPIC;
use klamm_remote::restore::{Recovery, StableEnds};
use serde::Serialize;

use super::backup::{self, Backup, BackupChoice};
use super::store::Reader;
use super::survey::Restore;
use crate::brokers::layout::Layout;
use crate::brokers::permission::refusal;
use crate::brokers::positions::{self, Position, Positions};
use crate::brokers::workers::Progress;
use crate::groups::read;
use crate::units::time_text;
use crate::{Fault, FaultKind, LocalBoxFuture, Mode, Result};

#[derive(Clone, Debug, Default, Serialize)]
pub struct Rewound {
    /// The time of the saved offsets.
    pub time_ms: Option<i64>,
    pub offsets: Vec<RewoundOffset>,
    pub warnings: Vec<String>,
}

#[derive(Clone, Debug, Serialize)]
pub struct RewoundOffset {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    /// Null if the group has none.
    pub from: Option<i64>,
    pub to: i64,
}

impl Restore {
    /// Changes no group unless all can be changed.
    ///
    /// # Errors
    /// The backup lacks the time or a group, or a group has members.
    pub fn rewind<'a>(
        &'a self,
        cluster: &'a Cluster,
        groups: &'a [String],
        mode: Mode,
        progress: Progress<'a>,
    ) -> LocalBoxFuture<'a, Result<Rewound>> {
        Box::pin(async move {
            let store = Reader::new(&self.store)?;
            let layout = Layout::all(cluster).await?;
            let own = layout.topics.get(METADATA_TOPIC).map(|topic| topic.id);
            let choice =
                own.filter(|_| self.backup == BackupChoice::Only).map_or(self.backup, BackupChoice::Id);
            let ids = Backup::ids(&store, progress).await?;
            let found = Backup::find(&store, &ids, choice, (None, &Default::default()), false).await?;
            let mut backup = found.ok_or_else(|| backup::missing(&store))?;
            backup.load_documents(&store, self.selection.at_ms, progress).await?;
            let saved = Recovery::choose(&backup.points, &StableEnds::new());
            let (present, _) = read::all(cluster).await?;

            let mut outcome =
                Rewound { time_ms: saved.point.map(|point| point.time_ms), ..Rewound::default() };
            let mut changes = Vec::new();
            for group in groups {
                let own = present.iter().find(|it| it.id == *group);
                if own.is_some_and(|own| !own.members().is_empty()) {
                    let text = format!("nothing has changed: group {group} has members");
                    return Err(Fault::new(FaultKind::Conflict, text).with_remedy("Stop them first."));
                }
                let earlier_warnings = outcome.warnings.len();
                let positions = self.positions_of(group, (&backup, &saved), &layout, &mut outcome.warnings);
                if positions.is_empty() && outcome.warnings.len() > earlier_warnings {
                    let causes = outcome.warnings[earlier_warnings..].join("; ");
                    return Err(Fault::not_found(format!("nothing has changed: {causes}")));
                }
                if positions.is_empty() {
                    let time = time_text(backup.until_ms);
                    let text =
                        format!("nothing has changed: the backup has no offsets of group {group} at {time}");
                    return Err(Fault::not_found(text)
                        .with_remedy("It has only those in topics whose records are saved."));
                }
                outcome.offsets.extend(positions.iter().map(|(id, position)| RewoundOffset {
                    group: group.clone(),
                    topic: id.topic.to_string(),
                    partition: id.partition,
                    from: own.and_then(|own| own.partition(id)?.offset),
                    to: position.progress.start(),
                }));
                changes.push((group, saved.share_offsets.0.contains_key(group), positions));
            }
            for (group, is_share_group, positions) in changes.into_iter().filter(|_| !mode.is_dry_run()) {
                positions::set(cluster, group, is_share_group, &positions).await.map_err(|fault| {
                    refusal(
                        fault,
                        format!("cannot set the offsets of group {group}"),
                        "Read on the group and its topics",
                    )
                })?;
            }
            Ok(outcome)
        })
    }

    /// The saved offsets of a group in the selected topics that still exist.
    fn positions_of(
        &self,
        group: &str,
        (backup, saved): (&Backup, &Recovery<'_>),
        layout: &Layout,
        warnings: &mut Vec<String>,
    ) -> Positions {
        let names = BTreeMap::from_iter(layout.topics.values().map(|topic| (topic.id, &topic.name)));
        let of_queue = saved.share_offsets.0.get(group);
        let mut positions = Positions::new();
        for (topic_id, all) in of_queue.or(saved.offsets.0.get(group)).into_iter().flatten() {
            let Some(topic) = names.get(topic_id) else {
                let deleted = backup
                    .cluster
                    .topics
                    .iter()
                    .find(|it| it.id == *topic_id && self.selection.includes(&it.name));
                warnings.extend(deleted.map(|topic| {
                    format!("group {group} had offsets in {}, which was deleted since; `klamm group reset` sets those in a topic that has replaced it", topic.name)
                }));
                continue;
            };
            for it in all.iter().filter(|_| self.selection.includes(topic)) {
                let progress =
                    GroupProgress::parse(it.offset, if of_queue.is_some() { &it.metadata } else { "" });
                let position = Position { progress, metadata: it.metadata.clone() };
                positions.insert(TopicPartition::new(topic.as_ref(), it.partition), position);
            }
        }
        positions
    }
}
