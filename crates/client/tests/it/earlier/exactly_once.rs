//! Reads records, changes them, and writes the results, each exactly once: consume, transform, produce.
//!
//!     cargo run --release -p klamm-client --example exactly_once -- HOST:PORT INPUT OUTPUT NAME [PROTOCOL]
//!
//! Every record of the topic INPUT is written to OUTPUT in capital letters. The results and the positions in INPUT
//! belong to the same transaction, so a consumer with `read_committed` sees each result once, even if this program is
//! killed at any moment and started again. Several processes can share the work as members of one group. Each has a NAME
//! of its own, which must be the same after a restart. PROTOCOL is that of the group: `classic`, the default, or
//! `consumer`.

use std::collections::BTreeSet;
use std::time::Duration;

use klamm_client::consumer::{ConsumedRecord, IsolationLevel, OffsetReset, OffsetSpec};
use klamm_client::group::{GroupConsumer, GroupOptions, GroupProtocol, Subscription};
use klamm_client::producer::{NewRecord, TransactionFault};
use klamm_client::{
    Address, Cluster, ClusterOptions, Consumer, ConsumerOptions, Producer, ProducerOptions, SeededRng,
};

type Outcome<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [server, input, output, name, protocol @ ..] = arguments.as_slice() else {
        return Err("usage: exactly_once HOST:PORT INPUT OUTPUT NAME [PROTOCOL]".into());
    };
    let protocol = match protocol {
        [name] if name == "consumer" => GroupProtocol::Consumer,
        _ => GroupProtocol::Classic,
    };
    let mut consumer = consumer(connect(server)?, input, output, name, protocol);
    let options = ProducerOptions { transactional_id: Some(name.clone()), ..ProducerOptions::default() };
    let mut producer = Producer::new(connect(server)?, options, Box::new(SeededRng::new(1)));
    producer.init_transactions().await?;
    loop {
        let records = consumer.poll(Duration::from_secs(1)).await?;
        if records.is_empty() {
            continue;
        }
        match transform(&mut producer, &consumer, records, output).await {
            Ok(()) => {}
            // For example, the partitions belong to another member of the group by now.
            Err(TransactionFault::Abortable(cause)) => {
                eprintln!("{name}: aborting: {cause}");
                producer.abort_transaction().await?;
                consumer.seek_to_committed();
            }
            Err(fault) => return Err(fault.into()),
        }
    }
}

/// One transaction: the results of `records`, and the positions behind them.
async fn transform(
    producer: &mut Producer,
    consumer: &GroupConsumer,
    records: impl IntoIterator<Item = ConsumedRecord>,
    output: &str,
) -> Result<(), TransactionFault> {
    producer.begin_transaction()?;
    for record in records {
        let value = record.value.map(|value| value.to_ascii_uppercase().into());
        let result = NewRecord { topic: output.to_owned(), key: record.key, value, ..NewRecord::default() };
        // A record that fails makes the commit fail.
        let _ = producer.send(result).await;
    }
    producer.send_offsets_to_transaction(consumer.uncommitted(), consumer.group_metadata()).await?;
    producer.commit_transaction().await
}

fn consumer(
    cluster: Cluster,
    input: &str,
    output: &str,
    name: &str,
    protocol: GroupProtocol,
) -> GroupConsumer {
    let options = ConsumerOptions {
        isolation_level: IsolationLevel::ReadCommitted,
        offset_reset: OffsetReset::To(OffsetSpec::Earliest),
        ..ConsumerOptions::default()
    };
    let group = GroupOptions {
        // Only transactions commit offsets.
        auto_commit_interval: None,
        protocol,
        // After a restart, the process continues with its partitions at once. The consumer protocol allows that only after
        // a clean end.
        group_instance_id: (protocol == GroupProtocol::Classic).then(|| name.to_owned()),
        ..GroupOptions::new(format!("{input}-to-{output}"))
    };
    let topics = Subscription::Topics(BTreeSet::from([input.to_owned()]));
    GroupConsumer::new(Consumer::new(cluster, options), group, topics)
}

fn connect(server: &str) -> Outcome<Cluster> {
    let addresses = Address::parse_list(server).map_err(|wrong| format!("not an address: {}", wrong.text))?;
    Ok(Cluster::new(ClusterOptions::new(addresses)))
}
