//! Decides which `-stray` directories are safe to delete. Without evidence, a directory is kept.
//!
//! Equal topic ids, offsets and leader epochs do not prove that a partition has the same records: after a loss of metadata,
//! it may have been added again and filled with others. So the checksum of the directory's last batch is compared with that
//! of the leader's. Logs that share a batch share their history up to it.

use klamm_client_core::{Cluster, TopicPartition};
use klamm_records::BatchHeader;

use super::{METADATA_TOPIC, Stray, Verdict, requests};
use crate::Result;
use crate::brokers::layout::{Layout, TopicLayout};
use crate::brokers::offsets::{self, OffsetRange};

/// A verdict and its reason.
type Judgement = (Verdict, String);

/// The next step for a directory, by the metadata alone.
enum Step<'a> {
    Done(Judgement),
    Compare { topic: &'a TopicLayout, leader: i32 },
}

fn keep(reason: impl Into<String>) -> Judgement {
    (Verdict::Keep, reason.into())
}

/// Gives each directory its verdict.
pub async fn judge(cluster: &Cluster, layout: &Layout, strays: &mut [Stray]) {
    for index in 0..strays.len() {
        let stray = &strays[index];
        let (verdict, reason) = match by_metadata(stray, strays, layout) {
            Step::Done(judgement) => judgement,
            Step::Compare { topic, leader } => compare(cluster, layout, stray, topic, leader)
                .await
                .unwrap_or_else(|fault| keep(format!("cannot compare it with its partition: {fault}"))),
        };
        let is_copied = verdict == Verdict::Copied;
        // Only the last batch is compared, and nothing has read the earlier ones of a restored directory yet.
        let (verdict, reason) = match is_copied && has_one_replica_elsewhere(stray, layout) {
            true => keep("its partition has its records, but only one replica; add more first"),
            false => (verdict, reason),
        };
        strays[index].is_copied = is_copied;
        strays[index].verdict = verdict;
        strays[index].reason = reason;
    }
}

fn has_one_replica_elsewhere(stray: &Stray, layout: &Layout) -> bool {
    let topics = layout.topics.values().filter(|topic| topic.id == stray.id());
    let partition = topics.flat_map(|topic| &topic.partitions).find(|it| it.index == stray.partition);
    partition.is_some_and(|it| it.replicas.len() == 1 && !it.replicas.contains(&stray.broker))
}

fn by_metadata<'a>(stray: &Stray, all: &[Stray], layout: &'a Layout) -> Step<'a> {
    // Its snapshots may have all the metadata, even if its segments are empty.
    if stray.topic == METADATA_TOPIC {
        return Step::Done(keep("it is an old metadata log; delete it by name when it is no longer needed"));
    }
    let topic = layout.topics.values().find(|topic| stray.topic_id.is_some() && topic.id == stray.id());
    let partition = topic.and_then(|topic| topic.partitions.iter().find(|it| it.index == stray.partition));
    if stray.found.is_topic_deleted && topic.is_none() {
        return Step::Done((Verdict::TopicDeleted, "its topic was deleted".to_owned()));
    }
    if let Some(problem) = &stray.found.problem {
        return Step::Done(keep(problem));
    }
    // An empty directory of a lost partition still tells a restore the number of partitions, and the next offset.
    let has_siblings = || all.iter().any(|other| other.id() == stray.id() && other.has_records());
    let is_needed =
        partition.is_none() && stray.topic_id.is_some() && (stray.end_offset > 0 || has_siblings());
    if !stray.has_records() && !is_needed {
        return Step::Done((Verdict::Empty, "it has no records".to_owned()));
    }
    let Some((topic, partition)) = topic.zip(partition) else {
        return Step::Done(keep(why_unknown(stray, topic, layout)));
    };
    let is_in_sync =
        partition.offline.is_empty() && partition.replicas.iter().all(|id| partition.isr.contains(id));
    match partition.leader {
        Some(leader) if is_in_sync => Step::Compare { topic, leader },
        _ => Step::Done(keep("not all replicas of its partition are in sync")),
    }
}

fn why_unknown(stray: &Stray, topic: Option<&TopicLayout>, layout: &Layout) -> &'static str {
    if topic.is_some() {
        "its topic has no such partition; it may be the only copy"
    } else if stray.topic_id.is_none() {
        "it has no topic id; it may be the only copy"
    } else if layout.topics.contains_key(stray.topic.as_str()) {
        "the topic of this name has another id; it may be the only copy"
    } else {
        "its topic is unknown, and no deletion is on record; it may be the only copy"
    }
}

async fn compare(
    cluster: &Cluster,
    layout: &Layout,
    stray: &Stray,
    topic: &TopicLayout,
    leader: i32,
) -> Result<Judgement> {
    let id = TopicPartition::new(topic.name.clone(), stray.partition);
    for range in offsets::ranges(cluster, layout, &[id]).await.into_values() {
        if let Some(judgement) = by_offsets(stray, range?) {
            return Ok(judgement);
        }
    }
    let batch = requests::batch_at(cluster, leader, topic, stray.partition, stray.end_offset - 1).await?;
    Ok(by_last_batch(stray, batch.as_ref()))
}

/// `None` if the partition has the directory's last offset.
fn by_offsets(stray: &Stray, range: OffsetRange) -> Option<Judgement> {
    if range.end < stray.end_offset {
        Some(keep(format!("it reaches offset {}, and its partition only {}", stray.end_offset, range.end)))
    } else if range.start < stray.end_offset {
        None
    } else if stray.found.records.is_expired {
        Some((Verdict::Expired, "its records are beyond the retention of its topic".to_owned()))
    } else {
        Some(keep("its partition has deleted these offsets, so the records cannot be compared"))
    }
}

fn by_last_batch(stray: &Stray, batch: Option<&BatchHeader>) -> Judgement {
    let own = &stray.found.records;
    let is_same = batch.is_some_and(|batch| {
        batch.base_offset == own.last_batch_offset
            && batch.partition_leader_epoch == own.last_leader_epoch
            && i64::from(batch.crc) == own.last_checksum
    });
    if is_same {
        (Verdict::Copied, "all replicas of its partition are in sync and have its last batch".to_owned())
    } else {
        keep(format!(
            "its partition has other records at offset {}, or has compacted them",
            stray.end_offset - 1
        ))
    }
}

#[cfg(test)]
pub mod tests {
    use std::collections::BTreeMap;

    use klamm_base::Uuid;
    use klamm_records::{BatchBuilder, BatchOptions, Scratch};
    use klamm_wire::describe_log_dirs::{StrayDirectory, StrayRecords};

    use super::*;
    use crate::brokers::layout::PartitionLayout;

    pub const ID: Uuid = Uuid([7; 16]);

    /// A directory of the topic `t`.
    pub fn stray(broker: i32, partition_index: i32, last_leader_epoch: i32, end_offset: i64) -> Stray {
        let records = StrayRecords {
            end_offset,
            last_leader_epoch,
            last_batch_offset: end_offset - 1,
            ..Default::default()
        };
        let name = format!("t-{partition_index}.{broker}-stray");
        let topic = "t".to_owned();
        let found =
            StrayDirectory { name, topic, partition_index, topic_id: ID, records, ..Default::default() };
        Stray::new(broker, "/data", found)
    }

    /// The brokers 1 and 2 with the topic `t`, whose only partition is on both.
    pub fn layout(id: Uuid, isr: &[i32]) -> Layout {
        let partition = PartitionLayout {
            leader: Some(1),
            replicas: vec![1, 2],
            isr: isr.to_vec(),
            ..Default::default()
        };
        let topic = TopicLayout { name: "t".into(), id, is_internal: false, partitions: vec![partition] };
        Layout {
            brokers: [(1, None), (2, None)].into(),
            topics: [("t".into(), topic)].into(),
            refused: BTreeMap::new(),
        }
    }

    /// The verdict on the first directory; `None` if it depends on the leader's records.
    fn verdict(all: &[Stray], layout: &Layout) -> Option<Verdict> {
        match by_metadata(&all[0], all, layout) {
            Step::Done((verdict, _)) => Some(verdict),
            Step::Compare { .. } => None,
        }
    }

    #[test]
    fn only_a_partition_with_the_same_id_and_all_replicas_in_sync_is_compared() {
        let full = [stray(1, 0, 0, 5)];
        assert_eq!(verdict(&full, &layout(ID, &[1, 2])), None);
        assert_eq!(verdict(&full, &layout(ID, &[1])), Some(Verdict::Keep));
        assert_eq!(verdict(&full, &layout(Uuid([8; 16]), &[1, 2])), Some(Verdict::Keep));
        assert_eq!(verdict(&[stray(1, 1, 0, 5)], &layout(ID, &[1, 2])), Some(Verdict::Keep));
        let mut damaged = full;
        damaged[0].found.problem = Some("unreadable".to_owned());
        assert_eq!(verdict(&damaged, &layout(ID, &[1, 2])), Some(Verdict::Keep));
    }

    #[test]
    fn an_unknown_topic_needs_the_record_of_its_deletion() {
        let unknown = layout(Uuid([8; 16]), &[1, 2]);
        let mut deleted = [stray(1, 0, 0, 5)];
        deleted[0].found.is_topic_deleted = true;
        assert_eq!(verdict(&deleted, &unknown), Some(Verdict::TopicDeleted));
        assert_eq!(verdict(&deleted, &layout(ID, &[1])), Some(Verdict::Keep), "the topic is back");
        assert_eq!(verdict(&[stray(1, 1, -1, 0)], &unknown), Some(Verdict::Empty));
        assert_eq!(verdict(&[stray(1, 1, -1, 0), stray(1, 0, 0, 5)], &unknown), Some(Verdict::Keep));
    }

    #[test]
    fn an_old_metadata_log_is_kept_even_without_records() {
        let mut old = [stray(1, 0, -1, 0)];
        old[0].topic = METADATA_TOPIC.to_owned();
        assert_eq!(verdict(&old, &layout(Uuid([8; 16]), &[1, 2])), Some(Verdict::Keep));
    }

    #[test]
    fn the_partition_must_reach_as_far() {
        let verdict =
            |stray: &Stray, start, end| by_offsets(stray, OffsetRange { start, end }).map(|it| it.0);
        let mut stray = stray(1, 0, 0, 5);
        assert_eq!(verdict(&stray, 0, 4), Some(Verdict::Keep));
        assert_eq!(verdict(&stray, 4, 5), None);
        assert_eq!(verdict(&stray, 5, 9), Some(Verdict::Keep));
        stray.found.records.is_expired = true;
        assert_eq!(verdict(&stray, 5, 9), Some(Verdict::Expired));
    }

    #[test]
    fn other_records_at_the_same_offset_and_epoch_are_no_copy() {
        let header = |value: &[u8]| {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.append(0, None, Some(value), &[]).expect("a small record fits");
            BatchHeader::parse(&builder.build(&mut Scratch::new())).expect("a batch")
        };
        let own = header(b"a");
        let mut stray = stray(1, 0, own.partition_leader_epoch, 1);
        stray.found.records.last_checksum = own.crc.into();
        assert_eq!(by_last_batch(&stray, Some(&own)).0, Verdict::Copied);
        assert_eq!(by_last_batch(&stray, Some(&header(b"b"))).0, Verdict::Keep);
        assert_eq!(by_last_batch(&stray, None).0, Verdict::Keep);
    }
}
