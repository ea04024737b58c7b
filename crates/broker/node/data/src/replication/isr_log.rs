//! Collects the changes of ISRs for the log. A follower usually leaves or joins many ISRs at once, so it gets one line for
//! all of them each time that the node is inspected.

use klamm_base::TopicPartition;
use klamm_base::owned::Mutex;
use klamm_node_host::events::IsrEvent;

/// Maximum number of partitions that a line names.
const NAMED_MAX: usize = 10;

#[derive(Default)]
pub struct IsrLog {
    /// At most two for each follower, in the order of their first changes.
    events: Mutex<Vec<IsrEvent>>,
}

impl IsrLog {
    pub fn note(&self, partition: &TopicPartition, before: &[i32], after: &[i32]) {
        let left = before.iter().filter(|id| !after.contains(id)).map(|id| (*id, true));
        let joined = after.iter().filter(|id| !before.contains(id)).map(|id| (*id, false));
        let mut events = self.events.lock();
        for (follower, has_left) in left.chain(joined) {
            match events.iter_mut().find(|it| it.follower == follower && it.has_left == has_left) {
                Some(event) => {
                    event.count += 1;
                    event.partitions.extend((event.count <= NAMED_MAX).then(|| partition.clone()));
                }
                None => {
                    events.push(IsrEvent {
                        follower,
                        address: None,
                        has_left,
                        partitions: vec![partition.clone()],
                        count: 1,
                    });
                }
            }
        }
    }

    /// Removes and returns the events. The caller adds their addresses.
    pub fn take(&self) -> Vec<IsrEvent> {
        std::mem::take(&mut *self.events.lock())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_gets_one_line_for_all_partitions() {
        let log = IsrLog::default();
        (0..1000).for_each(|index| log.note(&TopicPartition::new("t", index), &[1, 2, 3], &[1, 2]));
        log.note(&TopicPartition::new("t", 7), &[1, 2], &[1, 2, 3]);
        let lines: Vec<_> = log.take().iter().map(ToString::to_string).collect();
        assert!(
            lines[0].starts_with("Shrinking ISR of [t-0, ")
                && lines[0].contains("t-9] and 990 more: broker 3")
        );
        assert_eq!(lines[1..], ["Expanding ISR of [t-7]: broker 3 has caught up"]);
        assert!(log.take().is_empty());
    }
}
