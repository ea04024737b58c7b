//! Partitions of a transaction, sorted by topic and number.

use std::collections::BTreeMap;

use super::records::PartitionsSchema;

/// Merges two lists of partitions.
pub fn union(of: &[PartitionsSchema], added: &[PartitionsSchema]) -> Vec<PartitionsSchema> {
    sorted(of.iter().chain(added).cloned())
}

/// The list in the order that this module needs. Kafka stores partitions in the order of a hash table.
pub fn sorted(list: impl IntoIterator<Item = PartitionsSchema>) -> Vec<PartitionsSchema> {
    let mut by_topic: BTreeMap<String, Vec<i32>> = BTreeMap::new();
    for PartitionsSchema { topic, partition_ids } in list {
        by_topic.entry(topic).or_default().extend(partition_ids);
    }
    let sorted = by_topic.into_iter().map(|(topic, mut partition_ids)| {
        partition_ids.sort();
        partition_ids.dedup();
        PartitionsSchema { topic, partition_ids }
    });
    sorted.collect()
}

/// The partitions of `asked` that are not in the sorted list `of`.
pub fn missing(of: &[PartitionsSchema], asked: &[PartitionsSchema]) -> Vec<PartitionsSchema> {
    let missing = asked.iter().filter_map(|PartitionsSchema { topic, partition_ids }| {
        let known = of.binary_search_by(|known| known.topic.cmp(topic)).map(|place| &of[place].partition_ids);
        let is_missing =
            |id: &i32| known.is_err() || known.is_ok_and(|known| known.binary_search(id).is_err());
        let partition_ids: Vec<i32> = partition_ids.iter().copied().filter(is_missing).collect();
        (!partition_ids.is_empty()).then(|| PartitionsSchema { topic: topic.clone(), partition_ids })
    });
    missing.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(places: &[(&str, &[i32])]) -> Vec<PartitionsSchema> {
        let one = |(topic, ids): &(&str, &[i32])| PartitionsSchema {
            topic: (*topic).to_owned(),
            partition_ids: ids.to_vec(),
        };
        places.iter().map(one).collect()
    }

    #[test]
    fn lists_stay_sorted_and_name_each_partition_once() {
        let known = union(&[], &of(&[("b", &[3, 1, 3]), ("a", &[0])]));
        assert_eq!(known, of(&[("a", &[0]), ("b", &[1, 3])]));
        assert_eq!(union(&known, &of(&[("b", &[2, 1])])), of(&[("a", &[0]), ("b", &[1, 2, 3])]));
        assert_eq!(
            missing(&known, &of(&[("b", &[3, 4]), ("c", &[0]), ("a", &[0])])),
            of(&[("b", &[4]), ("c", &[0])])
        );
    }
}
