//! Fetches what batches need: the leaders of their partitions, connections, a producer id.
//!
//! A job ends when it has succeeded, or when newer metadata may be needed. [`Sender::send_due`] starts it again while a
//! batch needs it.

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_wire::InitProducerIdRequest;

use super::{Destination, Event, Sender};
use crate::producer::sequences::ProducerId;
use crate::{ClientFault, Cluster};

/// What a batch may need before it can be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Missing {
    Topics,
    Connection(i32),
    ProducerId,
}

impl Sender {
    fn begin_to_fetch(&mut self, missing: Missing, job: impl Future<Output = ()> + Send + 'static) {
        if self.fetching.insert(missing) {
            self.spawn(async move {
                job.await;
                Event::Fetched(missing)
            });
        }
    }

    pub(super) fn fetch_topics(&mut self, names: BTreeSet<String>) {
        let cluster = self.shared.cluster.clone();
        let create = self.shared.options.create_topics;
        self.begin_to_fetch(Missing::Topics, async move {
            if cluster.topics(&names, create).await.is_err() {
                tokio::time::sleep(cluster.options().backoff().pause(0)).await;
            }
        });
    }

    /// Connects to a leader. Until then the metadata of its partitions is requested repeatedly: they may have moved.
    /// If the authentication fails, so do their batches.
    pub(super) fn connect(&mut self, node: i32, batches: &[Destination]) {
        let topics: BTreeSet<Arc<str>> = batches.iter().map(|batch| batch.partition.topic.clone()).collect();
        let partitions: Vec<_> = batches.iter().map(|batch| batch.partition.clone()).collect();
        let shared = self.shared.clone();
        self.begin_to_fetch(Missing::Connection(node), async move {
            let refresh_topics = || {
                topics.iter().for_each(|topic| shared.cluster.forget_topic(topic));
                shared.ready.notify_one();
            };
            let connected = shared.cluster.node(node);
            tokio::pin!(connected);
            loop {
                match tokio::time::timeout(shared.cluster.options().retry_backoff_max, &mut connected).await {
                    Ok(Ok(_)) => return,
                    Ok(Err(fault)) if fault.authentication().is_some() => {
                        shared.accumulator.fail_waiting(&partitions, &fault.into());
                        break;
                    }
                    Ok(Err(_)) => break,
                    Err(_) => refresh_topics(),
                }
            }
            refresh_topics();
            tokio::time::sleep(shared.cluster.options().backoff().pause(0)).await;
        });
    }

    pub(super) fn fetch_producer_id(&mut self) {
        if self.fetching.insert(Missing::ProducerId) {
            let cluster = self.shared.cluster.clone();
            self.spawn(async move { Event::ProducerId(producer_id(&cluster).await) });
        }
    }
}

/// Asks for a producer id until the cluster assigns one, or responds with an error that is not retriable.
async fn producer_id(cluster: &Cluster) -> Result<ProducerId, ClientFault> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        ..InitProducerIdRequest::default()
    };
    let ask = || async {
        let response = cluster.any().await?.call(&request).await?;
        ClientFault::check(response.error_code, None)?;
        Ok::<_, ClientFault>(ProducerId { id: response.producer_id, epoch: response.producer_epoch })
    };
    loop {
        match ask().await {
            Err(fault) if fault.is_retriable() => {
                tokio::time::sleep(cluster.options().backoff().pause(0)).await
            }
            result => return result,
        }
    }
}
