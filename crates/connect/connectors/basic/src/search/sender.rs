//! Collects the items of records, and sends them in bulk requests.

use std::collections::{HashMap, HashSet};
use std::ops::Range;

use klamm_connect_api::{Context, Failure, Origin, SinkOffset, SinkOffsets};
use klamm_http::Method;

use super::bulk::{Bulk, Item};
use super::cluster::{Cluster, pause_after};
use super::options::{IdSource, Options};
use super::outcome::{Outcome, ServerError, current_version, item_errors};
use super::refusals::Refusals;
use super::unconfirmed::{Cause, Unconfirmed};

/// The filter makes the response small, and keeps one entry for each item.
const BULK_PATH: &str = "/_bulk?filter_path=errors,items.*.status,items.*.error";

pub struct Sender {
    pub bulk: Bulk,
    /// [`Item::record`] is an index into this list.
    records: Vec<Pending>,
    pub refusals: Refusals,
    pub unconfirmed: Unconfirmed,
    context: Context,
}

/// The record of an item that is not sent yet.
struct Pending {
    origin: Origin,
    ids: IdSource,
    /// As [`Item::document`].
    document: Range<usize>,
    /// A field with an unchanged value that was not found.
    missing: Option<String>,
}

impl Sender {
    pub fn new(options: &Options, context: &Context) -> Sender {
        Sender {
            bulk: Bulk::new(options.request_limits),
            records: Vec::new(),
            refusals: Refusals::new(context),
            unconfirmed: Unconfirmed::default(),
            context: context.clone(),
        }
    }

    pub fn push(&mut self, item: Item, origin: Origin, ids: IdSource, missing: Option<String>) {
        let document = item.document.clone().unwrap_or_default();
        self.bulk.push(Item { record: self.records.len(), ..item });
        self.records.push(Pending { origin, ids, document, missing });
    }

    /// Whether a change of the document with this address is not sent yet.
    pub fn has(&self, address: &[u8]) -> bool {
        self.records.iter().any(|record| self.bulk.text[record.document.clone()] == *address)
    }

    /// Sends all items. None is kept after a failure.
    pub async fn send(&mut self, cluster: &Cluster<'_>, options: &Options) -> Result<(), Failure> {
        let mut bulk = std::mem::replace(&mut self.bulk, Bulk::new(options.request_limits));
        let records = std::mem::take(&mut self.records);
        let mut higher_versions = HashMap::new();
        let mut malformed = HashSet::new();
        let mut retries = options.retries;
        while let Some((items, body)) = bulk.next_request() {
            let count = items.len();
            let settled = match request(cluster, &items, body).await {
                Ok(Some(outcomes)) => bulk.settle(outcomes),
                Ok(None) => {
                    bulk.halve(count);
                    continue;
                }
                Err(failure) => {
                    pause_after(failure, &mut retries).await?;
                    continue;
                }
            };
            for (index, outcome) in settled.refused {
                if let Outcome::Conflict(reason) = &outcome
                    && options.confirms_conflicts
                {
                    higher_versions.insert(index, current_version(reason).unwrap_or_default());
                }
                if matches!(outcome, Outcome::Malformed(_)) {
                    malformed.insert(index);
                }
                let record = &records[index];
                if self.refusals.stops_topic(record.ids, &outcome, options) {
                    let unwritten: HashSet<usize> =
                        bulk.pending_records().chain(higher_versions.keys().copied()).collect();
                    self.commit_before(&record.origin, &records, &unwritten).await;
                }
                self.refusals.refused(&record.origin, record.ids, outcome, options).await?;
            }
            if settled.has_progress {
                retries = options.retries;
            }
            if let Some(failure) = settled.retry {
                pause_after(failure, &mut retries).await?;
            }
        }
        // Retries change the order of the outcomes, so they are evaluated only now.
        for (index, record) in records.into_iter().enumerate() {
            let document = &bulk.text[record.document];
            let conflict = higher_versions.get(&index).copied().map(Cause::HigherVersion);
            match conflict.or(record.missing.map(Cause::MissingValue)) {
                Some(cause) => self.unconfirmed.add(&record.origin, document, cause),
                // A skipped record has not replaced the document.
                None if malformed.contains(&index) => {}
                None => self.unconfirmed.confirm(&record.origin.partition, document),
            }
        }
        Ok(())
    }

    /// Commits the partition of a refused record up to that record, so that an operator can skip it, or up to an
    /// earlier one that is unwritten or unconfirmed. The worker allows no commit after the rejection.
    async fn commit_before(&mut self, refused: &Origin, records: &[Pending], unwritten: &HashSet<usize>) {
        let mut offset = refused.offset;
        for (index, record) in records.iter().enumerate() {
            let must_be_repeated = unwritten.contains(&index) || record.missing.is_some();
            if must_be_repeated && record.origin.partition == refused.partition {
                offset = offset.min(record.origin.offset);
            }
        }
        let mut offsets = SinkOffsets::new();
        offsets.insert(refused.partition.clone(), SinkOffset { offset, metadata: String::new() });
        self.unconfirmed.hold_back(&mut offsets);
        if let Err(failure) = self.context.commit(&offsets).await {
            tracing::warn!("records that were written will be read again: {failure}");
        }
    }
}

/// Sends one request, and returns the outcome of each item. Returns `None` if one of several items may
/// have caused the refusal of all.
async fn request(
    cluster: &Cluster<'_>,
    items: &[&Item],
    body: Vec<u8>,
) -> Result<Option<Vec<Outcome>>, Failure> {
    let body = Some(("application/x-ndjson", body.into()));
    let response = cluster.send(Method::Post, BULK_PATH, body).await?;
    if response.status != 200 {
        let error = ServerError::from_response(&response);
        if !error.may_be_caused_by_one_document() {
            return Err(error.failure().context("a bulk request has failed"));
        }
        if items.len() == 1 {
            return Ok(Some(vec![Outcome::Malformed(error.describe())]));
        }
        return Ok(None);
    }
    let errors = item_errors(&response.body, items.len()).ok_or_else(|| {
        Failure::fatal("the response to a bulk request does not list its items; check connection.url")
    })?;
    let mut outcomes = Vec::with_capacity(items.len());
    for (item, error) in items.iter().zip(errors) {
        outcomes.push(match error {
            Some(error) => error.outcome(item.operation, item.version),
            None => Outcome::Done,
        });
    }
    Ok(Some(outcomes))
}
