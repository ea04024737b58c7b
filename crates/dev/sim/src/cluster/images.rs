//! The committed metadata images of all nodes, by their last offset (invariants 57, 58, 60 and 62).

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_metadata::MetadataImage;

/// The committed images that nodes have published, by their last offset.
#[derive(Default)]
pub struct Images {
    pub by_offset: BTreeMap<i64, Arc<MetadataImage>>,
    /// What each running process has published last.
    published: BTreeMap<i32, Arc<MetadataImage>>,
}

impl Images {
    /// Checks what a node has published; false when the node has published nothing new.
    pub fn check(&mut self, node: i32, image: &Arc<MetadataImage>) -> bool {
        let offset = offset_of(image);
        let before = self.published.get(&node);
        if offset < 0 || before.is_some_and(|before| Arc::ptr_eq(before, image)) {
            return false;
        }
        let last = before.map_or(-1, |before| offset_of(before));
        assert!(last <= offset, "node {node} publishes offset {offset} after {last}");
        self.published.insert(node, image.clone());
        if let Some(known) = self.by_offset.get(&offset) {
            assert!(
                **known == **image,
                "node {node} has another image at offset {offset}:\n{image:#?}\n{known:#?}"
            );
            return true;
        }
        check_replicas(image);
        let before = self.by_offset.range(..offset).next_back();
        let after = self.by_offset.range(offset..).next();
        before.into_iter().for_each(|(_, before)| check_order(before, image));
        after.into_iter().for_each(|(_, after)| check_order(image, after));
        self.by_offset.insert(offset, image.clone());
        true
    }

    /// The process of a node has ended.
    pub fn process_ended(&mut self, node: i32) {
        self.published.remove(&node);
    }

    /// The newest image that any node has published.
    pub fn newest(&self) -> Option<&Arc<MetadataImage>> {
        self.by_offset.last_key_value().map(|(_, image)| image)
    }

    pub fn newest_offset(&self) -> i64 {
        self.newest().map_or(-1, |image| offset_of(image))
    }
}

pub fn offset_of(image: &MetadataImage) -> i64 {
    image.provenance.last_contained_offset
}

/// An ISR contains unfenced brokers only, and none of the ELR.
fn check_replicas(image: &MetadataImage) {
    let is_unfenced = |id: &i32| image.cluster.broker(*id).is_some_and(|broker| !broker.fenced);
    for topic in image.topics.iter() {
        for (index, partition) in topic.partitions() {
            let is_sound = |id: &i32| is_unfenced(id) && !partition.elr.contains(id);
            let offset = offset_of(image);
            assert!(partition.isr.iter().all(is_sound), "{}-{index} at {offset}: {partition:?}", topic.name);
        }
    }
}

/// Epochs, levels and ids never decrease from an image to a later one.
fn check_order(before: &MetadataImage, after: &MetadataImage) {
    let ordered = ordered(before, after);
    let epochs = |image: &MetadataImage| i64::from(image.provenance.last_contained_epoch);
    ordered("the epoch of the quorum", epochs(before), epochs(after));
    let levels = after.features.finalized();
    for (feature, level) in before.features.finalized() {
        ordered(feature, level.into(), levels.get(feature).copied().unwrap_or(0).into());
    }
    for broker in before.cluster.brokers() {
        let later = after.cluster.broker(broker.id).map_or(i64::MAX, |later| later.epoch);
        ordered(&format!("the epoch of broker {}", broker.id), broker.epoch, later);
    }
    check_topics_and_ids(before, after);
}

/// Returns an assertion that a value does not decrease between these images.
fn ordered(before: &MetadataImage, after: &MetadataImage) -> impl Fn(&str, i64, i64) {
    let offsets = (offset_of(before), offset_of(after));
    move |what, before, after| {
        assert!(before <= after, "{what} decreases from {before} to {after}, offsets {offsets:?}");
    }
}

/// Producer ids and the epochs of partitions do not decrease, not even when the quorum is recovered from a stale copy.
pub fn check_topics_and_ids(before: &MetadataImage, after: &MetadataImage) {
    let ordered = ordered(before, after);
    let next_id = |image: &MetadataImage| image.producer_ids.next_producer_id();
    ordered("the next producer id", next_id(before), next_id(after));
    for topic in before.topics.iter() {
        for (index, partition) in topic.partitions() {
            let Some(later) = after.topics.partition(topic.id, index) else { continue };
            let name = format!("{}-{index}", topic.name);
            let leader_epochs = (partition.leader_epoch, later.leader_epoch);
            ordered(&format!("the leader epoch of {name}"), leader_epochs.0.into(), leader_epochs.1.into());
            let epochs = (partition.partition_epoch, later.partition_epoch);
            ordered(&format!("the partition epoch of {name}"), epochs.0.into(), epochs.1.into());
        }
    }
}
