//! `kafka-verifiable-consumer`: reads a topic in a group, and prints what happens as JSON (Kafka: `VerifiableConsumer`).

pub(crate) mod options;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::consumer::{ConsumedRecord, Consumer};
use klamm_client_core::group::{
    Committed, GroupConsumer, RebalanceListener, RebalancingMember, Subscription,
};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::JavaHashMap;
use tokio::sync::mpsc;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::interrupt::Interrupts;
use klamm_tool_base::command_line::log;
use klamm_tool_base::command_line::single_command;
use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::events::Object;
use options::{PARSER, ReadOptions};

/// A rebalance shows after this time without records.
const POLL: Duration = Duration::from_millis(100);

/// One run of the tool: 0, 1, or 128 and the number of a signal.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    single_command::run(&PARSER, arguments, env, |matches, env| perform(ReadOptions::new(matches, env)?, env))
}

fn perform(reading: ReadOptions, env: &mut Environment<'_>) -> Result<u8, Exit> {
    let (settings, security) = connect::consumer_settings(&reading.properties, env)?;
    let group = settings.group.ok_or_else(|| Exception::illegal_argument("group.id is not set"))?;
    let (tell, rebalances) = mpsc::unbounded_channel();
    connect::block_on(async {
        let consumer = Consumer::new(Cluster::with_security(settings.cluster, security), settings.consumer);
        let subscription = Subscription::Topics([reading.topic.clone()].into());
        let mut consumer = GroupConsumer::new(consumer, group, subscription);
        consumer.set_rebalance_listener(Events(tell));
        Session { reading, consumer, rebalances, consumed: 0 }.run(env).await
    })?
}

/// Sends each change as the line that the tool prints.
struct Events(mpsc::UnboundedSender<String>);

impl Events {
    fn send(&self, name: &'static str, partitions: &BTreeSet<TopicPartition>) {
        let event = Object::event(name).with_all("partitions", partitions.iter().map(Object::partition));
        // The receiver is gone when the command has ended.
        let _ = self.0.send(event.finish());
    }
}

impl RebalanceListener for Events {
    async fn revoked(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.send("partitions_revoked", partitions);
    }

    async fn assigned(&mut self, _: &mut RebalancingMember<'_>, partitions: &BTreeSet<TopicPartition>) {
        self.send("partitions_assigned", partitions);
    }
}

struct Session {
    reading: ReadOptions,
    consumer: GroupConsumer,
    rebalances: mpsc::UnboundedReceiver<String>,
    /// Number of records.
    consumed: usize,
}

impl Session {
    async fn run(mut self, env: &mut Environment<'_>) -> Result<u8, Exit> {
        let mut interrupts = Interrupts::watch()?;
        print(&Object::event("startup_complete").finish(), env)?;
        let ended = tokio::select! {
            biased;
            code = interrupts.next() => Ok(code),
            read = self.read_all(env) => read.map(|()| 0),
        };
        let requested = || Object::event("shutdown_requested").finish();
        let code = match ended {
            Ok(code) => code,
            Err(Exit::Exception(exception)) => {
                let text = "Error during processing, terminating consumer process: ";
                log::error(env, "org.apache.kafka.tools.VerifiableConsumer", text)?;
                writeln!(env.err, "{exception}")?;
                0
            }
            Err(exit) => return Err(exit),
        };
        if code != 0 {
            print(&requested(), env)?;
        }
        // If leaving fails, the coordinator removes the member when its session expires.
        let _ = tokio::time::timeout(self.reading.close_timeout, self.consumer.close()).await;
        while let Ok(event) = self.rebalances.try_recv() {
            print(&event, env)?;
        }
        print(&Object::event("shutdown_complete").finish(), env)?;
        if code == 0 {
            print(&requested(), env)?;
        }
        Ok(code)
    }

    async fn read_all(&mut self, env: &mut Environment<'_>) -> Result<(), Exit> {
        while self.reading.max.is_none_or(|max| self.consumed < max) {
            let records = self.consumer.poll(POLL).await;
            while let Ok(event) = self.rebalances.try_recv() {
                print(&event, env)?;
            }
            let records = records.map_err(|fault| Exception::of_fault(fault, "poll"))?;
            if records.is_empty() {
                continue;
            }
            let offsets = self.report(records, env)?;
            if !self.reading.commits_itself {
                self.commit(offsets, env).await?;
            }
        }
        Ok(())
    }

    /// Prints records, up to the maximum number. Returns the offsets after them.
    fn report(
        &mut self,
        records: VecDeque<ConsumedRecord>,
        env: &mut Environment<'_>,
    ) -> io::Result<BTreeMap<TopicPartition, Committed>> {
        let count = records.len();
        let mut by_partition = JavaHashMap::<TopicPartition, Vec<ConsumedRecord>>::default();
        for record in records {
            match by_partition.get_mut(&record.partition) {
                Some(others) => others.push(record),
                None => by_partition.insert(record.partition.clone(), vec![record]),
            }
        }
        let mut summaries = Vec::new();
        let mut offsets = BTreeMap::new();
        for (partition, records) in by_partition.iter() {
            let left = self.reading.max.map_or(usize::MAX, |max| max - self.consumed);
            let records = &records[..records.len().min(left)];
            let (Some(first), Some(last)) = (records.first(), records.last()) else { break };
            if self.reading.is_verbose {
                records.iter().try_for_each(|record| print(&data_of(record), env))?;
            }
            self.consumed += records.len();
            let summary = Object::partition(partition).with("count", records.len());
            summaries.push(summary.with("minOffset", first.offset).with("maxOffset", last.offset));
            let offset = last.offset + 1;
            offsets
                .insert(partition.clone(), Committed { offset, leader_epoch: -1, metadata: String::new() });
        }
        let event = Object::event("records_consumed").with("count", count);
        print(&event.with_all("partitions", summaries).finish(), env)?;
        Ok(offsets)
    }

    async fn commit(
        &mut self,
        offsets: BTreeMap<TopicPartition, Committed>,
        env: &mut Environment<'_>,
    ) -> Result<(), Exit> {
        let committed = offsets
            .iter()
            .map(|(partition, committed)| Object::partition(partition).with("offset", committed.offset));
        let event = Object::event("offsets_committed").with_all("offsets", committed);
        let event = match self.consumer.commit_offsets(offsets).await {
            Ok(()) => event.with("success", true),
            Err(fault) if fault.error_code() == Some(ErrorCode::FencedInstanceId) => {
                return Err(thrown(fault).into());
            }
            Err(fault) => event.with("error", thrown(fault).message).with("success", false),
        };
        Ok(print(&event.finish(), env)?)
    }
}

fn thrown(fault: ClientFault) -> Exception {
    Exception::of_fault(fault, "commitSync")
}

pub(crate) fn data_of(record: &ConsumedRecord) -> String {
    let text = |field: &Option<bytes::Bytes>| {
        field.as_ref().map(|bytes| String::from_utf8_lossy(bytes).into_owned())
    };
    let event =
        Object::event("record_data").with("key", text(&record.key)).with("value", text(&record.value));
    let event = event.with("topic", &*record.partition.topic).with("partition", record.partition.partition);
    event.with("offset", record.offset).finish()
}

pub(crate) fn print(event: &str, env: &mut Environment<'_>) -> io::Result<()> {
    writeln!(env.out, "{event}")?;
    env.out.flush()
}
