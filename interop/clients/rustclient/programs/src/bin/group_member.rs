//! `group_member SETTINGS TOPIC` prints records and rebalances until Ctrl-C, and commits manually.

use klamm_client::{BoxError, Config, KafkaConsumer, Member, RebalanceListener, TopicPartition};

type Result = std::result::Result<(), BoxError>;
struct CommitFirst;

impl RebalanceListener for CommitFirst {
    async fn assigned(&mut self, _: &mut Member<'_>, new: &[TopicPartition]) -> Result {
        new.iter().for_each(|it| println!("assigned {it}"));
        Ok(())
    }

    async fn revoked(&mut self, member: &mut Member<'_>, old: &[TopicPartition]) -> Result {
        old.iter().for_each(|it| println!("revoked {it}"));
        Ok(member.commit().await?)
    }
}

#[tokio::main]
async fn main() -> Result {
    let argument = |place| std::env::args().nth(place).ok_or("too few arguments");
    let config = Config::from_file(argument(1)?)?.set("enable.auto.commit", false);
    let mut consumer = KafkaConsumer::<(), String>::new(&config)?;
    consumer.set_rebalance_listener(CommitFirst);
    consumer.subscribe([argument(2)?])?;
    let mut stop = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        let record = tokio::select! {
            record = consumer.recv() => record?,
            _ = &mut stop => return Ok(consumer.close().await?),
        };
        println!("record {} {}", record.partition, record.offset);
        if record.offset % 100 == 99 {
            consumer.commit().await?;
        }
    }
}
