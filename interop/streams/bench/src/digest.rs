//! Condenses a topic of results, so that those of both sides can be compared.

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::time::Duration;

use klamm_client::{Config, KafkaConsumer, Offset};

use crate::Result;

fn hash(data: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(data)
}

/// Prints the number of results, and the sum of the hashes of their partitions, keys and values. With `keeps_last`, only
/// the last record of each key counts, and null deletes it.
pub async fn print(bootstrap: &str, topic: &str, keeps_last: bool) -> Result {
    let config = Config::new(bootstrap).set("isolation.level", "read_committed");
    let mut consumer: KafkaConsumer = KafkaConsumer::new(&config)?;
    let (mut all, mut last) = (Vec::new(), HashMap::new());
    let partitions = consumer.partitions_for(topic).await?;
    consumer.assign(partitions.clone())?;
    for partition in &partitions {
        consumer.seek(partition, Offset::At(0))?;
    }
    while partitions.iter().any(|partition| consumer.lag(partition) != Some(0)) {
        for record in consumer.poll(Duration::from_millis(100)).await? {
            let key = hash((record.partition.partition, record.key));
            match (keeps_last, record.value) {
                (false, value) => all.push(hash((key, value))),
                (true, Some(value)) => drop(last.insert(key, hash((key, value)))),
                (true, None) => drop(last.remove(&key)),
            }
        }
    }
    all.extend(last.into_values());
    println!("{} {:016x}", all.len(), all.iter().fold(0, |sum: u64, hash| sum.wrapping_add(*hash)));
    Ok(())
}
