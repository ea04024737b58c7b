//! Decides whether a new leader continues the copy that it finds.
//!
//! It usually does. But after an unclean election, and on restored disks, the backup has records that the log lacks. It is
//! left alone while `klamm restore` can still add them, and is replaced when the log has got other records.

use std::collections::BTreeSet;

use klamm_base::Uuid;
use klamm_log::epochs::EpochEntry;
use klamm_node_data::partitions::Partition;
use klamm_node_data::partitions::tiered::Tiered;
use klamm_node_host::events::RemoteFault;
use klamm_remote::RemoteSegments;
use klamm_remote::backup::log::Head;
use klamm_remote::restore::Inventory;

use super::context::Backup;
use super::reading;

/// Whether the log has the records of the copy with this head. `segments` is the current catalogue of a tiered partition.
///
/// # Errors
/// [`RemoteFault::BehindBackup`] while the log is shorter, and has no newer records.
pub async fn continues(
    head: &Head,
    partition: &Partition,
    replica: &Tiered,
    segments: Option<&RemoteSegments>,
) -> Result<bool, RemoteFault> {
    let log_end = replica.history.log_end;
    let end = head.end.min(log_end);
    let view = replica.view.clone();
    let last = partition.directory.reads.run_own(move || reading::batch_before(&view, end)).await?;
    if log_end < head.end {
        // The batches that a restore appends have this leader's epoch too, but old times. A marker needs no
        // client, because transactions on restored disks time out.
        let has_newer = last.filter(|batch| !batch.attributes.is_control()).is_some_and(|batch| {
            Some(batch.partition_leader_epoch) >= partition.led_since() && batch.max_timestamp > head.time_ms
        });
        return if has_newer { Ok(false) } else { Err(RemoteFault::BehindBackup(log_end..head.end)) };
    }
    let last_epoch =
        |epochs: &[EpochEntry]| epochs.iter().rfind(|it| it.start_offset < end).map(|it| it.epoch);
    let has_other_epoch = end > replica.log_start.max(head.log_start)
        && last_epoch(&head.epochs) != last_epoch(&replica.history.epochs);
    let may_be_compacted = replica.config.compact && end <= replica.view.written().segment_base_offset;
    let has_other_batch =
        !may_be_compacted && last.zip(head.last_crc).is_some_and(|(batch, crc)| batch.crc != crc);
    let lacks_segment = segments.zip(head.last_segment).is_some_and(|(known, (id, end))| {
        end > replica.log_start.max(known.deleted_end) && known.get(id).is_none()
    });
    Ok(!has_other_epoch && !has_other_batch && !lacks_segment)
}

/// The segments in the store, as their starts and ids.
pub async fn stored_segments(
    backup: &Backup,
    known: &RemoteSegments,
) -> Result<Vec<(i64, Uuid)>, RemoteFault> {
    let layout = &backup.storage.layout;
    let folder = layout.folder(&known.partition);
    let mut inventory = Inventory::default();
    for name in backup.list(folder.clone()).await? {
        inventory.add(layout, &format!("{folder}{name}"), 0);
    }
    let segments = inventory.topics.into_values().flat_map(|partitions| partitions.into_values()).flatten();
    Ok(segments.map(|segment| (segment.start, segment.id)).collect())
}

/// Those of the `stored` segments that the catalogue, which was read after the listing, does not name although the
/// cluster has their first offset elsewhere or has not reached it. Others may fill gaps of a damaged catalogue.
pub fn abandoned(stored: Vec<(i64, Uuid)>, known: &RemoteSegments, replica: &Tiered) -> Vec<Uuid> {
    let named = BTreeSet::from_iter(known.iter().map(|segment| segment.id));
    let is_replaced =
        |start| start >= replica.view.log_start() || replica.history.extent_at(known, start).is_some();
    let abandoned = stored.into_iter().filter(|(start, id)| !named.contains(id) && is_replaced(*start));
    abandoned.map(|(_, id)| id).collect()
}
