//! `kafka-verifiable-share-consumer`: reads a topic in a share group, and prints what happens as JSON (Kafka:
//! `VerifiableShareConsumer`).
//!
//! - [`options`]: the command line; [`events`]: what is printed

mod events;
mod options;

use std::io;
use std::time::Duration;

use klamm_client_core::admin::configs::{Change, Operation, Resource, ResourceType, alter_configs};
use klamm_client_core::share::{AcknowledgeType, AcquiredRecord, ShareConsumer, ShareOptions};
use klamm_client_core::{ClientFault, Cluster};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::interrupt::Interrupts;
use klamm_tool_base::command_line::{log, single_command};
use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::events::Object;

use crate::verifiable_consumer::{data_of, print};
use options::{Mode, PARSER, ReadOptions};

const CLASS: &str = "org.apache.kafka.tools.VerifiableShareConsumer";
const POLL: Duration = Duration::from_secs(5);

/// One run of the tool: 0, 1, or 128 and the number of a signal.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    single_command::run(&PARSER, arguments, env, |matches, env| perform(ReadOptions::new(matches)?, env))
}

fn perform(reading: ReadOptions, env: &mut Environment<'_>) -> Result<u8, Exit> {
    let (settings, security) = connect::share_consumer_settings(&reading.properties, env)?;
    let cluster = Cluster::with_security(settings.cluster, security);
    let consumer =
        ShareConsumer::new(cluster.clone(), ShareOptions { reports_successes: true, ..settings.share });
    let session = Session { reading, cluster, consumer, renewed: Vec::new(), acknowledged: 0 };
    connect::block_on(session.run(env))?
}

struct Session {
    reading: ReadOptions,
    cluster: Cluster,
    consumer: ShareConsumer,
    /// Records whose locks are renewed, each with its next entry of the pattern. Kafka's consumer returns them again.
    renewed: Vec<(AcquiredRecord, usize)>,
    /// Number of successful acknowledgements.
    acknowledged: u64,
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
        let code = match ended {
            Ok(code) => code,
            Err(Exit::Exception(exception)) => {
                log::error(env, CLASS, "Error during processing, terminating share consumer process: ")?;
                writeln!(env.err, "{exception}")?;
                0
            }
            Err(exit) => return Err(exit),
        };
        let requested = || Object::event("shutdown_requested").finish();
        if code != 0 {
            print(&requested(), env)?;
        }
        // If leaving fails, the coordinator removes the member when its session expires.
        let _ = self.consumer.close().await;
        self.print_results(env)?;
        print(&Object::event("shutdown_complete").finish(), env)?;
        if code == 0 {
            print(&requested(), env)?;
        }
        Ok(code)
    }

    async fn read_all(&mut self, env: &mut Environment<'_>) -> Result<(), Exit> {
        if let Some(strategy) = &self.reading.offset_reset {
            set_offset_reset(&self.cluster, &self.consumer.options().group_id, strategy).await?;
            print(
                &Object::event("offset_reset_strategy_set").with("offsetResetStrategy", &**strategy).finish(),
                env,
            )?;
        }
        self.consumer.subscribe([self.reading.topic.clone()].into());
        while self.reading.max.is_none_or(|max| self.acknowledged < max) {
            let (records, entries) = self.next_records().await?;
            self.print_results(env)?;
            if records.is_empty() {
                continue;
            }
            for acquired in records.iter().filter(|_| self.reading.is_verbose) {
                print(&data_of(&acquired.record), env)?;
            }
            print(&events::consumed(&records), env)?;
            self.apply_pattern(records, &entries);
            match self.reading.mode {
                Mode::Auto => {}
                Mode::Async => self.consumer.send_acknowledgements(),
                Mode::Sync => self.consumer.commit().await,
            }
            self.print_results(env)?;
        }
        Ok(())
    }

    /// The records, and for each its entry of the pattern, which may exceed its length.
    async fn next_records(&mut self) -> Result<(Vec<AcquiredRecord>, Vec<usize>), Exception> {
        if !self.renewed.is_empty() {
            self.consumer.commit().await;
            return Ok(std::mem::take(&mut self.renewed).into_iter().unzip());
        }
        let records =
            self.consumer.poll(POLL).await.map_err(|fault| Exception::of_fault(fault.into(), "poll"))?;
        let entries = records.iter().map(|acquired| acquired.record.offset as usize).collect();
        Ok((records, entries))
    }

    fn apply_pattern(&mut self, records: Vec<AcquiredRecord>, entries: &[usize]) {
        let pattern = &self.reading.pattern;
        for (acquired, entry) in records.into_iter().zip(entries).filter(|_| !pattern.is_empty()) {
            let kind = pattern[entry % pattern.len()];
            let is_held = self.consumer.acknowledge(&acquired.record.partition, acquired.record.offset, kind);
            if is_held && kind == AcknowledgeType::Renew {
                self.renewed.push((acquired, entry + 1));
            }
        }
    }

    fn print_results(&mut self, env: &mut Environment<'_>) -> io::Result<()> {
        for result in self.consumer.take_results() {
            let is_success = result.result.is_ok();
            let (event, count) = events::acknowledged(result, !self.reading.pattern.is_empty());
            self.acknowledged += if is_success { count } else { 0 };
            print(&event, env)?;
        }
        Ok(())
    }
}

async fn set_offset_reset(cluster: &Cluster, group_id: &str, strategy: &str) -> Result<(), Exception> {
    if !matches!(strategy, "earliest" | "latest") && !strategy.starts_with("by_duration") {
        return Err(Exception::illegal_argument(format!("Unknown auto offset reset strategy: {strategy}")));
    }
    let group = Resource { kind: ResourceType::Group, name: group_id.to_owned() };
    let name = "share.auto.offset.reset".to_owned();
    let value = Some(strategy.to_owned());
    let changes = [(group, vec![Change { name, operation: Operation::Set, value }])].into();
    let thrown = |fault: ClientFault| Exception::of_fault(fault, "incrementalAlterConfigs").in_future();
    alter_configs(cluster, changes, false)
        .await
        .map_err(thrown)?
        .into_values()
        .try_for_each(|it| it.map_err(thrown))
}
