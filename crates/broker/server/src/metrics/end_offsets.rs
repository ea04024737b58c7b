//! Where the partitions end that groups have offsets of: for those that other brokers lead, their leaders are asked.

use std::collections::{BTreeMap, HashMap};
use std::future::poll_fn;
use std::pin::pin;

use klamm_base::Mono;
use klamm_node::{NodeMetrics, PartitionName, TopicMetrics};

use crate::host::work::Work;

/// Minimum time between two questions about the same partitions, so that frequent scrapes cost other brokers nothing.
const PAUSE_MS: i64 = 5_000;

/// The last responses of other leaders.
#[derive(Debug, Default)]
pub struct LeaderEnds {
    asked_at: Mono,
    /// `None` for a partition whose end is not known.
    ends: BTreeMap<PartitionName, Option<i64>>,
}

/// Ends of partitions that consumers see, by topic and number.
pub type Ends = HashMap<PartitionName, i64>;

impl LeaderEnds {
    /// The ends of all partitions that groups here have offsets of. Partitions without a known end are missing.
    pub async fn of_groups(&mut self, work: &Work, metrics: &NodeMetrics) -> Ends {
        let mut ends = Ends::new();
        let mut elsewhere = Vec::new();
        let here = ends_here(&metrics.topics);
        for offset in &metrics.groups.offsets {
            let name = (offset.topic.clone(), offset.partition);
            match here.get(&(&*offset.topic, offset.partition)) {
                Some(end) => drop(ends.insert(name, *end)),
                None => elsewhere.push(name),
            }
        }
        elsewhere.sort();
        elsewhere.dedup();
        let now = work.clock.mono();
        if self.must_ask(&elsewhere, now) {
            let mut asking = pin!(klamm_node::Services(&work.node).end_offsets(elsewhere.to_vec()));
            let responses = poll_fn(|context| {
                let polled = asking.as_mut().poll(context);
                work.look_after();
                polled
            });
            let mut responses = responses.await;
            self.asked_at = now;
            self.ends = elsewhere.iter().map(|name| (name.clone(), responses.remove(name))).collect();
        }
        let known = elsewhere.into_iter().filter_map(|name| {
            let end = (*self.ends.get(&name)?)?;
            Some((name, end))
        });
        ends.extend(known);
        ends
    }

    fn must_ask(&self, partitions: &[PartitionName], now: Mono) -> bool {
        let is_old = now.ms_since(self.asked_at) >= PAUSE_MS;
        !partitions.is_empty() && (is_old || partitions.iter().any(|name| !self.ends.contains_key(name)))
    }
}

/// High watermarks of the partitions that this broker leads. Followers learn the end only later.
fn ends_here(topics: &[TopicMetrics]) -> HashMap<(&str, i32), i64> {
    let partitions =
        topics.iter().flat_map(|topic| topic.partitions.iter().map(|partition| (&*topic.name, partition)));
    let led = partitions.filter_map(|(topic, partition)| {
        let log = partition.log.filter(|log| log.is_leader)?;
        Some(((topic, partition.partition), log.high_watermark))
    });
    led.collect()
}

#[cfg(test)]
mod tests {
    use super::super::partitions::example::topic_on;
    use super::*;

    #[test]
    fn only_leaders_know_ends() {
        // Broker 2 leads partition 1, and has a replica of all others.
        assert_eq!(ends_here(&[topic_on(2)]), HashMap::from([(("orders", 1), 100)]));
    }

    #[test]
    fn leaders_are_asked_again_for_new_partitions_and_after_a_pause() {
        let name = |partition| ("orders".to_owned(), partition);
        let at = |seconds: u64| Mono(seconds * 1_000_000);
        let ends = BTreeMap::from([(name(0), Some(7)), (name(1), None)]);
        let ends = LeaderEnds { asked_at: at(100), ends };
        assert!(!ends.must_ask(&[name(0), name(1)], at(104)));
        assert!(ends.must_ask(&[name(0), name(2)], at(104)));
        assert!(ends.must_ask(&[name(0)], at(105)));
        assert!(!ends.must_ask(&[], at(1_000)), "this broker leads everything");
    }
}
