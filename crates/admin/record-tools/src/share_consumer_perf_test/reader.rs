//! One consumer of the measurement.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::Sender;
use std::time::Duration;

use klamm_client_core::ClientFault;
use klamm_client_core::share::{Acknowledged, ShareConsumer};
use klamm_tool_base::command_line::environment::wall_clock_ms;

use crate::consumer_perf_test::progress::Count;

const POLL: Duration = Duration::from_millis(100);

/// What all consumers have in common.
pub struct Goal {
    pub records: u64,
    pub timeout_ms: i64,
    pub interval_ms: i64,
    /// Number of records that all consumers have read.
    pub read: AtomicU64,
    pub has_failed: AtomicBool,
}

/// How much was read up to a time.
#[derive(Clone, Copy)]
pub struct Sample {
    pub at_ms: i64,
    pub count: Count,
}

/// What a consumer tells the thread that prints.
pub enum Report {
    /// The counts at both ends of a reporting interval.
    Interval {
        index: usize,
        from: Sample,
        to: Sample,
    },
    Unacknowledged(Vec<Acknowledged>),
    /// The consumer has stopped reading.
    Done {
        index: usize,
        ended_ms: i64,
        count: Result<Count, ClientFault>,
    },
}

/// Reads until all consumers together have enough records, or this one gets none in time. Then it commits and closes.
pub async fn run(index: usize, mut consumer: ShareConsumer, goal: Arc<Goal>, reports: Sender<Report>) {
    // The receiver outlives the consumers.
    let tell = |report| drop(reports.send(report));
    let count = read(index, &mut consumer, &goal, &tell).await;
    goal.has_failed.fetch_or(count.is_err(), Ordering::Relaxed);
    tell(Report::Done { index, ended_ms: wall_clock_ms(), count });
    consumer.commit().await;
    // If leaving fails, the coordinator removes the member when its session expires.
    let _ = consumer.close().await;
    tell(Report::Unacknowledged(consumer.take_results()));
}

async fn read(
    index: usize,
    consumer: &mut ShareConsumer,
    goal: &Goal,
    tell: &(dyn Fn(Report) + Sync),
) -> Result<Count, ClientFault> {
    let mut count = Count::default();
    let mut last_record_ms = wall_clock_ms();
    let mut reported = Sample { at_ms: last_record_ms, count };
    while goal.read.load(Ordering::Relaxed) < goal.records && !goal.has_failed.load(Ordering::Relaxed) {
        let has_records = consumer.wait(POLL).await?;
        let failed = consumer.take_results();
        let now_ms = wall_clock_ms();
        let before = count.records;
        if !failed.is_empty() {
            tell(Report::Unacknowledged(failed));
        }
        if !has_records {
            match now_ms - last_record_ms > goal.timeout_ms {
                true => break,
                false => continue,
            }
        }
        consumer.take(usize::MAX, &mut |acquired| {
            let size = |field: &Option<bytes::Bytes>| field.as_ref().map_or(0, |bytes| bytes.len() as u64);
            count.records += 1;
            count.bytes += size(&acquired.record.key) + size(&acquired.record.value);
            None
        });
        goal.read.fetch_add(count.records - before, Ordering::Relaxed);
        last_record_ms = now_ms;
        if now_ms - reported.at_ms >= goal.interval_ms {
            let sample = Sample { at_ms: now_ms, count };
            tell(Report::Interval { index, from: reported, to: sample });
            reported = sample;
        }
    }
    Ok(count)
}
