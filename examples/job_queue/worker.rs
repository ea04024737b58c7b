//! A worker: takes one mail at a time from the queue, and tries to send it.

use std::time::{Duration, Instant};

use klamm_client::{Acknowledgement, Config, ShareConsumer};
use tokio::sync::{mpsc, watch};

use crate::Outcome;

pub const TOPIC: &str = "mails";
pub const GROUP: &str = "mailers";

/// One delivery of a mail.
pub struct Attempt {
    pub address: String,
    pub worker: usize,
    /// 1 for the first attempt.
    pub number: u16,
    pub time: Instant,
    pub result: Acknowledgement,
}

pub async fn work(
    worker: usize,
    config: Config,
    reports: mpsc::UnboundedSender<Attempt>,
    mut stopping: watch::Receiver<()>,
) -> Outcome<()> {
    // Without the limit, the first worker would lock the producer's whole batch.
    let config =
        config.set("group.id", GROUP).set("share.acquire.mode", "record_limit").set("max.poll.records", 1);
    let mut consumer = ShareConsumer::<(), String>::new(&config)?;
    consumer.subscribe([TOPIC])?;
    loop {
        let mail = tokio::select! {
            mail = consumer.recv() => mail?,
            _ = stopping.changed() => return Ok(consumer.close().await?),
        };
        let address = mail.value.clone().unwrap_or_default();
        let number = mail.delivery_count.unwrap_or(1);
        let time = Instant::now();
        let result = send(&address, number).await;
        consumer.acknowledge(&mail, result)?;
        consumer.commit().await?;
        reports.send(Attempt { address, worker, number, time, result })?;
    }
}

/// Stands for a mail server.
async fn send(address: &str, attempt: u16) -> Acknowledgement {
    tokio::time::sleep(Duration::from_millis(50)).await;
    match address.split_once('@') {
        None => Acknowledgement::Reject,
        Some((_, "down.example")) => Acknowledgement::Release,
        Some((_, "busy.example")) if attempt < 3 => Acknowledgement::Release,
        Some(_) => Acknowledgement::Accept,
    }
}
