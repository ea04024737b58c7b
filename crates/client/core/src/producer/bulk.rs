//! Sends many records whose results are not needed one by one.

use tokio::sync::OwnedSemaphorePermit;

use super::accumulator::NeedsMemory;
use super::transactions::Operation;
use super::{Delivery, ProduceFault, Producer, RecordRef, Shared, has_partition};
use crate::Topic;
use crate::runtime::BoxFuture;
use crate::runtime::clock::{Deadline, now_ms};

impl Producer {
    /// As [`Producer::send_all`], but keeps nothing for each record, and returns only the last one.
    /// [`Producer::take_failure`] reports the faults of the others.
    ///
    /// # Errors
    /// The fault of a record that was not appended to a batch. No later record was appended.
    #[doc(hidden)]
    pub fn send_bulk<'a>(
        &'a self,
        name: &'a str,
        records: &'a [RecordRef<'a>],
    ) -> BoxFuture<'a, Result<Option<Delivery>, ProduceFault>> {
        Box::pin(async move {
            let transactional = self.shared.transactional.as_ref();
            transactional.map_or(Ok(()), |transactional| transactional.state().start(Operation::Send))?;
            let sent = self.append_bulk(name, records).await;
            if let (Some(transactional), Err(fault)) = (transactional, &sent) {
                transactional.batch_failed(fault);
            }
            sent
        })
    }

    async fn append_bulk(
        &self,
        name: &str,
        records: &[RecordRef<'_>],
    ) -> Result<Option<Delivery>, ProduceFault> {
        let Shared { accumulator, options, ready, .. } = &*self.shared;
        let mut deadline = Deadline::new(options.block_timeout);
        let mut topic = self.topic(name, None, &mut deadline).await?;
        for record in records {
            if !has_partition(&topic, record.partition) {
                topic = self.find_topic(name, record.partition, &mut deadline).await?;
            }
            if let Some(fault) = self.refusal(&topic, record) {
                return Err(fault);
            }
        }
        let mut rest = records;
        let mut memory = None;
        loop {
            match self.try_append_bulk(&topic, &mut rest, memory) {
                Ok(last) => return Ok(last),
                Err(NeedsMemory { size }) => {
                    memory = Some(accumulator.memory(size, deadline.left(), ready).await?);
                }
            }
        }
    }

    /// Removes the appended records from `rest`.
    fn try_append_bulk(
        &self,
        topic: &Topic,
        rest: &mut &[RecordRef<'_>],
        memory: Option<OwnedSemaphorePermit>,
    ) -> Result<Option<Delivery>, NeedsMemory> {
        let records = *rest;
        let mut kept = Vec::new();
        let mut numbered = records.iter().copied().enumerate().peekable();
        let appended =
            self.shared.accumulator.append(topic, &mut numbered, memory, now_ms(), |index, one| {
                if one.wakes_sender || index + 1 == records.len() {
                    kept.push(one);
                }
            });
        *rest = &records[records.len() - numbered.len()..];
        let last = kept.into_iter().fold(None, |_, one| Some(self.announce(one)));
        appended.map(|()| last)
    }
}
