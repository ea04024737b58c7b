//! The jobs with librdkafka, through the types of the crate `rdkafka` that need no futures.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::{KafkaError, RDKafkaErrorCode};
use rdkafka::producer::{
    BaseProducer, BaseRecord, DeliveryResult, Producer, ProducerContext, ThreadedProducer,
};
use rdkafka::{ClientConfig, ClientContext, Message, Offset, TopicPartitionList};

use crate::figures::{Figures, Stopwatch, Timeline};
use crate::job::{Job, PATIENCE, Result, Tally, check_acknowledged};

fn config(job: &Job, prefix: &'static str) -> ClientConfig {
    job.settings(prefix).map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Calls the function with the number of each acknowledged record.
struct OnAcknowledged<F>(F);

impl<F: Send + Sync> ClientContext for OnAcknowledged<F> {}

impl<F: Fn(u64) + Send + Sync> ProducerContext for OnAcknowledged<F> {
    type DeliveryOpaque = usize;

    fn delivery(&self, result: &DeliveryResult<'_>, number: usize) {
        match result {
            Ok(_) => self.0(number as u64),
            Err((error, _)) => eprintln!("record {number} has failed: {error}"),
        }
    }
}

fn record<'a>(job: &'a Job, key: &'a [u8; 8]) -> BaseRecord<'a, [u8], [u8], usize> {
    let number = u64::from_be_bytes(*key);
    BaseRecord::with_opaque_to(&job.topic, number as usize).key(&key[..]).payload(&job.value(number)[..])
}

/// Handles the delivery reports that have arrived, and sleeps if there are none. `poll` with a short timeout would spin, and
/// `flush` returns only after 100 ms.
fn collect_or_sleep<C: ProducerContext>(producer: &BaseProducer<C>) {
    let before = producer.in_flight_count();
    producer.poll(Duration::ZERO);
    if producer.in_flight_count() == before {
        thread::sleep(Duration::from_millis(1));
    }
}

fn drain<C: ProducerContext>(producer: &BaseProducer<C>) {
    while producer.in_flight_count() > 0 {
        collect_or_sleep(producer);
    }
}

pub fn produce(job: &Job) -> Result<Figures> {
    let (acknowledged, interval) = (AtomicU64::new(0), job.collect_interval());
    let count = OnAcknowledged(|_| _ = acknowledged.fetch_add(1, Ordering::Relaxed));
    let producer: BaseProducer<_> = config(job, "producer.").create_with_context(count)?;
    let send = |number: u64| loop {
        match producer.send(record(job, &number.to_be_bytes())) {
            Err((KafkaError::MessageProduction(RDKafkaErrorCode::QueueFull), _)) => {
                collect_or_sleep(&producer)
            }
            result => return result.map_err(|(error, _)| error),
        }
    };
    send(0)?;
    drain(&producer);
    let stopwatch = Stopwatch::start();
    for number in 1..job.records {
        send(number)?;
        if number % interval == 0 {
            producer.poll(Duration::ZERO);
        }
    }
    drain(&producer);
    let figures = stopwatch.stop();
    check_acknowledged(job, acknowledged.load(Ordering::Relaxed))?;
    Ok(figures)
}

pub fn consume(job: &Job) -> Result<Figures> {
    receive(job, |_| ())
}

fn receive(job: &Job, received: impl Fn(u64)) -> Result<Figures> {
    let consumer: BaseConsumer = config(job, "consumer.").create()?;
    let (mut stopwatch, mut tally, mut partitions) =
        (Stopwatch::start(), Tally::default(), TopicPartitionList::new());
    for index in 0..job.partitions {
        partitions.add_partition_offset(&job.topic, index, Offset::Offset(0))?;
    }
    consumer.assign(&partitions)?;
    while tally.records < job.records {
        let Some(message) = consumer.poll(PATIENCE).transpose()? else { break };
        if tally.records == 0 {
            stopwatch.connected();
        }
        received(tally.add(message.key(), message.payload())?);
    }
    let figures = stopwatch.stop();
    tally.check(job)?;
    Ok(figures)
}

/// A thread of the producer handles each delivery report as soon as it arrives.
pub fn latency(job: &Job) -> Result<Figures> {
    let timeline = Arc::new(Timeline::new(job));
    let mark = OnAcknowledged({
        let timeline = timeline.clone();
        move |number| timeline.acknowledged.mark(number)
    });
    let producer: ThreadedProducer<_> = config(job, "producer.").create_with_context(mark)?;
    let send = |number: u64| {
        timeline.sent.mark(number);
        Ok(producer.send(record(job, &number.to_be_bytes())).map_err(|(error, _)| error)?)
    };
    thread::scope(|scope| {
        let reader = scope.spawn(|| receive(job, |number| timeline.received.mark(number)));
        send(0)?;
        timeline.wait_for_first(PATIENCE)?;
        job.pace(send)?;
        reader.join().map_err(|_| "the consumer has panicked")?
    })?;
    producer.flush(PATIENCE)?;
    timeline.figures()
}
