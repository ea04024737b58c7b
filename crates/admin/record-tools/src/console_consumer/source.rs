//! The source of records: one partition, or a member of a group.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use klamm_client_core::ClientFault;
use klamm_client_core::consumer::{ConsumedRecord, Consumer, StartAt};
use klamm_client_core::group::GroupConsumer;

pub enum RecordSource {
    Alone(Box<Consumer>),
    Member(Box<GroupConsumer>),
}

impl RecordSource {
    /// Records that have arrived, or arrive within `timeout`.
    ///
    /// # Errors
    /// [`ClientFault`]
    pub async fn poll(&mut self, timeout: Duration) -> Result<VecDeque<ConsumedRecord>, ClientFault> {
        match self {
            RecordSource::Alone(consumer) => consumer.poll(timeout).await,
            RecordSource::Member(member) => member.poll(timeout).await,
        }
    }

    /// Goes back to the first record that was not written, so that it is not committed, and leaves the group.
    ///
    /// # Errors
    /// [`ClientFault`]: the coordinator removes the member when its session expires.
    pub async fn close(self, left: VecDeque<ConsumedRecord>) -> Result<(), ClientFault> {
        let RecordSource::Member(mut member) = self else { return Ok(()) };
        let mut first = BTreeMap::new();
        for record in left {
            first.entry(record.partition).or_insert(record.offset);
        }
        for (partition, offset) in first {
            member.seek(&partition, StartAt::Offset(offset));
        }
        member.close().await
    }
}
