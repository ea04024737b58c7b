//! `kafka-producer-perf-test`: measures throughput and latency of writing (Kafka: `ProducerPerformance`).
//!
//! - [`options`]: the command line; [`payloads`]: keys and values of the records; [`statistics`]: what is printed

mod options;
mod payloads;
mod statistics;

use std::io;

use klamm_client_core::Cluster;
use klamm_client_core::producer::{NewRecord, ProduceFault, Producer};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::deliveries::{Arrived, Deliveries};
use klamm_tool_base::cluster::throttle::Throttle;
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::single_command;
use tokio::time::Instant;

use crate::console_producer::failure;
use options::{PARSER, ProducerTest};
use statistics::Statistics;

/// Number of bytes after which the producer gets its turn on this thread.
const TURN: usize = 16 << 10;

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    single_command::run(&PARSER, arguments, env, |matches, env| {
        perform(options::read(matches, env)?, env)?;
        Ok(0)
    })
}

fn perform(test: ProducerTest, env: &mut Environment<'_>) -> Result<(), Exit> {
    let (settings, security) = connect::producer_settings(&test.properties, env)?;
    let cluster = settings.cluster;
    let max_block_ms = settings.producer.block_timeout.as_millis();
    connect::block_on(async {
        let producer = Producer::start(Cluster::with_security(cluster, security), settings.producer);
        let interval_ms = i64::try_from(test.reporting_interval.as_millis()).unwrap_or(i64::MAX);
        let measured = Measured {
            all: Statistics::new(test.records, interval_ms, false),
            steady: None,
            interval_ms,
            max_block_ms,
            topic: test.topic.clone(),
            deliveries: Deliveries::default(),
        };
        measured.send(producer, test, env).await
    })?
}

/// A running measurement.
struct Measured {
    all: Statistics,
    /// Statistics without the records of the warm-up.
    steady: Option<Statistics>,
    interval_ms: i64,
    max_block_ms: u128,
    topic: String,
    deliveries: Deliveries<Sent>,
}

/// A record that was sent.
struct Sent {
    at_ms: i64,
    size: usize,
    is_steady: bool,
}

impl Measured {
    async fn send(
        mut self,
        mut producer: Producer,
        mut test: ProducerTest,
        env: &mut Environment<'_>,
    ) -> Result<(), Exit> {
        let topic = self.topic.clone();
        let max_block_ms = self.max_block_ms;
        let thrown = |fault| failure::of_transaction(fault, &topic, max_block_ms);
        if test.transaction_duration.is_some() {
            producer.init_transactions().await.map_err(thrown)?;
        }
        if test.warmup_records > 0 {
            writeln!(
                env.out,
                "Warmup first {} records. Steady state results will print after the complete test summary.",
                test.warmup_records
            )?;
        }
        let mut throttle = Throttle::new(test.throughput);
        let mut turn = 0;
        let mut transaction: Option<Instant> = None;
        for number in 0..test.records {
            let (key, value) = test.payloads.next(number);
            if test.transaction_duration.is_some() && transaction.is_none() {
                producer.begin_transaction().map_err(thrown)?;
                transaction = Some(Instant::now());
            }
            if test.warmup_records > 0 && number == test.warmup_records {
                let records = test.records - test.warmup_records;
                self.steady = Some(Statistics::new(records, self.interval_ms, true));
                self.all.is_quiet = true;
            }
            let is_steady = self.steady.is_some();
            let sent = Sent { at_ms: wall_clock_ms(), size: value.len(), is_steady };
            turn += value.len();
            let record =
                NewRecord { topic: test.topic.clone(), key, value: Some(value), ..NewRecord::default() };
            match producer.send(record).await {
                Ok(delivery) => self.deliveries.add(delivery, sent),
                Err(ProduceFault::Transaction(fault)) => return Err(thrown(fault).into()),
                Err(fault) => self.report(fault, env)?,
            }
            if let (Some(began), Some(duration)) = (transaction, test.transaction_duration)
                && began.elapsed() >= duration
            {
                producer.commit_transaction().await.map_err(thrown)?;
                transaction = None;
            }
            if turn >= TURN {
                turn = 0;
                tokio::task::yield_now().await;
            }
            throttle.after(number + 1).await;
            while let Some(arrived) = self.deliveries.arrived() {
                self.add(arrived, env)?;
            }
        }
        if transaction.is_some() {
            producer.commit_transaction().await.map_err(thrown)?;
        }
        producer.flush().await;
        self.finish(env).await
    }

    /// Waits for the remaining deliveries, and prints the summaries.
    async fn finish(mut self, env: &mut Environment<'_>) -> Result<(), Exit> {
        while let Some(arrived) = self.deliveries.next().await {
            self.add(arrived, env)?;
        }
        self.all.print(env.out)?;
        match self.steady {
            Some(steady) => Ok(steady.print(env.out)?),
            None => Ok(()),
        }
    }

    fn add(&mut self, arrived: Arrived<Sent>, env: &mut Environment<'_>) -> io::Result<()> {
        let Arrived { record, result, at_ms } = arrived;
        if let Err(fault) = result {
            return self.report(fault, env);
        }
        let steady = self.steady.as_mut().filter(|_| record.is_steady);
        for statistics in [Some(&mut self.all), steady].into_iter().flatten() {
            statistics.add(at_ms - record.at_ms, record.size, at_ms, env.out)?;
        }
        Ok(())
    }

    /// Records that fail are not counted.
    fn report(&self, fault: ProduceFault, env: &mut Environment<'_>) -> io::Result<()> {
        writeln!(env.err, "{}", failure::exception(fault, &self.topic, self.max_block_ms))
    }
}
