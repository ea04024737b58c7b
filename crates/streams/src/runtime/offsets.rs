//! Commits offsets without a transaction, and deletes committed records of repartition topics.

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::records::delete_records;
use klamm_client_core::group::{Committed, commits};
use klamm_client_core::{ClientFault, Cluster};
use klamm_streams_task::Application;
use klamm_streams_task::metadata::Metadata;
use klamm_streams_task::plan::{StoreLog, TopicId, TopicKind};

use super::interruption::{Interruption, Outcome};
use crate::group::Member;

/// Pauses in ms before a commit is repeated. A heartbeat with a newer epoch may be on its way.
const PAUSES_MS: [u64; 5] = [5, 20, 100, 400, 1000];

pub type Offsets = BTreeMap<TopicPartition, Committed>;

pub fn committed(offset: i64, metadata: &Metadata) -> Committed {
    Committed { offset, leader_epoch: -1, metadata: metadata.encode() }
}

pub async fn commit(cluster: &Cluster, member: &Member, offsets: &Offsets) -> Outcome {
    let mut pauses = PAUSES_MS.into_iter();
    loop {
        let codes = commits::commit(cluster, member.metadata(), offsets).await;
        let codes = codes.map_err(|fault| Interruption::of_request("cannot commit offsets", &fault))?;
        let code_of = |partition| codes.get(partition).copied().unwrap_or(ErrorCode::UnknownServerError);
        let Some((partition, code)) =
            offsets.keys().map(|it| (it, code_of(it))).find(|(_, code)| !code.is_none())
        else {
            return Ok(());
        };
        let may_pass =
            code.is_retriable() || matches!(code, ErrorCode::StaleMemberEpoch | ErrorCode::IllegalGeneration);
        let Some(pause_ms) = pauses.next().filter(|_| may_pass) else {
            let failed = format!("cannot commit the offset of {partition}");
            return Err(Interruption::of_request(failed, &ClientFault::refused(code)));
        };
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
    }
}

/// Whether no store and no other subtopology needs the committed records of a topic.
pub fn is_purged(application: &Application, topic: TopicId) -> bool {
    let plan = &application.plan;
    let readers = plan.subtopologies.iter().filter(|it| it.sources.iter().any(|(_, read)| *read == topic));
    matches!(plan.topics[topic.0].kind, TopicKind::Repartition { .. })
        && readers.count() == 1
        && plan.stores.iter().all(|store| store.log != StoreLog::Source(topic))
}

pub async fn purge(cluster: Cluster, before: BTreeMap<TopicPartition, i64>) {
    let mut results = delete_records(&cluster, &before).await.into_iter();
    if let Some((partition, Err(fault))) = results.find(|(_, result)| result.is_err()) {
        tracing::warn!("The processed records of {partition} are not deleted yet: {fault}");
    }
}
