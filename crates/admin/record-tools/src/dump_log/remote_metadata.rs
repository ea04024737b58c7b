//! Records of `__remote_log_metadata`: segments in remote storage (Kafka: `RemoteLogMetadataSerde`, and `toString` of what
//! it returns).

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_base::codec::{DecodeError, Message, Reader};
use klamm_metadata::records::{
    RemoteLogSegmentMetadataRecord, RemoteLogSegmentMetadataSnapshotRecord,
    RemoteLogSegmentMetadataUpdateRecord, RemotePartitionDeleteMetadataRecord,
};

use super::metadata_json::{unknown_frame, unknown_type};
use super::records::Entry;

const FRAME_VERSION: u32 = 1;

const SEGMENT_STATES: [&str; 4] =
    ["COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED", "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED"];
const DELETE_STATES: [&str; 3] =
    ["DELETE_PARTITION_MARKED", "DELETE_PARTITION_STARTED", "DELETE_PARTITION_FINISHED"];

/// The record as text, or an error message.
pub fn read(record: &Entry<'_>) -> String {
    let value = Bytes::copy_from_slice(record.value.unwrap_or_default());
    text(value).unwrap_or_else(|why| format!("Error at offset {}, skipping. {why}", record.offset))
}

fn text(value: Bytes) -> Result<String, String> {
    let mut reader = Reader::new(value);
    let mut number = |name| reader.unsigned_varint().map_err(|_| format!("Error while reading {name}"));
    let frame = number("frame version")?;
    if frame != FRAME_VERSION {
        return Err(unknown_frame(frame));
    }
    let id = number("type")?;
    let version = number("version")?;
    let version = i16::try_from(version).map_err(|_| "Value for version was too large.")?;
    let text = match id {
        0 => segment(&Message::decode(&mut reader, version).map_err(explain)?)?,
        1 => update(&Message::decode(&mut reader, version).map_err(explain)?)?,
        2 => deletion(&Message::decode(&mut reader, version).map_err(explain)?)?,
        3 => snapshot(&Message::decode(&mut reader, version).map_err(explain)?)?,
        _ => return Err(unknown_type(id)),
    };
    match reader.remaining() {
        0 => Ok(text),
        count => Err(format!("Found {count} byte(s) of garbage after {id}")),
    }
}

fn explain(fault: DecodeError) -> String {
    fault.to_string()
}

fn segment(record: &RemoteLogSegmentMetadataRecord) -> Result<String, String> {
    let id = &record.remote_log_segment_id;
    let topic = &id.topic_id_partition;
    let RemoteLogSegmentMetadataRecord { start_offset, end_offset, broker_id, max_timestamp_ms, .. } = record;
    let RemoteLogSegmentMetadataRecord { event_timestamp_ms, segment_size_in_bytes, .. } = record;
    Ok(format!(
        "RemoteLogSegmentMetadata{{remoteLogSegmentId={}, startOffset={start_offset}, endOffset={end_offset}, \
         brokerId={broker_id}, maxTimestampMs={max_timestamp_ms}, eventTimestampMs={event_timestamp_ms}, \
         segmentLeaderEpochs={}, segmentSizeInBytes={segment_size_in_bytes}, customMetadata={}, state={}, txnIdxEmpty={}}}",
        segment_id(&partition(topic.id, &topic.name, topic.partition), id.id),
        epochs(record.segment_leader_epochs.iter().map(|epoch| (epoch.leader_epoch, epoch.offset))),
        custom(record.custom_metadata.as_ref()),
        state(&SEGMENT_STATES, record.remote_log_segment_state)?,
        record.txn_index_empty,
    ))
}

fn update(record: &RemoteLogSegmentMetadataUpdateRecord) -> Result<String, String> {
    let id = &record.remote_log_segment_id;
    let topic = &id.topic_id_partition;
    let time = record.event_timestamp_ms;
    let broker = record.broker_id;
    Ok(format!(
        "RemoteLogSegmentMetadataUpdate{{remoteLogSegmentId={}, customMetadata={}, state={}, eventTimestampMs={time}, \
         brokerId={broker}}}",
        segment_id(&partition(topic.id, &topic.name, topic.partition), id.id),
        custom(record.custom_metadata.as_ref()),
        state(&SEGMENT_STATES, record.remote_log_segment_state)?,
    ))
}

fn deletion(record: &RemotePartitionDeleteMetadataRecord) -> Result<String, String> {
    let topic = &record.topic_id_partition;
    let time = record.event_timestamp_ms;
    let broker = record.broker_id;
    Ok(format!(
        "RemotePartitionDeleteMetadata{{topicPartition={}, state={}, eventTimestampMs={time}, brokerId={broker}}}",
        partition(topic.id, &topic.name, topic.partition),
        state(&DELETE_STATES, record.remote_partition_delete_state)?,
    ))
}

fn snapshot(record: &RemoteLogSegmentMetadataSnapshotRecord) -> Result<String, String> {
    let RemoteLogSegmentMetadataSnapshotRecord { segment_id, start_offset, end_offset, .. } = record;
    let RemoteLogSegmentMetadataSnapshotRecord { max_timestamp_ms, segment_size_in_bytes, .. } = record;
    Ok(format!(
        "RemoteLogSegmentMetadataSnapshot{{segmentId={segment_id}, startOffset={start_offset}, endOffset={end_offset}, \
         maxTimestampMs={max_timestamp_ms}, segmentLeaderEpochs={}, segmentSizeInBytes={segment_size_in_bytes}, \
         customMetadata={}, state={}, txnIdxEmpty={}}}",
        epochs(record.segment_leader_epochs.iter().map(|epoch| (epoch.leader_epoch, epoch.offset))),
        custom(record.custom_metadata.as_ref()),
        state(&SEGMENT_STATES, record.remote_log_segment_state)?,
        record.txn_index_empty,
    ))
}

fn partition(topic_id: Uuid, topic: &str, partition: i32) -> String {
    format!("{topic_id}:{topic}-{partition}")
}

fn segment_id(partition: &str, id: Uuid) -> String {
    format!("RemoteLogSegmentId{{topicIdPartition={partition}, id={id}}}")
}

/// `TreeMap.toString`.
fn epochs(epochs: impl Iterator<Item = (i32, i64)>) -> String {
    let sorted: BTreeMap<i32, i64> = epochs.collect();
    let entries: Vec<String> = sorted.iter().map(|(epoch, offset)| format!("{epoch}={offset}")).collect();
    format!("{{{}}}", entries.join(", "))
}

fn custom(metadata: Option<&Bytes>) -> String {
    metadata.map_or_else(
        || "Optional.empty".to_owned(),
        |bytes| format!("Optional[CustomMetadata{{{} bytes}}]", bytes.len()),
    )
}

fn state(names: &[&'static str], id: i8) -> Result<&'static str, String> {
    let known = usize::try_from(id).ok().and_then(|id| names.get(id));
    known.copied().ok_or_else(|| "state can not be null".to_owned())
}
