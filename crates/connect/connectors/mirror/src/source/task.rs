//! A task of the source connector: it reads its partitions, and reports what the source cluster has lost.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::lock::Mutex;
use klamm_client_core::admin::groups::committed_offsets;
use klamm_client_core::consumer::{ConsumedRecord, OffsetSpec, StartAt, list_offsets};
use klamm_client_core::runtime::now_ms;
use klamm_client_core::{ClientFault, Consumer, ErrorCode};
use klamm_connect_api::{
    Batch, Connector, Context, Failure, Fields, Problem, Receipt, Setting, Settings, Source, SourceOffset,
    Tasks, TopicPartition, Warnings,
};
use tokio::time::Instant;

use super::background::Background;
use super::copier::{Copier, Shared};
use super::deliveries::{Deliveries, RecordHandling};
use super::plan::{plan, warn_of_converters};
use super::selection::is_routed;
use super::syncs::OtherWriters;
use crate::clients::{self, ClientConfig, ClientKind, Side};
use crate::offsets;
use crate::planning::{Periodic, poll_timeout};
use crate::policy::Policy;
use crate::requests::{failure, is_error};
use crate::settings::SOURCE_TABLE;
use crate::settings::source::{ASSIGNED_PARTITIONS, OFFSET_LAG_MAX};
use crate::settings::{EMITS_SYNCS, ENABLED};

/// Time between two checks of the source cluster.
const TICK: Duration = Duration::from_secs(1);
/// The warning about missing rights ends after this time without a refusal.
const REFUSAL_MEMORY: Duration = Duration::from_secs(600);
const RIGHTS_WARNING: &str = "rights";
const CANNOT_READ: &str = "cannot read the source cluster";
const HOW_TO_CONTINUE: &str = "the task stops because auto.offset.reset is none; earliest accepts this and all later \
                               losses, and copies all that is left. To accept only this one, remove the partition's \
                               offset with `klamm connector set-offset --offset null`. After a truncation, both \
                               may repeat records";

/// A task of the source connector.
pub struct MirrorSource {
    consumer: Consumer,
    copiers: BTreeMap<TopicPartition, Copier>,
    shared: Shared,
    deliveries: Arc<Mutex<Deliveries>>,
    background: Background,
    /// The time of the last batch with records.
    sent: Instant,
    /// Whether the copiers have got all records that the consumer has returned. It is false after a poll that
    /// has failed or was cancelled.
    is_in_step: bool,
    ticks: Periodic,
    warnings: Warnings,
    /// When the source cluster has last refused a read, while that has a warning.
    refused: Option<Instant>,
    /// The time of the last tick at which the source cluster was reachable.
    reached: Instant,
    /// The offsets of partitions that begin at a time or at their end. The first poll returns them.
    first_offsets: Vec<SourceOffset>,
}

impl Connector for MirrorSource {
    const SETTINGS: &'static [Setting] = SOURCE_TABLE;

    fn check(settings: &Settings) -> Vec<Problem> {
        let mut problems = clients::problems(settings, &used_clients(settings), |client| client.check());
        let name = "exactly.once.support";
        let support = settings.properties().get(name);
        let is_required = support.is_some_and(|value| value.trim().eq_ignore_ascii_case("required"));
        if is_required && !Self::supports_exactly_once(settings) {
            let message = "exactly.once.support=required needs source.consumer.isolation.level=read_committed, because \
                           records of aborted transactions would be copied otherwise";
            problems.push(Problem { name: name.to_owned(), message: message.to_owned() });
        }
        problems
    }

    fn warnings(settings: &Settings) -> Vec<Problem> {
        if Self::supports_exactly_once(settings) {
            return Vec::new();
        }
        let name = "source.consumer.isolation.level".to_owned();
        let message =
            format!("aborted records become ordinary ones in the copies; set {name}=read_committed");
        vec![Problem { name, message }]
    }

    async fn probe(settings: &Settings, context: &Context) -> Vec<Problem> {
        warn_of_converters(context);
        clients::problems(settings, &used_clients(settings), |client| client.probe())
    }

    async fn alter_offsets(_: &Settings, _: &Context, changes: &[SourceOffset]) -> Result<bool, Failure> {
        let example = offsets::partition_for_records("", &TopicPartition::new("", 0));
        // An offset is that of the last copied record, so -1 begins at record 0.
        offsets::check_changes(changes, &example, -1..=i64::MAX)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<MirrorSource, Failure> {
        let policy = Policy::new(settings);
        let handling = handling(settings, context);
        let mut partitions = assigned_partitions(settings)?;
        partitions.retain(|original| {
            !context.stopped_topics.contains(&Arc::<str>::from(policy.remote_topic(&original.topic)))
        });
        let mut copiers = BTreeMap::new();
        for (slot, partition) in partitions.iter().enumerate() {
            copiers.insert(partition.clone(), Copier::new(&policy, partition, slot));
        }
        let lag_max = if handling.has_syncs { settings.number(&OFFSET_LAG_MAX) } else { i64::MAX };
        let consumer = clients::consumer(settings, Side::Source, "replication-consumer")?;
        let deliveries =
            Arc::new(Mutex::new(Deliveries::new(&partitions, &policy, handling, &context.metrics)));
        let mut task = MirrorSource {
            background: Background::start(settings, &consumer, &deliveries).await?,
            consumer,
            copiers,
            shared: Shared::new(lag_max),
            deliveries,
            sent: Instant::now(),
            is_in_step: true,
            ticks: Periodic::every(TICK),
            warnings: context.warnings.clone(),
            refused: None,
            reached: Instant::now(),
            first_offsets: Vec::new(),
        };
        task.assign(context, consumer_config(settings).get("group.id")).await?;
        Ok(task)
    }

    async fn close(self) {
        if self.is_in_step {
            self.note_positions();
        }
        self.background.close().await;
    }
}

impl Source for MirrorSource {
    fn supports_exactly_once(settings: &Settings) -> bool {
        consumer_config(settings).get("isolation.level") != Some("read_uncommitted")
    }

    async fn plan(settings: &Settings, context: &Context, tasks: &Tasks) -> Result<(), Failure> {
        warn_of_converters(context);
        plan(settings, tasks, &context.warnings).await
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        if self.copiers.is_empty() {
            tokio::time::sleep(Batch::WAIT).await;
            return Ok(());
        }
        if !self.first_offsets.is_empty() {
            batch.offsets.append(&mut self.first_offsets);
            return Ok(());
        }
        self.is_in_step = false;
        let unacknowledged = self.deliveries.lock().awaits_receipts().then_some(self.sent);
        let wait = poll_timeout(unacknowledged);
        let mut records = match self.consumer.poll(wait).await {
            Ok(records) => records,
            Err(fault) => {
                self.handle_read_fault(&fault)?;
                VecDeque::new()
            }
        };
        for (partition, offset) in self.consumer.take_missing_offsets() {
            let begins_again = self.handle_missing_offset(&partition, offset)?;
            // The records of a partition that begins again will be read once more.
            if begins_again {
                records.retain(|record| record.partition != partition);
            }
        }
        if !records.is_empty() {
            self.shared.now_ms = now_ms();
            self.sent = Instant::now();
            batch.records.reserve(records.len());
        }
        while !records.is_empty() {
            self.copy_first_partition(&mut records, batch)?;
        }
        if self.ticks.take_if_due() {
            self.tick()?;
        }
        self.is_in_step = true;
        Ok(())
    }

    async fn delivered(&mut self, receipts: &[Receipt]) -> Result<(), Failure> {
        self.deliveries.lock().delivered(receipts, now_ms());
        Ok(())
    }

    async fn committed(&mut self, stored: &[SourceOffset]) -> Result<(), Failure> {
        let mut deliveries = self.deliveries.lock();
        for SourceOffset { partition, offset } in stored {
            if !deliveries.awaits_receipts() {
                break;
            }
            let Some(original) = offsets::partition_of(partition) else { continue };
            let Some(copier) = self.copiers.get(&original) else { continue };
            let upstream = offset.as_ref().and_then(|offset| offset.get(offsets::OFFSET)?.as_i64());
            if let Some(upstream) = upstream {
                deliveries.stored(copier.slot, upstream, now_ms());
            }
        }
        Ok(())
    }
}

impl MirrorSource {
    /// Tells the consumer where each partition begins: after its stored offset, or else at the offset of the
    /// consumer's group, or else where `auto.offset.reset` says.
    async fn assign(&mut self, context: &Context, group: Option<&str>) -> Result<(), Failure> {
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

    fn beginning(&self) -> StartAt {
        StartAt::Spec(self.consumer.reset().unwrap_or(OffsetSpec::Earliest))
    }

    /// Takes the records of the first partition from `records`, and copies them. In a poll, the records of a
    /// partition follow each other.
    fn copy_first_partition(
        &mut self,
        records: &mut VecDeque<ConsumedRecord>,
        batch: &mut Batch,
    ) -> Result<(), Failure> {
        let partition = records[0].partition.clone();
        let offset = records[0].offset;
        // The records of a partition share one `Arc` with the topic's name. So comparing pointers is enough,
        // except for the first record of another partition.
        let is_same_partition = |other: &TopicPartition| {
            other.partition == partition.partition
                && (Arc::ptr_eq(&other.topic, &partition.topic) || other.topic == partition.topic)
        };
        let count = records.iter().take_while(|record| is_same_partition(&record.partition)).count();
        // They leave `records` even if they are not copied.
        let taken = records.drain(..count);
        if self.restarts_in_new_topic(&partition)? {
            return Ok(());
        }
        let Some(copier) = self.copiers.get_mut(&partition) else { return Ok(()) };
        let truncated_from = copier.truncated_from(offset);
        copier.copy(taken, &mut self.shared, &mut self.deliveries.lock(), batch);
        let Some(last) = truncated_from else { return Ok(()) };
        self.report_loss(&partition, &format!(
            "{partition} was truncated in the source cluster: offset {offset} follows offset {last}, so the copy has \
             records that the original has lost"
        ))
    }

    /// Looks for topics that were created again, notes the positions, and fails if the source cluster is
    /// unreachable.
    fn tick(&mut self) -> Result<(), Failure> {
        for partition in Vec::from_iter(self.copiers.keys().cloned()) {
            self.restarts_in_new_topic(&partition)?;
        }
        self.note_positions();
        if self.refused.take_if(|refused| refused.elapsed() > REFUSAL_MEMORY).is_some() {
            self.warnings.clear(RIGHTS_WARNING);
        }
        // Without this check, the consumer would try for ever, while the task's status shows nothing.
        let cluster = self.consumer.cluster();
        match cluster.unreachable() {
            None => self.reached = Instant::now(),
            Some(fault) if self.reached.elapsed() > cluster.options().api_timeout => {
                return Err(failure(CANNOT_READ, &fault));
            }
            Some(_) => {}
        }
        Ok(())
    }

    /// Passes the consumer's positions and the ends of the originals to `deliveries`. The copiers must have
    /// got all records that the consumer has returned, and know of its jumps.
    fn note_positions(&self) {
        let mut deliveries = self.deliveries.lock();
        deliveries.has_ends = true;
        for (partition, copier) in &self.copiers {
            let Some((position, progress)) = self.consumer.progress(partition) else { continue };
            deliveries.partitions[copier.slot].meter.end = progress.ends.map(|ends| ends.readable);
            if let Some(position) = position {
                deliveries.read_up_to(copier.slot, copier.stretch(), position);
            }
        }
    }

    /// If the partition's topic has a new id, reports that, and lets the consumer begin again. Returns
    /// whether it has.
    fn restarts_in_new_topic(&mut self, partition: &TopicPartition) -> Result<bool, Failure> {
        let Some(topic) = self.consumer.cluster().known_topic(&partition.topic) else { return Ok(false) };
        let Some(copier) = self.copiers.get_mut(partition) else { return Ok(false) };
        if !copier.is_created_again(topic.id) {
            return Ok(false);
        }
        self.report_loss(partition, &format!(
            "the topic of {partition} was deleted and created again in the source cluster, so its last records may be \
             missing in the copy"
        ))?;
        self.consumer.seek(partition, self.beginning());
        Ok(true)
    }

    /// The consumer has reset a position that does not exist. Returns whether the cause is a new topic, in
    /// which the consumer is then moved once more.
    fn handle_missing_offset(&mut self, partition: &TopicPartition, offset: i64) -> Result<bool, Failure> {
        if self.restarts_in_new_topic(partition)? {
            return Ok(true);
        }
        if let Some(copier) = self.copiers.get_mut(partition) {
            copier.begin_again();
        }
        self.report_loss(partition, &format!(
            "{partition} has no offset {offset} in the source cluster: records were deleted before they were copied, or \
             the log was truncated"
        ))?;
        Ok(false)
    }

    /// `auto.offset.reset` decides whether the task continues after a loss.
    fn report_loss(&self, partition: &TopicPartition, loss: &str) -> Result<(), Failure> {
        if self.consumer.reset().is_none() {
            return Err(Failure::fatal(loss).remedy(HOW_TO_CONTINUE));
        }
        tracing::error!(
            "{loss}. Copying continues; with source.consumer.auto.offset.reset=none, the task would stop"
        );
        self.warnings.set(&format!("lost in {partition}"), loss);
        Ok(())
    }

    /// A topic that the consumer may not read keeps its position, and does not stop the others.
    fn handle_read_fault(&mut self, fault: &ClientFault) -> Result<(), Failure> {
        let failure = failure(CANNOT_READ, fault);
        match fault.error_code() {
            Some(ErrorCode::OffsetOutOfRange) => Err(failure.remedy(HOW_TO_CONTINUE)),
            Some(ErrorCode::TopicAuthorizationFailed) => {
                self.warnings
                    .set(RIGHTS_WARNING, failure.remedy("the topic is not copied until reading is allowed"));
                self.refused = Some(Instant::now());
                Ok(())
            }
            _ => Err(failure),
        }
    }
}

/// Derives from the connector's settings what the worker does with the records.
fn handling(settings: &Settings, context: &Context) -> RecordHandling {
    let given = |name: &str| settings.properties().get(name).map_or("", |value| value.trim());
    let may_drop = !given("transforms").is_empty() || given("errors.tolerance").eq_ignore_ascii_case("all");
    let others = if context.is_exactly_once {
        OtherWriters::Fenced
    } else if may_drop {
        OtherWriters::Hidden
    } else {
        OtherWriters::Counted
    };
    RecordHandling { others, is_routed: is_routed(settings), has_syncs: settings.flag(&EMITS_SYNCS) }
}

fn consumer_config(settings: &Settings) -> ClientConfig<'_> {
    ClientConfig::new(settings, Side::Source, ClientKind::Consumer)
}

fn used_clients(settings: &Settings) -> Vec<(Side, ClientKind)> {
    if !settings.flag(&ENABLED) {
        return Vec::new();
    }
    let mut used = vec![
        (Side::Source, ClientKind::Consumer),
        (Side::Source, ClientKind::Admin),
        (Side::Target, ClientKind::Admin),
    ];
    if settings.flag(&EMITS_SYNCS) {
        used.push((Side::with_syncs_topic(settings), ClientKind::Producer));
    }
    used
}

/// The partitions of this task, sorted and without repetitions.
fn assigned_partitions(settings: &Settings) -> Result<Vec<TopicPartition>, Failure> {
    let mut partitions = BTreeSet::new();
    for text in settings.list(&ASSIGNED_PARTITIONS) {
        let Some(partition) = parse_partition(text) else {
            return Err(Problem::invalid(&ASSIGNED_PARTITIONS, text, "expected TOPIC-PARTITION").into());
        };
        partitions.insert(partition);
    }
    Ok(partitions.into_iter().collect())
}

fn parse_partition(text: &str) -> Option<TopicPartition> {
    let (topic, index) = text.rsplit_once('-')?;
    Some(TopicPartition::new(topic, index.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use klamm_connect_api::plugin::MemoryHost;

    use super::*;

    #[test]
    fn transforms_may_drop_records_and_routers_choose_the_topic() {
        let of = |pairs: &[(&str, &str)]| {
            let context = Context::new("mirror", Rc::new(MemoryHost::default()));
            let handling = handling(&crate::tests::settings(SOURCE_TABLE, pairs), &context);
            (handling.others, handling.is_routed)
        };
        let router = ("transforms.b.type", "org.apache.kafka.connect.transforms.RegexRouter");
        assert_eq!(of(&[router]), (OtherWriters::Counted, false));
        assert_eq!(of(&[("errors.tolerance", "ALL")]), (OtherWriters::Hidden, false));
        assert_eq!(of(&[("transforms", "a"), router]), (OtherWriters::Hidden, false));
        assert_eq!(of(&[("transforms", "a, b"), router]), (OtherWriters::Hidden, true));
    }
}
