//! Hash of the topics that a group reads: a change means that the group needs a new assignment. Other brokers compare it
//! with their own, so it must be the one that Kafka computes (Kafka: `Utils.computeGroupHash`, `computeTopicHash`).

use klamm_base::Uuid;
use twox_hash::XxHash3_64;

use crate::group::metadata::{GroupMetadata, TopicMetadata};

/// First byte of the data of a topic.
const MAGIC: u8 = 0;

/// Hash of the existing topics among `names`, which are sorted; 0 when there are none.
pub fn metadata_hash<'a>(names: impl Iterator<Item = &'a String>, metadata: &dyn GroupMetadata) -> i64 {
    let topics = names.filter_map(|name| metadata.topic_by_name(name));
    let hash = |topic: TopicMetadata<'_>| metadata.topic_hash(topic.id, &|| topic_hash(&topic, metadata));
    let hashes: Vec<u8> = topics.flat_map(|topic| hash(topic).to_le_bytes()).collect();
    if hashes.is_empty() { 0 } else { XxHash3_64::oneshot(&hashes) as i64 }
}

fn topic_hash(topic: &TopicMetadata<'_>, metadata: &dyn GroupMetadata) -> u64 {
    let mut data = vec![MAGIC];
    let Uuid(id) = topic.id;
    // Two longs of Java, in the byte order of the hash.
    data.extend(id[..8].iter().rev().chain(id[8..].iter().rev()));
    put_text(&mut data, topic.name);
    data.extend(topic.partitions.to_le_bytes());
    for partition in 0..topic.partitions {
        data.extend(partition.to_le_bytes());
        let mut racks = metadata.racks(topic.id, partition);
        racks.sort_by(|a, b| a.encode_utf16().cmp(b.encode_utf16()));
        for rack in racks {
            data.extend(units(rack).to_le_bytes());
            put_text(&mut data, rack);
        }
    }
    XxHash3_64::oneshot(&data)
}

/// Number of UTF-16 units: the length in Java.
fn units(text: &str) -> i32 {
    i32::try_from(text.encode_utf16().count()).unwrap_or(i32::MAX)
}

fn put_text(data: &mut Vec<u8>, text: &str) {
    text.encode_utf16().for_each(|unit| data.extend(unit.to_le_bytes()));
    data.extend(units(text).to_le_bytes());
}
