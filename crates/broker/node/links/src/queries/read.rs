//! Reads batches of a source for `klamm link verify`, which has neither the link's secrets nor, perhaps, a route to the
//! source.

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_link::fault::{Fault, SourceFault};
use klamm_link::topic::TopicLink;
use klamm_metadata::ApiError;
use klamm_wire::ApiKey;
use klamm_wire::link::{SourceBatches, SourceRead};

use crate::Links;
use crate::source::offsets::{self, Place};
use crate::source::records::{self, Read};
use crate::source::{topic_fault, topics};
use crate::state::RunningLink;

/// Maximum size of one fetch.
const BYTES_MAX: i32 = 8 << 20;
/// Number of attempts after errors that usually pass, and the pause between them.
const ATTEMPTS: u32 = 10;
const PAUSE_MS: i64 = 300;
/// Number of fetches without a batch after which the partition ends in a gap.
const EMPTY_FETCHES: u32 = 2;

pub async fn run(links: &Links, link: &RunningLink, read: &SourceRead) -> Result<SourceBatches, ApiError> {
    let name = &link.definition.name;
    let topic = TopicLink::of(links.common.image.get().configs.topic(&read.topic));
    if !topic.is_some_and(|topic| topic.is_of(&link.definition)) {
        let message = format!("The topic {} does not belong to the link {name}.", read.topic);
        return Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, message));
    }
    let is_compacted = links.common.topic_config(&links.common.image.get(), &read.topic).cleanup_compact;
    let mut result = attempt(link, read, is_compacted).await;
    for _ in 1..ATTEMPTS {
        if !matches!(
            result,
            Err(Fault::Refused { .. } | Fault::Source { fault: SourceFault::Disconnected, .. })
        ) {
            break;
        }
        links.common.sleep(PAUSE_MS).await;
        result = attempt(link, read, is_compacted).await;
    }
    Ok(result.unwrap_or_else(|fault| SourceBatches {
        fault: fault.report(name, &read.topic),
        ..Default::default()
    }))
}

async fn attempt(link: &RunningLink, read: &SourceRead, is_compacted: bool) -> Result<SourceBatches, Fault> {
    let refused = |error| topic_fault(ApiKey::Fetch, &read.topic, error);
    let listing = topics::some(&link.source, vec![read.topic.clone()]).await?;
    let (leader, address) = listing.leader(&read.topic, read.partition)?;
    let topic_id = listing.topic(&read.topic).map(|topic| topic.id).unwrap_or_default();
    let broker = link.source.broker(address).await?;
    let place = Place { topic: read.topic.clone(), index: read.partition, leader_epoch: leader.epoch };
    let span = offsets::spans(&broker, std::slice::from_ref(&place)).await?.pop();
    let span = span.ok_or_else(|| refused(ErrorCode::OffsetNotAvailable))??;
    let offset = read.offset.max(span.log_start);
    let fetch =
        Read { topic_id, offset, max_bytes: read.max_bytes.min(BYTES_MAX), may_be_remote: !is_compacted };
    let lacks_batch = |records: &Bytes| read.max_bytes > 0 && offset < span.watermark && records.is_empty();
    let mut records = Bytes::new();
    for _ in 0..EMPTY_FETCHES {
        if lacks_batch(&records) {
            let piece = records::fetch_alone(&broker, &place, fetch).await?;
            records = piece.unwrap_or(Err(ErrorCode::ThrottlingQuotaExceeded)).map_err(refused)?.records;
        }
    }
    if lacks_batch(&records) && !is_compacted {
        return Err(Fault::NoBatch { offset });
    }
    Ok(SourceBatches {
        log_start: span.log_start,
        high_watermark: span.watermark,
        records,
        ..Default::default()
    })
}
