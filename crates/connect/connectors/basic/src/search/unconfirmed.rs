//! The records that could not be applied, and that are harmless only if a later one replaces their document.
//!
//! That later record always comes when records are repeated. It does not if a topic was created again, or if
//! a key has moved to another partition.
//!
//! | Event | Effect |
//! |---|---|
//! | a record meets a higher version, or its unchanged value is not in the index | it is unconfirmed, and its offset is not committed |
//! | a later record of the partition replaces or deletes the document | it is confirmed |
//! | the partition is read to its end, or ends before the higher version | its topic stops |

use std::collections::HashMap;

use klamm_connect_api::{Failure, Origin, SinkOffsets, TopicPartition};

/// Maximum number of documents that are tracked for a partition.
const DOCUMENTS_MAX: usize = 10_000;

pub enum Cause {
    HigherVersion(i64),
    /// The stored document lacks this field.
    MissingValue(String),
}

#[derive(Default)]
pub struct Unconfirmed(HashMap<TopicPartition, Partition>);

#[derive(Default)]
struct Partition {
    /// The consumer's position at the last flush.
    position: i64,
    /// The offset of the first unconfirmed record, by the index, id and routing of its document.
    documents: HashMap<Vec<u8>, (i64, Cause)>,
}

impl Unconfirmed {
    pub fn add(&mut self, origin: &Origin, document: &[u8], cause: Cause) {
        let documents = &mut self.0.entry(origin.partition.clone()).or_default().documents;
        if documents.len() < DOCUMENTS_MAX {
            documents.entry(document.to_vec()).or_insert((origin.offset, cause));
        }
    }

    pub fn confirm(&mut self, partition: &TopicPartition, document: &[u8]) {
        let Some(state) = self.0.get_mut(partition) else { return };
        state.documents.remove(document);
        if state.documents.is_empty() {
            self.forget(partition);
        }
    }

    pub fn forget(&mut self, partition: &TopicPartition) {
        self.0.remove(partition);
    }

    pub fn partitions(&self) -> Vec<TopicPartition> {
        self.0.keys().cloned().collect()
    }

    /// Notes the consumer's positions, and lowers them to the first unconfirmed records.
    pub fn hold_back(&mut self, positions: &mut SinkOffsets) {
        for (partition, state) in &mut self.0 {
            let Some(position) = positions.get_mut(partition) else { continue };
            state.position = position.offset;
            position.offset = state.documents.values().map(|entry| entry.0).fold(position.offset, i64::min);
        }
    }

    /// The first record that a partition which ends at the offset `end` cannot confirm, with its fatal failure.
    pub fn first_failed(&self, partition: &TopicPartition, end: i64) -> Option<(Origin, Failure)> {
        let state = self.0.get(partition)?;
        let is_final = |cause: &Cause| {
            state.position >= end || matches!(cause, Cause::HigherVersion(version) if *version >= end)
        };
        let first = state.documents.values().filter(|entry| is_final(&entry.1)).min_by_key(|entry| entry.0);
        let (offset, cause) = first?;
        let failure = Failure::fatal(match cause {
            Cause::HigherVersion(version) => format!(
                "the record at offset {offset} of {partition} is not written: its document has the version \
                 {version}, which is not from this partition. The topic was created again, the key is in several \
                 partitions or topics, or another client has changed the document. Send each key to one \
                 partition, and fill a new index from a topic that has all documents"
            ),
            Cause::MissingValue(field) => format!(
                "the record at offset {offset} of {partition} has a placeholder for the unchanged field {field}, \
                 and the index lacks its value. Copy the table again with `klamm connector snapshot`, and then \
                 restart this task. To prevent this after a change of a key, set klamm.reread.on.key.change=true \
                 in the source, or give the table REPLICA IDENTITY FULL"
            ),
        });
        // A fatal failure makes no dead letter, so the record's content is not needed.
        let origin = Origin {
            partition: partition.clone(),
            offset: *offset,
            timestamp_ms: None,
            key: None,
            value: None,
            headers: Vec::new(),
        };
        Some((origin, failure))
    }
}
