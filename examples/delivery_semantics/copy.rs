//! The program that copies records, in three versions.

use std::time::Duration;

use klamm_client::{Bytes, Config, ConsumerRecord, KafkaConsumer, KafkaProducer, ProducerRecord};

use crate::Outcome;

pub const INPUT: &str = "orders";
/// Printed when half of a batch is written.
pub const MIDDLE: &str = "in the middle of a batch";

const BATCH: usize = 500;
/// The batch in which the first process is killed.
const LAST_BATCH: usize = 10;
/// Time without a new record after which the copy is complete.
const QUIET: Duration = Duration::from_secs(1);

type Records = Vec<ConsumerRecord<Bytes, Bytes>>;

/// How often each record is copied: at most once, at least once, exactly once.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Semantics {
    AtMost,
    AtLeast,
    Exactly,
}

impl Semantics {
    pub const ALL: [Semantics; 3] = [Semantics::AtMost, Semantics::AtLeast, Semantics::Exactly];

    pub fn name(self) -> &'static str {
        match self {
            Semantics::AtMost => "at most once",
            Semantics::AtLeast => "at least once",
            Semantics::Exactly => "exactly once",
        }
    }

    /// The topic to which the records are copied.
    pub fn output(self) -> String {
        format!("{INPUT}-{}", self.name().replace(' ', "-"))
    }
}

/// Copies all records. The first process stops in the middle of a batch, and waits until it is killed.
pub async fn copy(config: Config, name: &str, is_first_life: bool) -> Outcome<()> {
    let semantics = Semantics::ALL.into_iter().find(|it| it.name() == name).ok_or("unknown semantics")?;
    let mut consumer = member(&config, INPUT, name)?;
    let is_transactional = semantics == Semantics::Exactly;
    let mut producer =
        KafkaProducer::new(&if is_transactional { config.set("transactional.id", name) } else { config })?;
    if is_transactional {
        producer.init_transactions().await?;
    }
    for number in 1.. {
        let mut records = next(&mut consumer).await?;
        if records.is_empty() {
            break;
        }
        match semantics {
            Semantics::AtMost => consumer.commit().await?,
            Semantics::AtLeast => {}
            Semantics::Exactly => producer.begin_transaction()?,
        }
        let rest = records.split_off(records.len() / 2);
        write(&producer, semantics, records).await?;
        if is_first_life && number == LAST_BATCH {
            println!("{MIDDLE}");
            std::future::pending::<()>().await;
        }
        write(&producer, semantics, rest).await?;
        match semantics {
            Semantics::AtMost => {}
            Semantics::AtLeast => consumer.commit().await?,
            Semantics::Exactly => {
                producer.send_offsets_to_transaction(&consumer).await?;
                producer.commit_transaction().await?;
            }
        }
    }
    consumer.close().await?;
    Ok(())
}

async fn write(producer: &KafkaProducer, semantics: Semantics, records: Records) -> Outcome<()> {
    let output = semantics.output();
    for ConsumerRecord { value, .. } in records {
        producer.enqueue(ProducerRecord::new(&output).optional_value(value.as_ref())).await?;
    }
    Ok(producer.flush().await?)
}

/// All values of a topic, without those of aborted transactions.
pub async fn read(config: &Config, topic: &str) -> Outcome<Vec<Vec<u8>>> {
    let mut consumer = member(config, topic, topic)?;
    let mut values = Vec::new();
    loop {
        let records = next(&mut consumer).await?;
        if records.is_empty() {
            break;
        }
        values.extend(records.into_iter().filter_map(|record| record.value.map(|value| value.to_vec())));
    }
    consumer.close().await?;
    Ok(values)
}

/// The next batch; empty after the last record.
async fn next(consumer: &mut KafkaConsumer) -> Outcome<Records> {
    // A new member waits until it gets its partitions.
    while consumer.assignment().is_empty() {
        let records = consumer.poll(Duration::from_millis(100)).await?;
        if !records.is_empty() {
            return Ok(records);
        }
    }
    Ok(consumer.poll(QUIET).await?)
}

fn member(config: &Config, topic: &str, group: &str) -> Outcome<KafkaConsumer> {
    let config = config
        .clone()
        .set("group.id", group)
        .set("isolation.level", "read_committed")
        .set("auto.offset.reset", "earliest")
        .set("max.poll.records", BATCH)
        .set("enable.auto.commit", false)
        // After a restart, the program gets its partitions at once.
        .set("group.instance.id", "copier");
    let mut consumer = KafkaConsumer::new(&config)?;
    consumer.subscribe([topic])?;
    Ok(consumer)
}
