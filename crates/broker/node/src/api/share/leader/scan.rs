//! Reads the log ahead for the index of a share partition with delays, back-off or order.

use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_coordinator::share::partition::{DELIVER_AT, ScanRequest, Scanned, due_ms, key_hash};
use klamm_records::{AnyBatch, BatchView, Limits, Record, Scratch};

use super::spans::{Span, SpanRead};
use super::{REMOTE_RETRY_MS, log_failure, on_reader, partition_of};
use crate::broker::ReplicaManager;
use crate::partitions::Partition;
use crate::partitions::shares::LedShare;

/// Maximum bytes and records of one step, besides those of its last batch. The index gets them under its lock.
const STEP_BYTES: u32 = 1 << 20;
const STEP_RECORDS: i64 = 8_192;
/// Pause after a failure.
const RETRY_MS: i64 = 1_000;

/// The result of one step.
#[derive(Default)]
struct Step {
    records: Vec<Scanned>,
    end: i64,
    invalid_headers: i64,
}

/// Reads until the index has all records, or is full.
pub async fn run(replicas: Arc<ReplicaManager>, share: Arc<LedShare>) {
    let common = &replicas.common;
    let shares = &replicas.shares;
    loop {
        let request = {
            let mut led = share.state.lock();
            let request = led.scan_request(shares.has_memory());
            led.is_scanning = request.is_some();
            request
        };
        let Some(request) = request else { return };
        match step(&replicas, &share, request).await {
            Ok(()) => {}
            Err(ErrorCode::OffsetMovedToTieredStorage) => common.sleep(REMOTE_RETRY_MS).await,
            Err(error) => {
                log_failure(&replicas, &share, "read ahead", error.into());
                common.sleep(RETRY_MS).await;
            }
        }
    }
}

async fn step(replicas: &ReplicaManager, share: &LedShare, request: ScanRequest) -> Result<(), ErrorCode> {
    let partition = partition_of(replicas, share)?;
    let limits = replicas.batch_limits.for_reading();
    let now_ms = replicas.common.host.clock.wall_ms();
    let read =
        on_reader(&partition, move |partition, scratch| read(partition, &request, now_ms, &limits, scratch))
            .await;
    let log_start = partition.log_start();
    let now = replicas.common.now();
    replicas.shares.change(share, now, |led| match (led.active(), read) {
        (Err(_), _) => Ok(()),
        (Ok(partition), Ok(step)) => {
            partition.add_scanned(&request, &step.records, (step.end, step.invalid_headers), now);
            Ok(())
        }
        (Ok(partition), Err(error)) => {
            if partition.skip_to(log_start) || request.offset < log_start {
                Ok(())
            } else {
                Err(error)
            }
        }
    })
}

/// Records without a delay are due at `now_ms`. Records are only decompressed for their headers and keys.
fn read(
    partition: &Partition,
    request: &ScanRequest,
    now_ms: i64,
    limits: &Limits,
    scratch: &mut Scratch,
) -> Result<Step, ErrorCode> {
    let ScanRequest { offset: first, config, reads_committed, records_max, .. } = *request;
    let last = first.saturating_add(records_max.min(STEP_RECORDS) - 1);
    let spans = SpanRead { first, last, max_bytes: STEP_BYTES, min_one_batch: true, reads_committed }
        .run(partition)?;
    let needs_records = config.has_schedule || config.is_ordered;
    let bytes = if needs_records { spans.bytes()? } else { Vec::new() };
    let mut step = Step { end: spans.end, ..Step::default() };
    let or_now = |timestamp: i64| if timestamp < 0 { now_ms } else { timestamp };
    for span in spans.all.iter().filter(|span| !span.is_control && !span.is_aborted) {
        if !needs_records {
            let due_ms = due_ms(&config, or_now(span.timestamp), None).0.unwrap_or(now_ms);
            step.push(Scanned { first: span.first, last: span.last, due_ms, key: None });
            continue;
        }
        each_record(span, &bytes, limits, scratch, &mut |record| {
            let headers =
                record.headers.iter().filter(|header| config.has_schedule && header.key == DELIVER_AT);
            let (due_ms, is_valid) = due_ms(
                &config,
                or_now(record.timestamp),
                headers.last().map(|it| it.value.unwrap_or_default()),
            );
            let key = record.key.filter(|_| config.is_ordered).map(key_hash);
            if record.offset >= first {
                step.invalid_headers += i64::from(!is_valid);
                step.push(Scanned {
                    first: record.offset,
                    last: record.offset,
                    due_ms: due_ms.unwrap_or(now_ms),
                    key,
                });
            }
        })?;
    }
    Ok(step)
}

impl Step {
    fn push(&mut self, next: Scanned) {
        match self.records.last_mut() {
            Some(it)
                if it.last + 1 == next.first && it.due_ms == next.due_ms && it.key.or(next.key).is_none() =>
            {
                it.last = next.last
            }
            _ => self.records.push(next),
        }
    }
}

/// Calls `visit` for the records of a batch of any format, which is in `bytes`.
///
/// # Errors
/// CORRUPT_MESSAGE
pub(super) fn each_record(
    span: &Span,
    bytes: &[u8],
    limits: &Limits,
    scratch: &mut Scratch,
    visit: &mut dyn FnMut(&Record<'_>),
) -> Result<(), ErrorCode> {
    let upgraded;
    let stored = AnyBatch::parse(span.within(bytes)).map_err(|_| ErrorCode::CorruptMessage)?;
    stored.check_crc().map_err(|_| ErrorCode::CorruptMessage)?;
    let batch = match stored {
        AnyBatch::V2(batch) => batch,
        AnyBatch::Legacy(legacy) => {
            upgraded = legacy.upgrade(limits, scratch).map_err(|_| ErrorCode::CorruptMessage)?;
            BatchView::parse(&upgraded).map_err(|_| ErrorCode::CorruptMessage)?
        }
    };
    let mut records = batch.records(scratch, limits).map_err(|_| ErrorCode::CorruptMessage)?;
    while let Some(record) = records.next() {
        visit(&record.map_err(|_| ErrorCode::CorruptMessage)?);
    }
    Ok(())
}
