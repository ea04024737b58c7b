//! `kafka-verifiable-producer`: writes ascending numbers, and prints the result of each record as JSON
//! (Kafka: `VerifiableProducer`).

mod options;

use std::io;

use klamm_client_core::Cluster;
use klamm_client_core::producer::{NewRecord, ProduceFault, Producer};
use klamm_java::JavaDouble;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::deliveries::{Arrived, Deliveries};
use klamm_tool_base::cluster::throttle::Throttle;
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::interrupt::Interrupts;
use klamm_tool_base::command_line::single_command;
use klamm_tool_base::json::events::Object;

use crate::console_producer::failure;
use options::{NumberedRecords, PARSER};

/// One run of the tool: 0, 1, or 128 and the number of a signal.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    single_command::run(&PARSER, arguments, env, |matches, env| {
        perform(NumberedRecords::new(matches, env)?, env)
    })
}

fn perform(numbers: NumberedRecords, env: &mut Environment<'_>) -> Result<u8, Exit> {
    let (settings, security) = connect::producer_settings(&numbers.properties, env)?;
    let cluster = settings.cluster;
    let max_block_ms = settings.producer.block_timeout.as_millis();
    connect::block_on(async {
        let producer = Producer::start(Cluster::with_security(cluster, security), settings.producer);
        let session = Session { numbers, max_block_ms, deliveries: Deliveries::default(), sent: 0, acked: 0 };
        session.run(producer, env).await
    })?
}

struct Session {
    numbers: NumberedRecords,
    max_block_ms: u128,
    deliveries: Deliveries<Sent>,
    sent: u64,
    acked: u64,
}

/// Key and value of a record.
type Sent = (Option<String>, String);

impl Session {
    async fn run(mut self, producer: Producer, env: &mut Environment<'_>) -> Result<u8, Exit> {
        let mut interrupts = Interrupts::watch()?;
        let started_ms = wall_clock_ms();
        print(Object::event("startup_complete"), env)?;
        let code = tokio::select! {
            biased;
            code = interrupts.next() => code,
            sent = self.send_all(&producer, env) => sent.map(|()| 0)?,
        };
        producer.flush().await;
        while let Some(arrived) = self.deliveries.next().await {
            self.report(arrived, env)?;
        }
        print(Object::event("shutdown_complete"), env)?;
        let elapsed_ms = (wall_clock_ms() - started_ms) as f64;
        let throughput = JavaDouble(1000.0 * (self.acked as f64 / elapsed_ms)).to_string();
        let totals = Object::event("tool_data").with("sent", self.sent).with("acked", self.acked);
        let totals = totals.with("target_throughput", self.numbers.throughput);
        print(totals.with_text("avg_throughput", &throughput), env)?;
        Ok(code)
    }

    async fn send_all(&mut self, producer: &Producer, env: &mut Environment<'_>) -> io::Result<()> {
        let mut throttle = Throttle::new(self.numbers.throughput.into());
        while let Some((key, value)) = self.numbers.next(self.sent) {
            let record = NewRecord {
                topic: self.numbers.topic.clone(),
                key: key.clone().map(Into::into),
                value: Some(value.clone().into()),
                timestamp_ms: self.numbers.next_create_time(),
                ..NewRecord::default()
            };
            self.sent += 1;
            match producer.send(record).await {
                Ok(delivery) => self.deliveries.add(delivery, (key, value)),
                Err(fault) => self.report_failed((key, value), fault, env)?,
            }
            throttle.after(self.sent).await;
            // The producer runs on this thread too.
            tokio::task::yield_now().await;
            while let Some(arrived) = self.deliveries.arrived() {
                self.report(arrived, env)?;
            }
        }
        Ok(())
    }

    fn report(&mut self, arrived: Arrived<Sent>, env: &mut Environment<'_>) -> io::Result<()> {
        let delivered = match arrived.result {
            Ok(delivered) => delivered,
            Err(fault) => return self.report_failed(arrived.record, fault, env),
        };
        self.acked += 1;
        let (key, value) = arrived.record;
        let event = Object::event("producer_send_success").with("key", key).with("value", value);
        let event = event.with("offset", delivered.offset).with("topic", self.numbers.topic.as_str());
        print(event.with("partition", delivered.partition), env)
    }

    fn report_failed(
        &self,
        (key, value): Sent,
        fault: ProduceFault,
        env: &mut Environment<'_>,
    ) -> io::Result<()> {
        let topic = self.numbers.topic.as_str();
        let exception = failure::exception(fault, topic, self.max_block_ms);
        let event = Object::event("producer_send_error").with("topic", topic).with("key", key);
        let event = event.with("value", value).with("exception", format!("class {}", exception.class));
        print(event.with("message", exception.message), env)
    }
}

fn print(event: Object, env: &mut Environment<'_>) -> io::Result<()> {
    writeln!(env.out, "{}", event.finish())?;
    env.out.flush()
}
