//! The requests of `klamm restore`; see [`klamm_wire::ProduceRequest::ACKS_OF_RESTORE`].

use klamm_base::ErrorCode;
use klamm_base::codec::Records;
use klamm_node_host::access::authorizer::{Operation, Resource};
use klamm_replica::Acks;

use super::Appending;

impl Appending<'_> {
    /// Appends all batches, and waits for the replicas. They could forge markers, so they need Alter on the cluster.
    pub(super) async fn restore(&mut self, timeout_ms: i32) {
        if !self.replicas.common.rights(self.context).allow(Operation::Alter, Resource::Cluster) {
            return self.refuse_all(ErrorCode::ClusterAuthorizationFailed);
        }
        for topic in 0..self.records.len() {
            for partition in 0..self.records[topic].len() {
                if let Err(error) = self.restore_one(topic, partition) {
                    self.response_mut(topic, partition).error_code = error.code();
                }
            }
        }
        self.settle();
        let timeout = self.context.now.mono.plus_ms(timeout_ms.into());
        self.wait(Acks::All, timeout, timeout).await;
    }

    fn restore_one(&mut self, topic: usize, partition: usize) -> Result<(), ErrorCode> {
        let target = self.target(topic, partition)?;
        if target.is_internal {
            return Err(ErrorCode::InvalidTopicException);
        }
        let Records::Bytes(records) = std::mem::take(&mut self.records[topic][partition]) else {
            return Err(ErrorCode::InvalidRecord);
        };
        let sleeper = self.sleeper();
        let transaction = self.confirmed.check((topic, partition))?;
        let landed = target.append_restored(&self.append_of(Acks::All, records, transaction, &sleeper))?;
        self.landed(topic, partition, target, Ok(landed));
        Ok(())
    }
}
