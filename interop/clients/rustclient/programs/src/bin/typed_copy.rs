//! `typed_copy SETTINGS` prints the values of each topic `java-TYPE` and sends them to `rust-TYPE`.

use std::borrow::Borrow;
use std::fmt::Debug;

use klamm_client::{
    BoxError, Bytes, Config, Deserializer, Json, KafkaConsumer, KafkaProducer, ProducerRecord,
    Serializer, Standard, TopicPartition,
};

/// Reads values as `R` and writes them as `W`, up to the first null.
async fn copy<R: Borrow<W> + Debug + 'static, W: ?Sized + 'static>(
    config: &Config,
    name: &str,
    format: impl Deserializer<R> + Serializer<W> + Copy,
) -> klamm_client::Result<()> {
    let mut consumer = KafkaConsumer::<(), R>::with_deserializers(config, Standard, format)?;
    let producer = KafkaProducer::<(), W>::with_serializers(config, Standard, format)?;
    consumer.assign([TopicPartition::new(format!("java-{name}"), 0)])?;
    let target = format!("rust-{name}");
    loop {
        let value = consumer.recv().await?.value;
        let record = ProducerRecord::new(&target).optional_value(value.as_ref());
        producer.send(record).await?;
        match value {
            Some(value) => println!("{name}\t{value:?}"),
            None => return producer.close().await,
        }
    }
}

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let settings = std::env::args().nth(1).ok_or("too few arguments")?;
    let config = Config::from_file(settings)?.set("auto.offset.reset", "earliest");
    copy::<i16, i16>(&config, "i16", Standard).await?;
    copy::<i32, i32>(&config, "i32", Standard).await?;
    copy::<i64, i64>(&config, "i64", Standard).await?;
    copy::<f32, f32>(&config, "f32", Standard).await?;
    copy::<f64, f64>(&config, "f64", Standard).await?;
    copy::<bool, bool>(&config, "bool", Standard).await?;
    copy::<String, String>(&config, "string", Standard).await?;
    copy::<String, str>(&config, "str", Standard).await?;
    copy::<Vec<u8>, Vec<u8>>(&config, "vec", Standard).await?;
    copy::<Vec<u8>, [u8]>(&config, "slice", Standard).await?;
    copy::<Bytes, Bytes>(&config, "bytes", Standard).await?;
    copy::<uuid::Uuid, uuid::Uuid>(&config, "uuid", Standard).await?;
    copy::<(), ()>(&config, "unit", Standard).await?;
    Ok(copy::<serde_json::Value, serde_json::Value>(&config, "json", Json).await?)
}
