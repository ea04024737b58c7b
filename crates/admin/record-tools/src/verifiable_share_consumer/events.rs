//! The events about records and acknowledgements.

use klamm_base::TopicPartition;
use klamm_client_core::share::{Acknowledged, AcquiredRecord};
use klamm_java::{JavaHashMap, hash_order};
use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::events::Object;

use super::options::TYPES;

/// Maximum number of offsets in an event. It exceeds the locks of a partition, so only long gaps are cut.
const OFFSETS_MAX: usize = 100_000;

pub fn consumed(records: &[AcquiredRecord]) -> String {
    let mut by_partition = JavaHashMap::<TopicPartition, Vec<i64>>::default();
    for AcquiredRecord { record, .. } in records {
        match by_partition.get_mut(&record.partition) {
            Some(offsets) => offsets.push(record.offset),
            None => by_partition.insert(record.partition.clone(), vec![record.offset]),
        }
    }
    let partitions = by_partition.into_iter().map(|(partition, offsets)| summary(&partition, offsets));
    Object::event("records_consumed").with("count", records.len()).with_all("partitions", partitions).finish()
}

/// The event, and the number of its offsets.
pub fn acknowledged(acknowledged: Acknowledged, has_pattern: bool) -> (String, u64) {
    let Acknowledged { partition, ranges, result } = acknowledged;
    let offsets = Vec::from_iter(ranges.iter().flat_map(|range| range.first..=range.last).take(OFFSETS_MAX));
    let count = offsets.len() as u64;
    let event = Object::event("offsets_acknowledged").with("count", count);
    let event = event.with_all("partitions", [summary(&partition, offsets)]).with("success", result.is_ok());
    let event = match result {
        Err(fault) => event.with("error", Exception::of_fault(fault, "commitSync").message),
        Ok(()) if has_pattern => {
            let count_of = |name: &str| -> i64 {
                let named = ranges.iter().filter(|range| TYPES.contains(&(name, range.kind)));
                named.map(|range| range.last - range.first + 1).sum()
            };
            let mut names =
                Vec::from_iter(TYPES.iter().map(|(name, _)| *name).filter(|name| count_of(name) > 0));
            hash_order(&mut names);
            let counts = Vec::from_iter(names.iter().map(|name| format!("\"{name}\":{}", count_of(name))));
            event.with_text("ackTypeCounts", &format!("{{{}}}", counts.join(",")))
        }
        Ok(()) => event,
    };
    (event.finish(), count)
}

fn summary(partition: &TopicPartition, offsets: Vec<i64>) -> Object {
    Object::partition(partition).with("count", offsets.len()).with("offsets", offsets)
}
