//! `keyed_producer SETTINGS TOPIC` sends each line of its input. The text before a tab is the key.

use klamm_client::{BoxError, Config, KafkaProducer, ProducerRecord};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let [_, settings, topic] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: keyed_producer SETTINGS TOPIC".into());
    };
    let producer = KafkaProducer::<str, str>::new(&Config::from_file(settings)?)?;
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let record = match line.split_once('\t') {
            Some((key, value)) => ProducerRecord::new(topic).key(key).value(value),
            None => ProducerRecord::new(topic).value(&line),
        };
        producer.enqueue(record).await?;
    }
    Ok(producer.close().await?)
}
