//! One page of records, and one record.

use std::time::{Duration, Instant};

use klamm_client_core::Cluster;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_operations::brokers::ask::{Missing, TIME_LIMIT};
use klamm_operations::{Fault, LocalBoxFuture, Result};
use schemars::JsonSchema;
use serde::Serialize;

use super::scan::Scan;
use super::source::Source;
use crate::content::schemas::Schemas;
use crate::content::view::RecordView;
use crate::selection::{Order, Selection};

const LIMIT_DEFAULT: usize = 50;
const LIMIT_MAX: usize = 500;
/// Maximum work and time for one page. After either, the page is returned although it is not full.
const COST_MAX: usize = 32 << 20;
const TIME_MAX: Duration = Duration::from_millis(400);

#[derive(Debug, Serialize, JsonSchema)]
pub struct RecordPage {
    /// Previews, in the order of reading. A request does a bounded amount of work, so there may be fewer than `limit`, or
    /// none, although more match.
    pub records: Vec<RecordView>,
    pub older: Continuation,
    pub newer: Continuation,
    /// Number of offsets that this request has passed.
    pub scanned: i64,
    /// Partitions that could not be read. The cursors continue them when they are back.
    pub missing: Vec<Missing>,
    /// How the filter was read.
    pub filter: Option<String>,
}

/// What is on one side of a page.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Continuation {
    /// Reads away from the page, beginning next to it.
    pub cursor: String,
    /// Number of offsets; 0 at the end. Compaction, transactions and filters leave fewer records.
    pub remaining: i64,
}

/// # Errors
/// The selection is invalid, the topic does not exist, or the user may not read it.
pub fn page<'a>(
    cluster: &'a Cluster,
    schemas: Schemas,
    selection: &'a Selection,
) -> LocalBoxFuture<'a, Result<RecordPage>> {
    Box::pin(async move {
        let limit = selection.limit.unwrap_or(LIMIT_DEFAULT).clamp(1, LIMIT_MAX);
        let mut scan =
            Scan::open(Source::open(cluster, selection, TIME_LIMIT).await?, schemas, limit).await?;
        let order = scan.order();
        let mut records = Vec::new();
        let began = Instant::now();
        let behind =
            Continuation { cursor: scan.cursor_behind(), remaining: scan.offsets_towards(order.reversed()) };
        let offsets = scan.offsets_towards(order);
        while records.len() < limit
            && !(scan.work.has_advanced && (scan.work.cost > COST_MAX || began.elapsed() > TIME_MAX))
            && let Some(found) = scan.next(limit - records.len()).await?
        {
            records.extend(RecordView::previews(&found, scan.decoder()).await);
        }
        let ahead = Continuation { cursor: scan.cursor(), remaining: scan.offsets_towards(order) };
        let scanned = offsets - ahead.remaining;
        let (older, newer) = if order == Order::Newest { (ahead, behind) } else { (behind, ahead) };
        Ok(RecordPage {
            records,
            older,
            newer,
            scanned,
            missing: scan.missing(),
            filter: scan.filter_reading(),
        })
    })
}

/// The first records of a selection, up to its limit.
///
/// # Errors
/// As [`page`], or no record was found and a partition cannot be read.
pub(crate) async fn first_records(cluster: &Cluster, selection: &Selection) -> Result<Vec<ConsumedRecord>> {
    let limit = selection.limit.unwrap_or(LIMIT_DEFAULT);
    let mut scan = Scan::stream(cluster, Schemas::default(), selection).await?;
    let mut first = Vec::new();
    while first.len() < limit
        && let Some(records) = scan.next(limit - first.len()).await?
    {
        first.extend(records);
    }
    if first.is_empty() {
        scan.check_complete()?;
    }
    Ok(first)
}

/// # Errors
/// There is no such record, or it cannot be read.
pub fn record<'a>(
    cluster: &'a Cluster,
    topic: &'a str,
    partition: u32,
    offset: i64,
) -> LocalBoxFuture<'a, Result<ConsumedRecord>> {
    Box::pin(async move {
        let selection = Selection {
            name: topic.to_owned(),
            partitions: Some(partition.to_string()),
            order: Order::Oldest,
            offset: Some(offset),
            ..Selection::default()
        };
        let mut scan =
            Scan::open(Source::open(cluster, &selection, TIME_LIMIT).await?, Schemas::default(), 1).await?;
        let mut first = None;
        while first.is_none()
            && let Some(mut found) = scan.next(1).await?
        {
            first = found.pop();
        }
        scan.check_complete()?;
        first.filter(|record| record.offset == offset).ok_or_else(|| {
            Fault::not_found(format!(
                "partition {partition} of topic {topic} has no record at offset {offset}"
            ))
            .with_remedy("Retention or compaction may have removed it.")
        })
    })
}
