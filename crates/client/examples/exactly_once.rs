//! Reads records, changes them, and writes the results, each exactly once: consume, transform, produce.
//!
//!     cargo run --release -p klamm-client --example exactly_once -- HOST:PORT INPUT OUTPUT NAME [PROTOCOL]
//!
//! Every record of the topic INPUT is written to OUTPUT in capital letters. The results and the positions in INPUT
//! belong to the same transaction, so a consumer with `read_committed` sees each result once, even if this program is
//! killed at any moment and started again. Several processes can share the work as members of one group. Each has a NAME
//! of its own, which must be the same after a restart. PROTOCOL is that of the group: `classic`, the default, or
//! `consumer`.

use std::time::Duration;

use klamm_client::{BoxError, Bytes, Config, ConsumerRecord, KafkaConsumer, KafkaProducer, ProducerRecord};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), BoxError> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [servers, input, output, name, protocol @ ..] = arguments.as_slice() else {
        return Err("usage: exactly_once HOST:PORT INPUT OUTPUT NAME [PROTOCOL]".into());
    };
    let config = Config::new(servers)
        .set("transactional.id", name)
        .set("group.id", format!("{input}-to-{output}"))
        .set("isolation.level", "read_committed")
        .set("auto.offset.reset", "earliest")
        .set("enable.auto.commit", false);
    let config = match protocol {
        [protocol] if protocol == "consumer" => config.set("group.protocol", protocol),
        // After a restart, the process continues with its partitions at once. The consumer protocol allows that only after
        // a clean end.
        _ => config.set("group.instance.id", name),
    };
    let mut producer = KafkaProducer::new(&config)?;
    let mut consumer = KafkaConsumer::new(&config)?;
    producer.init_transactions().await?;
    consumer.subscribe([input])?;
    loop {
        let records = consumer.poll(Duration::MAX).await?;
        match transform(&mut producer, &consumer, records, output).await {
            // For example, the partitions belong to another member of the group by now.
            Err(error) if error.requires_abort() => {
                eprintln!("{name}: aborting: {error}");
                producer.abort_transaction().await?;
                consumer.seek_to_committed();
            }
            result => result?,
        }
    }
}

/// One transaction: the results of `records`, and the positions after them.
async fn transform(
    producer: &mut KafkaProducer,
    consumer: &KafkaConsumer,
    records: Vec<ConsumerRecord<Bytes, Bytes>>,
    output: &str,
) -> klamm_client::Result<()> {
    producer.begin_transaction()?;
    for ConsumerRecord { key, value, .. } in records {
        let value = value.map(|value| value.to_ascii_uppercase());
        producer
            .enqueue(ProducerRecord::new(output).optional_key(key.as_ref()).optional_value(value.as_ref()))
            .await?;
    }
    producer.send_offsets_to_transaction(consumer).await?;
    producer.commit_transaction().await
}
