//! `transactional_copy SETTINGS SOURCE TARGET` copies each record exactly once.

use std::time::Duration;

use klamm_client::{BoxError, Bytes, Config, KafkaConsumer, KafkaProducer, ProducerRecord};

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let argument = |place| std::env::args().nth(place).ok_or("too few arguments");
    let config = Config::from_file(argument(1)?)?.set("enable.auto.commit", false);
    let (source, target) = (argument(2)?, argument(3)?);
    let mut producer = KafkaProducer::<[u8], [u8]>::new(&config)?;
    let mut consumer = KafkaConsumer::<Bytes, Bytes>::new(&config)?;
    producer.init_transactions().await?;
    consumer.subscribe([source])?;
    loop {
        let records = consumer.poll(Duration::MAX).await?;
        producer.begin_transaction()?;
        let copy = async {
            for record in &records {
                let copy = ProducerRecord::new(&target).optional_key(record.key.as_ref());
                let copy = copy.optional_value(record.value.as_ref());
                producer.enqueue(copy).await?;
            }
            producer.send_offsets_to_transaction(&consumer).await?;
            producer.commit_transaction().await
        };
        match copy.await {
            Err(error) if error.requires_abort() => {
                producer.abort_transaction().await?;
                consumer.seek_to_committed();
            }
            result => result?,
        }
    }
}
