//! Batches that are appended later than the others: their validation is slow work or needs the Schema Registry, or
//! their partition is changing its log directory.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::{ErrorCode, Mono};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::Gather;
use klamm_node_host::waiting::schema_lookups::{Answer, Asker};
use klamm_records::Scratch;
use klamm_wire::ApiKey;

use crate::ReplicaManager;
use crate::partitions::leader::append::Ready;
use crate::partitions::leader::schema_ids::KnownSchemas;
use crate::partitions::{Append, AppendFailure, AppendResult, Partition, TransactionCheck};

/// A batch that is validated as slow work, and its place in the response.
pub struct Slow {
    pub topic: usize,
    pub partition: usize,
    pub target: Arc<Partition>,
    pub records: Bytes,
    pub transaction: TransactionCheck,
}

/// Validates the slow batches of one request.
pub struct SlowBatchValidator<'a> {
    replicas: &'a ReplicaManager,
    context: &'a RequestContext,
    zstd_allowed: bool,
    /// Why the registry has not answered. The request does not ask it again.
    unavailable: Option<String>,
}

impl<'a> SlowBatchValidator<'a> {
    pub fn new(
        replicas: &'a ReplicaManager,
        context: &'a RequestContext,
        zstd_allowed: bool,
    ) -> SlowBatchValidator<'a> {
        SlowBatchValidator { replicas, context, zstd_allowed, unavailable: None }
    }

    /// Each round adds answers of the registry, until they decide all ids or the time of the request is over.
    pub async fn examine(&mut self, slow: &Slow) -> Result<Ready, AppendFailure> {
        let mut answers: Option<Arc<BTreeMap<i32, Answer>>> = None;
        loop {
            let ids = match self.examine_with(slow, answers.clone()).await {
                Err(AppendFailure::UndecidedIds(ids)) => ids,
                examined => return examined,
            };
            for id in ids {
                let answer = self.ask(id).await?;
                Arc::make_mut(answers.get_or_insert_default()).insert(id, answer);
            }
        }
    }

    async fn examine_with(
        &self,
        slow: &Slow,
        answers: Option<Arc<BTreeMap<i32, Answer>>>,
    ) -> Result<Ready, AppendFailure> {
        let host = &self.replicas.common.host;
        let target = slow.target.clone();
        let records = slow.records.clone();
        let lookups = host.schema_lookups.clone();
        let zstd_allowed = self.zstd_allowed;
        let now = self.context.now;
        let limits = self.replicas.batch_limits;
        let examine = move |scratch: &mut Scratch| {
            let schemas = KnownSchemas { lookups: &lookups, answers: answers.as_deref(), arrived: now.mono };
            target.examine(&records, zstd_allowed, now, limits, schemas, scratch)
        };
        let address = self.context.connection.client_address;
        host.slow_work.run(ApiKey::Produce, self.context.api_version, address, examine).await
    }

    async fn ask(&mut self, id: i32) -> Result<Answer, AppendFailure> {
        let host = &self.replicas.common.host;
        let address = self.context.connection.client_address;
        let asker = Asker { address, arrived: self.context.now.mono, timers: &host.timers };
        let answer = match self.unavailable.take() {
            Some(why) => Err(why),
            None => host.schema_lookups.ask(id, asker).await,
        };
        self.unavailable = answer.as_ref().err().cloned();
        answer.map_err(|why| AppendFailure::RegistryUnavailable { id, why })
    }
}

/// Appends a batch that was examined. If `target` changes its log directory meanwhile, the batch waits until `timeout`, and
/// `target` becomes the partition in the new directory.
pub async fn append(
    replicas: &ReplicaManager,
    target: &mut Arc<Partition>,
    ready: Result<Ready, AppendFailure>,
    append: &Append<'_>,
    timeout: Mono,
) -> Result<AppendResult, AppendFailure> {
    let ready = ready?;
    loop {
        match target.append_ready(ready.clone(), append) {
            Err(AppendFailure::Held) => {}
            landed => return landed,
        }
        let swapped = Gather::new(1);
        if replicas.moves.wait_for_swap(&swapped) {
            let _deadline = replicas.common.host.timers.arm(timeout, swapped.clone());
            swapped.wait().await;
            if !swapped.is_complete() {
                break;
            }
        }
        let Some(moved) = replicas.partitions.by_id(target.topic_id(), target.id.partition) else { break };
        *target = moved;
    }
    Err(AppendFailure::Code { error: ErrorCode::NotLeaderOrFollower, log_start_offset: -1 })
}

/// Copies small records that may wait for long, so that they do not keep the receive buffer in memory.
pub fn unpinned(records: Bytes) -> Bytes {
    const COPIED_BYTES_MAX: usize = 64 * 1024;
    if records.len() > COPIED_BYTES_MAX { records } else { Bytes::copy_from_slice(&records) }
}
