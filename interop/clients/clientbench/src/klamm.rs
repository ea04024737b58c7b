//! The jobs with Klamm's client, on the runtime that `#[tokio::main]` starts.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use klamm_client::{
    Bytes, Config, Delivery, KafkaConsumer, KafkaProducer, Offset, ProducerRecord, TopicPartition,
};
use tokio::runtime::Runtime;
use tokio::task::JoinSet;

use crate::figures::{Figures, Stopwatch, Timeline};
use crate::job::{Job, PATIENCE, Result, Tally, check_acknowledged};

fn config(job: &Job, prefix: &'static str) -> Config {
    job.settings(prefix).fold(Config::default(), |config, (name, value)| config.set(name, value))
}

async fn enqueue(producer: &KafkaProducer<[u8], Bytes>, job: &Job, number: u64) -> Result<Delivery> {
    let key = number.to_be_bytes();
    Ok(producer.enqueue(ProducerRecord::new(&job.topic).key(&key[..]).value(job.value(number))).await?)
}

#[tokio::main]
pub async fn produce(job: &Job) -> Result<Figures> {
    let producer = KafkaProducer::new(&config(job, "producer."))?;
    enqueue(&producer, job, 0).await?.await?;
    let (mut pending, mut acknowledged, interval) = (VecDeque::new(), 1, job.collect_interval());
    let stopwatch = Stopwatch::start();
    for number in 1..job.records {
        pending.push_back(enqueue(&producer, job, number).await?);
        if number % interval == 0 {
            acknowledged += collect(&mut pending)?;
        }
    }
    producer.flush().await?;
    for delivery in pending {
        delivery.await?;
        acknowledged += 1;
    }
    let figures = stopwatch.stop();
    check_acknowledged(job, acknowledged)?;
    producer.close().await?;
    Ok(figures)
}

/// Removes the oldest deliveries as far as they have their results, and returns their number.
fn collect(pending: &mut VecDeque<Delivery>) -> Result<u64> {
    let (mut context, mut count) = (Context::from_waker(Waker::noop()), 0);
    while let Some(Poll::Ready(result)) =
        pending.front_mut().map(|oldest| Pin::new(oldest).poll(&mut context))
    {
        result?;
        pending.pop_front();
        count += 1;
    }
    Ok(count)
}

fn assign(consumer: &mut KafkaConsumer, job: &Job) -> Result<()> {
    let partitions = (0..job.partitions).map(|index| TopicPartition::new(job.topic.as_str(), index));
    consumer.assign(partitions.clone())?;
    for partition in partitions {
        consumer.seek(&partition, Offset::At(0))?;
    }
    Ok(())
}

#[tokio::main]
pub async fn consume_with_poll(job: &Job) -> Result<Figures> {
    let mut consumer = KafkaConsumer::new(&config(job, "consumer."))?;
    let (mut stopwatch, mut tally) = (Stopwatch::start(), Tally::default());
    assign(&mut consumer, job)?;
    while tally.records < job.records {
        let records = consumer.poll(PATIENCE).await?;
        if records.is_empty() {
            break;
        }
        if tally.records == 0 {
            stopwatch.connected();
        }
        for record in records {
            tally.add(record.key.as_deref(), record.value.as_deref())?;
        }
    }
    let figures = stopwatch.stop();
    tally.check(job)?;
    Ok(figures)
}

#[tokio::main]
pub async fn consume_with_recv(job: &Job) -> Result<Figures> {
    let consumer = KafkaConsumer::new(&config(job, "consumer."))?;
    receive(consumer, job, |_| ()).await
}

async fn receive(mut consumer: KafkaConsumer, job: &Job, received: impl Fn(u64)) -> Result<Figures> {
    let (mut stopwatch, mut tally) = (Stopwatch::start(), Tally::default());
    assign(&mut consumer, job)?;
    while tally.records < job.records {
        let record = consumer.recv().await?;
        if tally.records == 0 {
            stopwatch.connected();
        }
        received(tally.add(record.key.as_deref(), record.value.as_deref())?);
    }
    let figures = stopwatch.stop();
    tally.check(job)?;
    Ok(figures)
}

/// The main thread sends, as with the other clients: tokio's timers would send in bursts, once per millisecond.
pub fn latency(job: &Job) -> Result<Figures> {
    let (runtime, timeline) = (Runtime::new()?, Arc::new(Timeline::new(job)));
    let _context = runtime.enter();
    let producer = KafkaProducer::new(&config(job, "producer."))?;
    let consumer = KafkaConsumer::new(&config(job, "consumer."))?;
    let reader = runtime.spawn({
        let (job, timeline) = (job.clone(), timeline.clone());
        async move { receive(consumer, &job, |number| timeline.received.mark(number)).await }
    });
    let mut deliveries = JoinSet::new();
    let mut send = |number| {
        timeline.sent.mark(number);
        let delivery = runtime.block_on(enqueue(&producer, job, number))?;
        let timeline = timeline.clone();
        deliveries.spawn(async move { delivery.await.map(|_| timeline.acknowledged.mark(number)) });
        Ok(())
    };
    send(0)?;
    timeline.wait_for_first(PATIENCE)?;
    job.pace(send)?;
    runtime.block_on(async {
        tokio::time::timeout(PATIENCE, reader).await???;
        deliveries.join_all().await.into_iter().collect::<klamm_client::Result<()>>()?;
        timeline.figures()
    })
}
