//! Reads a topic as a member of a group whose coordinator assigns the partitions (`group.protocol=consumer`).
//!
//!     cargo run --release -p klamm-client --example group_member -- HOST:PORT TOPIC GROUP
//!
//! Start it several times: the processes share the partitions of the topic, and only those that another process gets are
//! revoked. Each record is processed at least once, since its offset is committed after it was processed: every five
//! seconds, and before other processes get the partition. Ctrl-C leaves the group, so that the others continue at once.

use klamm_client::{BoxError, Config, KafkaConsumer, Member, RebalanceListener, TopicPartition};

struct Report;

impl RebalanceListener for Report {
    async fn assigned(&mut self, _: &mut Member<'_>, partitions: &[TopicPartition]) -> Result<(), BoxError> {
        eprintln!("assigned: {partitions:?}");
        Ok(())
    }

    async fn revoked(&mut self, _: &mut Member<'_>, partitions: &[TopicPartition]) -> Result<(), BoxError> {
        eprintln!("revoked: {partitions:?}");
        Ok(())
    }

    async fn lost(&mut self, _: &mut Member<'_>, partitions: &[TopicPartition]) -> Result<(), BoxError> {
        eprintln!("lost, so that others read some records again: {partitions:?}");
        Ok(())
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), BoxError> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [servers, topic, group_id] = arguments.as_slice() else {
        return Err("usage: group_member HOST:PORT TOPIC GROUP".into());
    };
    let config = Config::new(servers)
        .set("group.id", group_id)
        .set("group.protocol", "consumer")
        .set("auto.offset.reset", "earliest");
    let mut consumer: KafkaConsumer = KafkaConsumer::new(&config)?;
    consumer.set_rebalance_listener(Report);
    consumer.subscribe([topic])?;
    let mut interrupt = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        let record = tokio::select! {
            record = consumer.recv() => record?,
            _ = &mut interrupt => break,
        };
        println!("{} {}: {:?}", record.partition, record.offset, record.value);
    }
    Ok(consumer.close().await?)
}
