//! The coordinators of groups, transactions and share state on this broker.

use std::sync::Arc;

use klamm_base::{ErrorCode, Now};
use klamm_wire::AllocateProducerIdsRequest;

use super::common::Common;
use crate::coordinators::producer_ids::{self, ProducerIds};
use crate::coordinators::{
    GROUP_METADATA_TOPIC, GroupCoordinators, SHARE_STATE_TOPIC, ShareCoordinators, ShareStateContext,
    TRANSACTION_STATE_TOPIC, TransactionCoordinators,
};
use crate::host::peers::Channel;
use crate::host::request::RequestContext;
use crate::partitions::{Partition, Partitions};
use crate::waiting::gather::Wakes;

/// The coordinators of this broker.
pub struct Coordinators {
    pub common: Arc<Common>,
    pub groups: GroupCoordinators,
    pub transactions: TransactionCoordinators,
    pub shares: ShareCoordinators,
    pub producer_ids: ProducerIds,
}

impl Coordinators {
    /// Applies the newest image. The partitions must have applied it.
    pub fn follow(&self, partitions: &Partitions, wakes: &mut Wakes) {
        self.groups.follow(&self.common.image, partitions, wakes);
        self.transactions.follow(&self.common.image, partitions, wakes);
        self.shares.follow(&self.common.image, partitions, wakes);
    }

    /// The context for calls into the share coordinators.
    pub fn share_context(&self, now: Now) -> ShareStateContext {
        ShareStateContext::new(&self.common.settings(), self.groups.metadata(), now)
    }

    /// The log of a coordinator has progressed.
    pub fn progressed(&self, partition: &Arc<Partition>, now: Now, wakes: &mut Wakes) {
        let settings = &self.common.settings();
        match &*partition.topic {
            GROUP_METADATA_TOPIC => self.groups.progressed(partition, settings, now, wakes),
            TRANSACTION_STATE_TOPIC => {
                self.transactions.progressed(partition, settings, &self.common.image, now, wakes);
            }
            SHARE_STATE_TOPIC => self.shares.progressed(partition, &self.share_context(now), wakes),
            _ => {}
        }
    }

    /// A producer id that no other producer gets (invariant 25). A request that finds no id left allocates a block;
    /// later requests wait for it.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS when the controller allocates no block, as in Kafka.
    pub async fn next_producer_id(&self, context: &RequestContext) -> Result<i64, ErrorCode> {
        loop {
            let allocation = match self.producer_ids.next() {
                producer_ids::Next::Id(id) => return Ok(id),
                producer_ids::Next::Wait(gather) => {
                    gather.wait().await;
                    continue;
                }
                producer_ids::Next::Allocate(allocation) => allocation,
            };
            let broker_id = self.common.node_id;
            let broker_epoch = self.common.epoch();
            let request = AllocateProducerIdsRequest { broker_id, broker_epoch };
            let response =
                self.common.controller_channel.call(Channel::ProducerIds, request, context.now).await;
            self.common
                .host
                .events
                .check(klamm_wire::ApiKey::AllocateProducerIds, response.as_ref().map(|it| it.error_code));
            match response {
                Ok(block) if block.error_code == 0 => {
                    allocation.complete(block.producer_id_start, block.producer_id_len);
                }
                _ => return Err(ErrorCode::CoordinatorLoadInProgress),
            }
        }
    }
}
