//! Finds partitions whose closed segments are not copied to remote storage.
//!
//! A client cannot see where segments end, and the active one is never copied. So a partition is only reported if its
//! old records that are not copied fill several segments, or if even its newest record is beyond the local retention, at
//! which an idle partition closes its segment.

use std::collections::BTreeMap;

use klamm_base::TopicPartition;
use klamm_client_core::admin::records::OffsetSpec;
use klamm_client_core::{ClientFault, Connection};
use klamm_config::Properties;

use super::brokers::Broker;
use super::check::Check;
use super::cluster::cause;
use super::requests;
use super::tiered_topic::{NAME, TieredTopic, named, number};

/// The settings of a broker that delay a copy.
pub const INTERVALS: [&str; 2] = ["log.retention.check.interval.ms", "remote.log.manager.task.interval.ms"];
const INTERVAL_DEFAULTS_MS: [i64; 2] = [300_000, 30_000];
/// Time that a copy may take, in addition to these intervals.
const COPY_MS: i64 = 600_000;
/// Number of segments that records must fill. Their size is estimated from their share of the local offsets.
const SEGMENTS_MIN: i64 = 3;

const REMEDY: &str = "Records that are not copied stay on the disks, which fill up. The broker's log names the store, \
                      the object and the cause. Without such a line, look for an open transaction (`klamm transaction \
                      hanging`) and a low remote.log.manager.copy.max.bytes.per.second.";

/// When the records of a topic should have been copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Limits {
    /// Records before this time are overdue if they have more than `bytes`.
    before_ms: i64,
    bytes: i64,
    /// All records are overdue if the newest one is before this time.
    idle_before_ms: Option<i64>,
}

/// A partition on its leader.
#[derive(Clone, Copy, Debug)]
struct Log {
    local_start: i64,
    /// The first offset that is not copied.
    pending: i64,
    end: i64,
    /// Negative if it is unknown.
    newest_ms: i64,
    bytes: i64,
}

/// Checks the partitions that the broker leads. `settings` are the broker's.
pub async fn examine(
    broker: &Broker,
    settings: Option<&Properties>,
    topics: &[TieredTopic],
) -> Option<Check> {
    let intervals = INTERVALS.into_iter().zip(INTERVAL_DEFAULTS_MS);
    let intervals =
        intervals.map(|(name, default)| settings.and_then(|it| number(it, name)).unwrap_or(default));
    let due_ms = intervals.fold(klamm_time::now_ms() - COPY_MS, i64::saturating_sub);
    let mut led = BTreeMap::new();
    for (topic, limits) in topics.iter().filter_map(|topic| Some((topic, Limits::of(topic, due_ms)?))) {
        let partitions = topic.partitions.iter().filter(|it| it.leader_id == broker.id);
        led.extend(
            partitions.map(|it| (TopicPartition::new(topic.name.as_str(), it.partition_index), limits)),
        );
    }
    match overdue(&broker.connection, &led).await {
        Ok(found) => {
            let texts = found.iter().map(|(id, offset)| format!("{id} from offset {offset}"));
            Some(Check::warning(
                NAME,
                format_args!("broker {} has not copied {}", broker.id, named(texts)?),
                REMEDY,
            ))
        }
        Err(fault) => {
            Some(Check::unknown(NAME, format_args!("the copies of broker {}: {}", broker.id, cause(&fault))))
        }
    }
}

/// The partitions that are behind, each with its first offset that is not copied.
async fn overdue(
    connection: &Connection,
    led: &BTreeMap<TopicPartition, Limits>,
) -> Result<BTreeMap<TopicPartition, i64>, ClientFault> {
    let logs = logs(connection, led).await?;
    let mut overdue = BTreeMap::new();
    let mut large = Vec::new();
    for (id, log) in &logs {
        if log.is_idle_and_overdue(led[id]) {
            overdue.insert(id.clone(), log.pending);
        } else if log.pending_bytes_below(log.end) > led[id].bytes {
            large.push((id, OffsetSpec::Timestamp(led[id].before_ms.max(0))));
        }
    }
    // Only these are searched by time, because that may read remote segments.
    for (id, young) in requests::offsets(connection, &large).await? {
        let Some(log) = logs.get(&id) else { continue };
        if log.pending_bytes_below(if young.offset < 0 { log.end } else { young.offset }) > led[&id].bytes {
            overdue.insert(id, log.pending);
        }
    }
    Ok(overdue)
}

async fn logs(
    connection: &Connection,
    led: &BTreeMap<TopicPartition, Limits>,
) -> Result<BTreeMap<TopicPartition, Log>, ClientFault> {
    let at =
        async |spec| requests::offsets(connection, &Vec::from_iter(led.keys().map(|id| (id, spec)))).await;
    // In this order, a copy between two requests is not taken for a lag.
    let starts = at(OffsetSpec::EarliestLocal).await?;
    let ends = at(OffsetSpec::Latest).await?;
    let sizes = requests::sizes(connection, &Vec::from_iter(led.keys())).await?;
    let newest = at(OffsetSpec::MaxTimestamp).await?;
    let copied = at(OffsetSpec::LatestTiered).await?;
    let log = |id: &TopicPartition| {
        let local_start = starts.get(id)?.offset;
        let end = ends.get(id)?.offset;
        let pending = copied.get(id)?.offset.saturating_add(1).max(local_start);
        let log =
            Log { local_start, pending, end, newest_ms: newest.get(id)?.timestamp, bytes: *sizes.get(id)? };
        Some((id.clone(), log))
    };
    Ok(led.keys().filter_map(log).collect())
}

impl Limits {
    /// `None` if the topic need not copy. What could be copied at `due_ms` should be in the store now.
    fn of(topic: &TieredTopic, due_ms: i64) -> Option<Limits> {
        let lag = |unit, default| match number(&topic.settings, &format!("remote.copy.lag.{unit}"))
            .unwrap_or(default)
        {
            -1 => topic.local_retention(unit),
            lag => lag,
        };
        // Either of the two lags is enough for a copy (KIP-1241).
        let (lag_ms, lag_bytes) = match (lag("ms", 0), lag("bytes", -1)) {
            _ if !topic.copies() => return None,
            (0, _) | (_, 0) => (0, 0),
            (ms @ 1.., _) => (ms, 0),
            (_, bytes @ 1..) => (0, bytes),
            _ => return None,
        };
        let local_ms = Some(topic.local_retention("ms")).filter(|ms| *ms >= 0 && lag_bytes == 0);
        let segment_bytes = number(&topic.settings, "segment.bytes")?;
        Some(Limits {
            before_ms: due_ms.saturating_sub(lag_ms),
            bytes: segment_bytes.saturating_mul(SEGMENTS_MIN).saturating_add(lag_bytes),
            idle_before_ms: local_ms.map(|ms| due_ms.saturating_sub(ms.max(lag_ms))),
        })
    }
}

impl Log {
    /// Estimated size of the records below an offset that are not copied.
    fn pending_bytes_below(&self, offset: i64) -> i64 {
        let records = offset.min(self.end).saturating_sub(self.pending).max(0);
        (self.bytes as f64 * records as f64 / self.end.saturating_sub(self.local_start).max(1) as f64) as i64
    }

    fn is_idle_and_overdue(&self, limits: Limits) -> bool {
        self.pending < self.end && limits.idle_before_ms.is_some_and(|ms| (0..ms).contains(&self.newest_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::super::tiered_topic::example;
    use super::*;

    fn limits(settings: &str) -> Option<(i64, i64, Option<i64>)> {
        let found = Limits::of(&example(&format!("segment.bytes=10 {settings}")), 1000)?;
        Some((found.before_ms, found.bytes, found.idle_before_ms))
    }

    #[test]
    fn the_lag_that_a_topic_wants_is_allowed() {
        assert_eq!(limits("retention.ms=-1"), Some((1000, 30, None)));
        assert_eq!(limits("retention.ms=200 local.retention.ms=-2"), Some((1000, 30, Some(800))));
        assert_eq!(limits("local.retention.ms=200 cleanup.policy="), Some((1000, 30, Some(800))));
        assert_eq!(limits("local.retention.ms=200 remote.copy.lag.ms=50"), Some((950, 30, Some(800))));
        assert_eq!(limits("local.retention.ms=200 remote.copy.lag.ms=-1"), Some((800, 30, Some(800))));
        assert_eq!(limits("remote.copy.lag.ms=50 remote.copy.lag.bytes=0"), Some((1000, 30, None)));
        assert_eq!(limits("remote.copy.lag.ms=-1 remote.copy.lag.bytes=7"), Some((1000, 37, None)));
        assert_eq!(limits("remote.copy.lag.ms=-1"), None);
        assert_eq!(limits("remote.log.copy.disable=true"), None);
    }

    #[test]
    fn only_records_that_are_not_copied_count() {
        let log = Log { local_start: 100, pending: 160, end: 200, newest_ms: 500, bytes: 1000 };
        assert_eq!([120, 170, 999].map(|offset| log.pending_bytes_below(offset)), [0, 100, 400]);
        let idle_before = |ms| Limits { before_ms: 0, bytes: 0, idle_before_ms: Some(ms) };
        assert!(log.is_idle_and_overdue(idle_before(501)));
        assert!(!log.is_idle_and_overdue(idle_before(500)));
        assert!(!Log { pending: 200, ..log }.is_idle_and_overdue(idle_before(501)));
        assert!(!Log { newest_ms: -1, ..log }.is_idle_and_overdue(idle_before(501)));
    }
}
