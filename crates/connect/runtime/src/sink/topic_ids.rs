//! The ids of the topics from which a task has read its last records.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::{TopicPartition, Uuid};

/// The ids come from the Fetch responses, because the metadata may describe an earlier or a later topic of the same name.
#[derive(Default)]
pub struct TopicIds {
    by_name: RefCell<BTreeMap<Arc<str>, Uuid>>,
}

impl TopicIds {
    /// Notes the ids of the records that the next poll returns. If these are from two topics with one name, it returns the first
    /// partition of the second topic, and the poll must end before that partition.
    pub fn note<'a>(
        &self,
        arrived: impl Iterator<Item = (&'a TopicPartition, Uuid)>,
    ) -> Option<TopicPartition> {
        let mut polled = BTreeMap::new();
        let mut postponed = None;
        for (partition, id) in arrived {
            let first_id = polled.entry(partition.topic.clone()).or_insert(id);
            if *first_id != id {
                postponed = Some(partition.clone());
                break;
            }
        }
        self.by_name.borrow_mut().extend(polled);
        postponed
    }

    pub fn get(&self, topic: &str) -> Option<Uuid> {
        self.by_name.borrow().get(topic).copied().filter(|id| *id != Uuid::ZERO)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poll_ends_before_the_records_of_another_topic_with_the_same_name() {
        let [old, new, other] = [1, 2, 3].map(|byte| Uuid([byte; 16]));
        let partitions = [("a", 0), ("b", 0), ("a", 1), ("c", 0)];
        let partitions = partitions.map(|(topic, index)| TopicPartition::new(topic, index));
        let arrived = || partitions.iter().zip([old, other, new, Uuid::ZERO]);
        let ids = TopicIds::default();
        assert_eq!(ids.note(arrived()), Some(TopicPartition::new("a", 1)));
        assert_eq!(["a", "b", "c"].map(|topic| ids.get(topic)), [Some(old), Some(other), None]);
        assert_eq!(ids.note(arrived().skip(2)), None);
        assert_eq!(["a", "b", "c"].map(|topic| ids.get(topic)), [Some(new), Some(other), None]);
    }
}
