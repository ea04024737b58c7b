//! `print_topic SETTINGS TOPIC PARTITIONS` prints values until SIGTERM, in a group or alone.

use klamm_client::{BoxError, Config, KafkaConsumer, TopicPartition};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let argument = |place| std::env::args().nth(place).ok_or("too few arguments");
    let config = Config::from_file(argument(1)?)?.set("auto.offset.reset", "earliest");
    let (topic, partitions) = (argument(2)?, 0..argument(3)?.parse()?);
    let mut consumer = KafkaConsumer::<(), String>::new(&config)?;
    match config.get("group.id") {
        Some(_) => consumer.subscribe([topic])?,
        None => consumer.assign(partitions.map(|index| TopicPartition::new(&*topic, index)))?,
    }
    let mut stop = signal(SignalKind::terminate())?;
    loop {
        let record = tokio::select! {
            record = consumer.recv() => record?,
            _ = stop.recv() => return Ok(consumer.close().await?),
        };
        println!("{}", record.value.unwrap_or_default());
    }
}
