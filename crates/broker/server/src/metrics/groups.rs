//! Groups of consumers (Kafka: `group-coordinator-metrics`, `GroupMetadataManager`), and how far they have come, as
//! kafka_exporter has it.

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_node::{GroupsMetrics, LoadTimes, RuntimeMetrics};

use super::end_offsets::Ends;
use super::rates::Rates;
use super::text::Text;

/// Groups with longer ids have no separate metrics, because the output would mostly consist of their ids.
const GROUP_ID_BYTES_MAX: usize = 255;

/// Every state that a type of groups may be in.
const STATES: [(&str, &[&str]); 4] = [
    ("classic", &["Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"]),
    ("consumer", &["Empty", "Assigning", "Reconciling", "Stable", "Dead"]),
    ("share", &["Empty", "Stable", "Dead"]),
    ("streams", &["Empty", "NotReady", "Assigning", "Reconciling", "Stable", "Dead"]),
];

/// A counter with its rate: both names, the help and the value of the counter.
type Counter = (&'static str, &'static str, &'static str, u64);

pub fn write(text: &mut Text, groups: &GroupsMetrics, rates: &mut Rates, now: Mono) {
    const OLD: &str = "kafka_coordinator_group_groupmetadatamanager";
    const NEW: &str = "kafka_server_group_coordinator_metrics";
    let count = |kind, state| groups.all.groups.get(&(kind, state)).copied().unwrap_or(0);
    let classic = STATES[0].1;
    let all = classic.iter().map(|state| count("classic", state)).sum::<u64>();
    text.number(&format!("{OLD}_numgroups"), "Classic groups.", all);
    for state in classic {
        let name = format!("{OLD}_numgroups{}", state.to_ascii_lowercase());
        text.number(&name, "Classic groups by state.", count("classic", state));
    }
    text.number(&format!("{OLD}_numoffsets"), "Offsets that groups have committed.", groups.all.offsets);
    for (kind, states) in STATES {
        let all = states.iter().map(|state| count(kind, state)).sum::<u64>();
        text.number(&format!("{NEW}_protocol_{kind}_group_count"), "Groups by type.", all);
        text.bean_sample(&format!("{NEW}_group_count"), &[("protocol", kind)], all);
        for state in states {
            let name = format!("{NEW}_state_{}_{kind}_group_count", state.to_ascii_lowercase());
            text.number(&name, "Groups by type and state.", count(kind, state));
            text.bean_sample(&format!("{NEW}_{kind}_group_count"), &[("state", state)], count(kind, state));
        }
    }
    let all = &groups.all;
    text.number(&format!("{NEW}_offset_count"), "Offsets that groups have committed.", all.offsets);
    let counters: [Counter; 7] = [
        (
            "group_completed_rebalance_count",
            "group_completed_rebalance_rate",
            "Completed rebalances of classic groups.",
            all.rebalances,
        ),
        (
            "consumer_group_rebalance_count",
            "consumer_group_rebalance_rate",
            "New epochs of consumer groups.",
            all.consumer_rebalances,
        ),
        (
            "streams_group_rebalance_count",
            "streams_group_rebalance_rate",
            "New epochs of streams groups.",
            all.streams_rebalances,
        ),
        (
            "share_group_rebalance_count",
            "share_group_rebalance_rate",
            "New epochs of share groups.",
            all.share_rebalances,
        ),
        ("offset_commit_count", "offset_commit_rate", "Offsets committed.", all.offset_commits),
        ("offset_expiration_count", "offset_expiration_rate", "Expired offsets.", all.offset_expirations),
        ("offset_deletion_count", "offset_deletion_rate", "Offsets deleted.", all.offset_deletions),
    ];
    for (count_name, rate_name, help, count) in counters {
        text.number(&format!("{NEW}_{count_name}"), help, count);
        let rate = rates.per_second(rate_name, count, now);
        text.number(&format!("{NEW}_{rate_name}"), "The same per second.", rate);
    }
    let RuntimeMetrics { active, loading, failed, loads } = groups.runtime;
    for (state, help, count) in [
        ("active", "Partitions of __consumer_offsets that this broker coordinates.", active),
        ("loading", "Partitions of __consumer_offsets that are being loaded.", loading),
        ("failed", "Partitions of __consumer_offsets that could not be loaded.", failed),
    ] {
        text.number(&format!("{NEW}_state_{state}_num_partitions"), help, count);
        text.bean_sample(&format!("{NEW}_num_partitions"), &[("state", state)], count);
    }
    write_loads(text, NEW, &loads);
}

/// How long partitions with coordinators were loaded.
pub fn write_loads(text: &mut Text, name: &str, loads: &LoadTimes) {
    let average = loads.total_ms as f64 / loads.count.max(1) as f64;
    text.number(&format!("{name}_partition_load_time_avg"), "Mean time to load a partition, in ms.", average);
    let help = "Maximum time to load a partition, in ms.";
    text.number(&format!("{name}_partition_load_time_max"), help, loads.max_ms);
}

/// The groups that this broker coordinates, so that each is on one broker of the cluster. There is no lag of a partition
/// whose end is not known.
pub fn write_for_exporter(text: &mut Text, groups: &GroupsMetrics, ends: &Ends) {
    let is_shown = |group: &str| group.len() <= GROUP_ID_BYTES_MAX;
    let offsets = groups.offsets.iter().filter(|offset| is_shown(&offset.group_id));
    let offsets = offsets.map(|offset| {
        let end = ends.get(&(offset.topic.clone(), offset.partition));
        (offset, offset.partition.to_string(), end.map(|end| (end - offset.offset).max(0)))
    });
    let offsets: Vec<_> = offsets.collect();
    for (name, help, is_lag) in [
        ("kafka_consumergroup_current_offset", "Committed offset of a group.", false),
        (
            "kafka_consumergroup_lag",
            "Lag of a group in a partition: records after the committed offset.",
            true,
        ),
    ] {
        let mut family = text.gauge(name, help);
        for (offset, partition, lag) in &offsets {
            let labels = [
                ("consumergroup", offset.group_id.as_str()),
                ("partition", partition),
                ("topic", &offset.topic),
            ];
            if let Some(value) = if is_lag { *lag } else { Some(offset.offset) } {
                family.add(&labels, value);
            }
        }
    }
    let mut sums: BTreeMap<_, (i64, Option<i64>)> = BTreeMap::new();
    for (offset, _, lag) in &offsets {
        let sum = sums.entry((&offset.group_id, &offset.topic)).or_insert((0, Some(0)));
        // A sum that lacks a partition would hide the lag of a group.
        *sum = (sum.0.saturating_add(offset.offset), sum.1.zip(*lag).map(|(sum, lag)| sum + lag));
    }
    for (name, help, is_lag) in [
        ("kafka_consumergroup_current_offset_sum", "The same over all partitions of a topic.", false),
        ("kafka_consumergroup_lag_sum", "The same over all partitions of a topic.", true),
    ] {
        let mut family = text.gauge(name, help);
        for ((group, topic), sum) in &sums {
            let labels = [("consumergroup", group.as_str()), ("topic", topic.as_str())];
            if let Some(value) = if is_lag { sum.1 } else { Some(sum.0) } {
                family.add(&labels, value);
            }
        }
    }
    let mut family = text.gauge("kafka_consumergroup_members", "Members of a group.");
    for (group, members) in groups.members.iter().filter(|(group, _)| is_shown(group)) {
        family.add(&[("consumergroup", group)], *members);
    }
}

#[cfg(test)]
mod tests {
    use klamm_node::GroupOffset;

    use super::*;
    use crate::metrics::text::Format;

    #[test]
    fn a_lag_is_left_out_when_the_end_is_not_known_and_so_is_the_sum() {
        let offset = |topic: &str, partition, offset| GroupOffset {
            group_id: "billing".to_owned(),
            topic: topic.to_owned(),
            partition,
            offset,
        };
        let offsets =
            vec![offset("orders", 0, 3), offset("orders", 1, 9), offset("paid", 0, 1), offset("paid", 1, 1)];
        let groups = GroupsMetrics { offsets, ..GroupsMetrics::default() };
        let end = |topic: &str, partition, end| ((topic.to_owned(), partition), end);
        // The end of paid-0 was read before the group committed.
        let ends = Ends::from([end("orders", 0, 10), end("paid", 0, 0), end("paid", 1, 6)]);
        let mut text = Text::new(Format::Prometheus);
        write_for_exporter(&mut text, &groups, &ends);
        let text = text.finish();
        let lags: Vec<_> = text.lines().filter(|line| line.starts_with("kafka_consumergroup_lag")).collect();
        assert_eq!(
            lags,
            [
                "kafka_consumergroup_lag{consumergroup=\"billing\",partition=\"0\",topic=\"orders\"} 7",
                "kafka_consumergroup_lag{consumergroup=\"billing\",partition=\"0\",topic=\"paid\"} 0",
                "kafka_consumergroup_lag{consumergroup=\"billing\",partition=\"1\",topic=\"paid\"} 5",
                "kafka_consumergroup_lag_sum{consumergroup=\"billing\",topic=\"paid\"} 5",
            ]
        );
        assert_eq!(text.lines().filter(|line| line.starts_with("kafka_consumergroup_current")).count(), 6);
    }
}
