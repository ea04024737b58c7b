//! The outcome of a redrive.

use std::collections::BTreeMap;

use klamm_client_core::TopicPartition;
use klamm_operations::groups::jobs::JobId;
use schemars::JsonSchema;
use serde::Serialize;

use super::letter::{Letter, Place};
use crate::content::view::RecordView;

/// Maximum number of letters that a report names, of those that are sent and of those that are left.
pub const LISTED_MAX: usize = 100;

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct Redriven {
    pub group: String,
    pub dead_letter_topic: String,
    /// Number of jobs that were sent.
    pub sent: usize,
    /// That number for each topic.
    pub sent_by_topic: BTreeMap<String, usize>,
    /// Number of letters that cannot be sent. Later redrives try them again, unless they were dismissed.
    pub left: usize,
    /// Number of letters that were skipped because their job has another letter.
    pub duplicates: usize,
    /// The limit has left out further letters.
    pub has_more: bool,
    /// The first 100 letters that can be sent, only in a dry run, and the first 100 that cannot.
    pub letters: Vec<DeadLetter>,
    pub warnings: Vec<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeadLetter {
    /// The partition of the letter in the dead-letter topic.
    pub partition: i32,
    pub offset: i64,
    /// When the letter was written, in ms since 1970.
    pub timestamp: i64,
    /// The record that has died. Null if the headers of the letter are damaged.
    pub job: Option<JobId>,
    pub deliveries: Option<i16>,
    /// Why the job has died, in the words of the broker.
    pub cause: Option<String>,
    /// Why the letter cannot be sent; null if it can.
    pub obstacle: Option<String>,
    /// A preview of the job. Null if its content is lost.
    pub record: Option<RecordView>,
}

impl DeadLetter {
    pub(super) fn of(letter: &Letter) -> DeadLetter {
        let (partition, offset) = letter.place();
        DeadLetter {
            partition,
            offset,
            timestamp: letter.record.timestamp_ms,
            job: letter.source.as_ref().map(|(id, offset)| JobId::new(id, *offset)),
            deliveries: letter.deliveries,
            cause: letter.cause.clone(),
            obstacle: None,
            record: None,
        }
    }

    pub(super) fn place(&self) -> Place {
        (self.partition, self.offset)
    }
}

impl Redriven {
    pub(super) fn add_sent(&mut self, partition: &TopicPartition) {
        self.sent += 1;
        *self.sent_by_topic.entry(partition.topic.to_string()).or_default() += 1;
    }

    pub(super) fn add_left(&mut self, letter: DeadLetter, obstacle: String) {
        self.left += 1;
        if self.left <= LISTED_MAX {
            self.letters.push(DeadLetter { obstacle: Some(obstacle), ..letter });
        }
    }
}
