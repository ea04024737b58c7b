//! A task of the source connector: it reads its partitions, and reports what the source cluster has lost.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use klamm_base::lock::Mutex;
use klamm_base::{SortedMap, SortedSet};
use klamm_client_core::admin::groups::committed_offsets;
use klamm_client_core::consumer::{ConsumedRecord, OffsetSpec, StartAt, list_offsets};
use klamm_client_core::runtime::now_ms;
use klamm_client_core::{ClientFault, Consumer, ErrorCode};
use klamm_connect_api::{
    Batch, Connector, Context, Failure, Fields, Problem, Receipt, Setting, Settings, Source, SourceOffset,
    Tasks, TopicPartition,
};
use tokio::time::Instant;

use super::background::Background;
use super::copier::{Copier, Shared};
use super::deliveries::{Deliveries, Handling};
use super::syncs::Others;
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
/// Minimum time between two warnings about missing rights.
const WARNING_PAUSE: Duration = Duration::from_secs(60);
const CANNOT_READ: &str = "cannot read the source cluster";
const HOW_TO_CONTINUE: &str =
    "the task stops because auto.offset.reset is none, so change that setting or the connector's offsets";

/// A task of the source connector.
pub struct MirrorSource {
    consumer: Consumer,
    copiers: SortedMap<TopicPartition, Copier>,
    shared: Shared,
    deliveries: Arc<Mutex<Deliveries>>,
    background: Background,
    /// The time of the last batch with records.
    sent: Instant,
    /// False after a poll that has failed or was cancelled.
    is_in_step: bool,
    ticks: Periodic,
    warnings: Periodic,
    /// The last tick with a connection to the source cluster.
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
        if support.is_some_and(|it| it.trim().eq_ignore_ascii_case("required"))
            && !Self::supports_exactly_once(settings)
        {
            let message = "exactly.once.support=required needs source.consumer.isolation.level=read_committed, because \
                           records of aborted transactions would be copied otherwise";
            problems.push(Problem { name: name.to_owned(), message: message.to_owned() });
        }
        problems
    }

    async fn probe(settings: &Settings, _: &Context) -> Vec<Problem> {
        clients::problems(settings, &used_clients(settings), |client| client.probe())
    }

    async fn alter_offsets(_: &Settings, _: &Context, changes: &[SourceOffset]) -> Result<bool, Failure> {
        offsets::check_changes(changes, &offsets::of_records("", &TopicPartition::new("", 0)), i64::MAX)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<MirrorSource, Failure> {
        let policy = Policy::new(settings);
        let handling = handling(settings, context);
        let assigned = settings.list(&ASSIGNED_PARTITIONS).into_iter().map(parse_partition);
        let partitions = Vec::from_iter(assigned.collect::<Result<SortedSet<_>, _>>()?);
        let copier = |(slot, partition): (usize, &TopicPartition)| {
            (partition.clone(), Copier::new(&policy, partition, slot))
        };
        let consumer = clients::consumer(settings, Side::Source, "replication-consumer")?;
        let deliveries =
            Arc::new(Mutex::new(Deliveries::new(&partitions, &policy, handling, &context.metrics)));
        let mut task = MirrorSource {
            background: Background::start(settings, &consumer, &deliveries).await?,
            consumer,
            copiers: partitions.iter().enumerate().map(copier).collect(),
            shared: Shared::new(if handling.has_syncs { settings.number(&OFFSET_LAG_MAX) } else { i64::MAX }),
            deliveries,
            sent: Instant::now(),
            is_in_step: true,
            ticks: Periodic::every(TICK),
            warnings: Periodic::every(WARNING_PAUSE),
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
        consumer_config(settings).get("isolation.level") == Some("read_committed")
    }

    async fn plan(settings: &Settings, _: &Context, tasks: &Tasks) -> Result<(), Failure> {
        super::plan::plan(settings, tasks).await
    }

    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        if !self.first_offsets.is_empty() {
            batch.offsets.append(&mut self.first_offsets);
            return Ok(());
        }
        self.is_in_step = false;
        let wait = poll_timeout(self.deliveries.lock().awaits_receipts().then_some(self.sent));
        let mut records = match self.consumer.poll(wait).await {
            Ok(records) => records,
            Err(fault) => self.cannot_read(&fault).map(|()| VecDeque::new())?,
        };
        // Records of a partition that begins again will be read once more.
        for (partition, offset) in self.consumer.take_missing_offsets() {
            if self.missed(&partition, offset)? {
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
        if self.ticks.take() {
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
            if deliveries.awaits_receipts()
                && let Some(copier) = offsets::partition_of(partition).and_then(|it| self.copiers.get(&it))
                && let Some(upstream) =
                    offset.as_ref().and_then(|offset| offset.get(offsets::OFFSET)?.as_i64())
            {
                deliveries.stored(copier.slot, upstream, now_ms());
            }
        }
        Ok(())
    }
}

impl MirrorSource {
    /// A partition begins after its stored offset, else at the offset of the consumer's group, else at the reset.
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
            let of_group = committed.get(partition).map(|committed| StartAt::Offset(committed.offset));
            let start = stored.and_then(|stored| copier.resume(&stored)).or(of_group);
            starts.push((partition.clone(), start.unwrap_or(beginning)));
        }
        self.fix_starts(&mut starts).await?;
        self.consumer.assign(starts);
        self.reached = Instant::now();
        Ok(())
    }

    /// Replaces the starts that depend on the time with offsets. Otherwise a restart would skip what has arrived since.
    async fn fix_starts(&mut self, starts: &mut [(TopicPartition, StartAt)]) -> Result<(), Failure> {
        let moving = starts.iter().filter_map(|(partition, start)| match start {
            StartAt::Spec(spec) if *spec != OffsetSpec::Earliest => Some((partition.clone(), *spec)),
            _ => None,
        });
        let wanted: BTreeMap<_, _> = moving.collect();
        let latest = wanted.keys().map(|partition| (partition.clone(), OffsetSpec::Latest)).collect();
        let cluster = self.consumer.cluster();
        let isolation = self.consumer.options().isolation_level;
        // The ends come first: one applies if no record is as new as the wanted time.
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
            self.first_offsets
                .extend(self.copiers.get_mut(partition).map(|copier| copier.begin_at(offset, topic_id)));
            *start = StartAt::Offset(offset);
        }
        Ok(())
    }

    fn beginning(&self) -> StartAt {
        StartAt::Spec(self.consumer.reset().unwrap_or(OffsetSpec::Earliest))
    }

    /// The records of a partition follow each other in a poll.
    fn copy_first_partition(
        &mut self,
        records: &mut VecDeque<ConsumedRecord>,
        batch: &mut Batch,
    ) -> Result<(), Failure> {
        let partition = records[0].partition.clone();
        let offset = records[0].offset;
        // They share the topic's name, so only the first record of another partition needs a comparison of texts.
        let is_own = |TopicPartition { topic, partition: index }: &TopicPartition| {
            *index == partition.partition
                && (Arc::ptr_eq(topic, &partition.topic) || *topic == partition.topic)
        };
        let count = records.iter().take_while(|record| is_own(&record.partition)).count();
        let own = records.drain(..count);
        if self.restarts_in_new_topic(&partition)? {
            return Ok(());
        }
        let Some(copier) = self.copiers.get_mut(&partition) else { return Ok(()) };
        let truncated_from = copier.truncated_from(offset);
        copier.copy(own, &mut self.shared, &mut self.deliveries.lock(), batch);
        let Some(last) = truncated_from else { return Ok(()) };
        self.report(&format!(
            "{partition} was truncated in the source cluster: offset {offset} follows offset {last}, so the copy has \
             records that the original has lost"
        ))
    }

    fn tick(&mut self) -> Result<(), Failure> {
        for partition in Vec::from_iter(self.copiers.keys().cloned()) {
            self.restarts_in_new_topic(&partition)?;
        }
        self.note_positions();
        // The consumer would try for ever, while the task's status shows nothing.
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

    /// The copiers must have got all records that the consumer has returned, and know of its jumps.
    fn note_positions(&self) {
        let mut deliveries = self.deliveries.lock();
        deliveries.has_ends = true;
        for (partition, copier) in &self.copiers {
            let Some((position, progress)) = self.consumer.progress(partition) else { continue };
            deliveries.lanes[copier.slot].meter.end = progress.ends.map(|ends| ends.readable);
            if let Some(position) = position {
                deliveries.read_up_to(copier.slot, copier.stretch(), position);
            }
        }
    }

    /// Returns whether the partition's topic has a new id, so that reading begins again.
    fn restarts_in_new_topic(&mut self, partition: &TopicPartition) -> Result<bool, Failure> {
        let topic = self.consumer.cluster().known_topic(&partition.topic);
        let copier = self.copiers.get_mut(partition);
        if !topic.zip(copier).is_some_and(|(topic, copier)| copier.is_created_again(topic.id)) {
            return Ok(false);
        }
        self.report(&format!(
            "the topic of {partition} was deleted and created again in the source cluster, so its last records may be \
             missing in the copy"
        ))?;
        self.consumer.seek(partition, self.beginning());
        Ok(true)
    }

    /// The consumer has reset a position that does not exist. Returns whether reading begins again once more.
    fn missed(&mut self, partition: &TopicPartition, offset: i64) -> Result<bool, Failure> {
        if self.restarts_in_new_topic(partition)? {
            return Ok(true);
        }
        if let Some(copier) = self.copiers.get_mut(partition) {
            copier.begin_again();
        }
        self.report(&format!(
            "{partition} has no offset {offset} in the source cluster: records were deleted before they were copied, or \
             the log was truncated"
        ))?;
        Ok(false)
    }

    /// `auto.offset.reset` decides whether the task continues after a loss.
    fn report(&self, loss: &str) -> Result<(), Failure> {
        if self.consumer.reset().is_none() {
            return Err(Failure::fatal(loss).remedy(HOW_TO_CONTINUE));
        }
        tracing::error!(
            "{loss}. Copying continues; with source.consumer.auto.offset.reset=none, the task would stop"
        );
        Ok(())
    }

    /// A topic that the consumer may not read keeps its position, and does not stop the others.
    fn cannot_read(&mut self, fault: &ClientFault) -> Result<(), Failure> {
        let failure = failure(CANNOT_READ, fault);
        match fault.error_code() {
            Some(ErrorCode::OffsetOutOfRange) => Err(failure.remedy(HOW_TO_CONTINUE)),
            Some(ErrorCode::TopicAuthorizationFailed) => {
                if self.warnings.take() {
                    tracing::error!(
                        "{}",
                        failure.remedy("allow reading, or add the topic to topics.exclude")
                    );
                }
                Ok(())
            }
            _ => Err(failure),
        }
    }
}

fn handling(settings: &Settings, context: &Context) -> Handling {
    let given = |name: &str| settings.properties().get(name).map_or("", |value| value.trim());
    let may_drop = !given("transforms").is_empty() || given("errors.tolerance").eq_ignore_ascii_case("all");
    let others = match (context.is_exactly_once, may_drop) {
        (true, _) => Others::Fenced,
        (false, true) => Others::Hidden,
        (false, false) => Others::Counted,
    };
    let is_router = |alias: &str| given(&format!("transforms.{}.type", alias.trim())).contains("Router");
    Handling {
        others,
        is_routed: given("transforms").split(',').any(is_router),
        has_syncs: settings.flag(&EMITS_SYNCS),
    }
}

fn consumer_config(settings: &Settings) -> ClientConfig<'_> {
    ClientConfig::new(settings, Side::Source, ClientKind::Consumer)
}

fn used_clients(settings: &Settings) -> Vec<(Side, ClientKind)> {
    let mut used = vec![
        (Side::Source, ClientKind::Consumer),
        (Side::Source, ClientKind::Admin),
        (Side::Target, ClientKind::Admin),
    ];
    used.extend(settings.flag(&EMITS_SYNCS).then(|| (Side::of_syncs(settings), ClientKind::Producer)));
    if settings.flag(&ENABLED) { used } else { Vec::new() }
}

fn parse_partition(text: &str) -> Result<TopicPartition, Failure> {
    let parsed = text
        .rsplit_once('-')
        .and_then(|(topic, index)| Some(TopicPartition::new(topic, index.parse().ok()?)));
    parsed.ok_or_else(|| Problem::invalid(&ASSIGNED_PARTITIONS, text, "expected TOPIC-PARTITION").into())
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
        assert_eq!(of(&[router]), (Others::Counted, false));
        assert_eq!(of(&[("errors.tolerance", "ALL")]), (Others::Hidden, false));
        assert_eq!(of(&[("transforms", "a"), router]), (Others::Hidden, false));
        assert_eq!(of(&[("transforms", "a, b"), router]), (Others::Hidden, true));
    }
}
