//! Ranges (Kafka: `RangeAssignor`). Static members come first, in the order of their instance ids, so that they keep their
//! ranges when they return with new member ids.

use std::collections::BTreeMap;

use klamm_base::Uuid;

use super::{Partitions, Subscriber};

/// A topic of which some members have their range already.
struct Topic {
    next: i32,
    /// Partitions of each range, and the number of ranges that get one more.
    quota: i32,
    extra: i32,
}

pub fn assign(members: &[Subscriber<'_>], topics: &BTreeMap<Uuid, i32>) -> Vec<Partitions> {
    let mut ranges: BTreeMap<Uuid, Topic> = BTreeMap::new();
    for (id, partitions) in topics {
        let readers = members.iter().filter(|member| member.topics.contains(id)).count();
        let readers = i32::try_from(readers).unwrap_or(i32::MAX);
        if readers > 0 {
            ranges.insert(*id, Topic { next: 0, quota: partitions / readers, extra: partitions % readers });
        }
    }
    let mut order: Vec<usize> = (0..members.len()).collect();
    order.sort_by_cached_key(|index| {
        let Subscriber { member_id, instance_id, .. } = members[*index];
        (instance_id.is_none(), instance_id.unwrap_or(member_id))
    });
    let mut assigned = vec![Partitions::new(); members.len()];
    for index in order {
        for id in &members[index].topics {
            let Some(topic) = ranges.get_mut(id) else { continue };
            let end = topic.next + topic.quota + i32::from(topic.extra > 0);
            topic.extra -= 1;
            if topic.next < end {
                assigned[index].insert(*id, (topic.next..end).collect());
            }
            topic.next = end;
        }
    }
    assigned
}
