//! Finds the offsets at which a task begins to read.

use std::collections::BTreeMap;

use klamm_client_core::ErrorCode;
use klamm_client_core::admin::groups::committed_offsets;
use klamm_client_core::consumer::{OffsetSpec, StartAt, list_offsets};
use klamm_connect_api::{Context, Failure, Fields, TopicPartition};
use tokio::time::Instant;

use super::reading::{CANNOT_READ, MirrorSource};
use crate::requests::{failure, is_error};

impl MirrorSource {
    /// Tells the consumer where each partition begins: after its stored offset, or else at the offset of the
    /// consumer's group, or else where `auto.offset.reset` says.
    pub(super) async fn assign(&mut self, context: &Context, group: Option<&str>) -> Result<(), Failure> {
        let partitions: Vec<Fields> =
            self.copiers.values().map(|copier| copier.source_partition().clone()).collect();
        let stored = context.offsets(&partitions).await?;
        let committed = match group {
            Some(group) => committed_offsets(self.consumer.cluster(), group).await,
            None => Ok(Default::default()),
        };
        let committed =
            committed.map_err(|fault| failure("cannot read the offsets of the consumer's group", &fault))?;
        let beginning = self.beginning();
        let mut starts = Vec::new();
        for ((partition, copier), stored) in self.copiers.iter_mut().zip(stored) {
            let after_stored = stored.and_then(|stored| copier.resume(&stored));
            let at_group = committed.get(partition).map(|committed| StartAt::Offset(committed.offset));
            let start = after_stored.or(at_group).unwrap_or(beginning);
            starts.push((partition.clone(), start));
        }
        self.resolve_starts(&mut starts).await?;
        self.consumer.assign(starts);
        self.reached = Instant::now();
        Ok(())
    }

    /// Replaces the starts that depend on the time with offsets. Otherwise a restart would skip what has
    /// arrived since.
    async fn resolve_starts(&mut self, starts: &mut [(TopicPartition, StartAt)]) -> Result<(), Failure> {
        let mut wanted = BTreeMap::new();
        let mut latest = BTreeMap::new();
        for (partition, start) in starts.iter() {
            if let StartAt::Spec(spec) = start
                && *spec != OffsetSpec::Earliest
            {
                wanted.insert(partition.clone(), *spec);
                latest.insert(partition.clone(), OffsetSpec::Latest);
            }
        }
        let cluster = self.consumer.cluster();
        let isolation = self.consumer.options().isolation_level;
        // If no record is as new as the wanted time, the partition begins at its end. The ends are asked for
        // first, so that a record which arrives between the two requests is not skipped.
        let ends = list_offsets(cluster, &latest, isolation).await;
        let found = list_offsets(cluster, &wanted, isolation).await;
        for (partition, start) in starts {
            let offset = match (ends.get(partition), found.get(partition)) {
                (Some(Ok(end)), Some(Ok(found))) if found.offset < 0 => end.offset,
                (_, Some(Ok(found))) if found.offset >= 0 => found.offset,
                (Some(Err(fault)), _) | (_, Some(Err(fault)))
                    if !is_error(fault, ErrorCode::TopicAuthorizationFailed) =>
                {
                    return Err(failure(CANNOT_READ, fault));
                }
                _ => continue,
            };
            let topic_id = cluster.known_topic(&partition.topic).map(|topic| topic.id);
            if let Some(copier) = self.copiers.get_mut(partition) {
                self.first_offsets.push(copier.begin_at(offset, topic_id));
            }
            *start = StartAt::Offset(offset);
        }
        Ok(())
    }
}
