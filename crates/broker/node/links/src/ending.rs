//! Aborts the copied transactions that are open when a topic becomes writable. Their coordinator is at the source, so
//! they would block the readers of committed records for ever.
//!
//! Each new leader does this again, so no state is needed, and it also works after the link was deleted.

use std::sync::Arc;

use klamm_base::{ErrorCode, TopicIdPartition};
use klamm_node_data::partitions::Partition;
use klamm_node_host::events::LinkEvent;
use klamm_settings::topic::LinkRole;

use crate::Links;
use crate::state::Aborted;

/// The pause while a leader is held, has too few replicas, or has no space.
const PAUSE_MS: i64 = 100;

/// Call it when a partition has become the leader, and when its settings have changed.
pub fn attach(links: &Arc<Links>, partition: &Arc<Partition>) {
    let id = partition.id;
    if partition.config().link == LinkRole::Ended && is_leader(links, id) && abort(links, partition).is_err()
    {
        links.common.host.tasks.spawn(Box::pin(repeat(links.clone(), id)));
    }
}

async fn repeat(links: Arc<Links>, id: TopicIdPartition) {
    while is_leader(&links, id) {
        links.common.sleep(PAUSE_MS).await;
        // A move to another directory replaces the partition.
        let partition = links.replicas.by_id(id.topic_id, id.partition);
        if partition.is_some_and(|partition| abort(&links, &partition).is_ok()) {
            return;
        }
    }
}

fn is_leader(links: &Links, id: TopicIdPartition) -> bool {
    let image = links.common.image.get();
    image.topics.partition(id.topic_id, id.partition).is_some_and(|it| it.leader == links.common.node_id)
}

fn abort(links: &Links, partition: &Arc<Partition>) -> Result<(), ErrorCode> {
    let mut aborted = links.aborted.lock();
    let transactions = partition.abort_copied_transactions(links.common.now())?;
    if !transactions.is_empty() {
        let event =
            LinkEvent::Aborted { partition: partition.name().to_string(), transactions: transactions.len() };
        links.common.log(event);
        aborted.insert(partition.id, Aborted { transactions, end: partition.log_ends().assigned.offset });
    }
    Ok(())
}
