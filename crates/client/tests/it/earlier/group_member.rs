//! Reads a topic as a member of a group whose coordinator assigns the partitions (`group.protocol=consumer`).
//!
//!     cargo run --release -p klamm-client --example group_member -- HOST:PORT TOPIC GROUP
//!
//! Start it several times: the processes share the partitions of the topic, and only those that another process gets are
//! revoked. Each record is processed at least once, since its offset is committed after it was processed. Ctrl-C leaves
//! the group, so that the others continue at once.

use std::time::Duration;

use klamm_client::consumer::{OffsetReset, OffsetSpec};
use klamm_client::group::{GroupConsumer, GroupOptions, GroupProtocol, OnRebalance, Subscription};
use klamm_client::{Address, Cluster, ClusterOptions, Consumer, ConsumerOptions};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [server, topic, group_id] = arguments.as_slice() else {
        return Err("usage: group_member HOST:PORT TOPIC GROUP".into());
    };
    let servers = Address::parse_list(server).map_err(|wrong| format!("not an address: {}", wrong.text))?;
    let beginning = OffsetReset::To(OffsetSpec::Earliest);
    let options = ConsumerOptions { offset_reset: beginning, ..ConsumerOptions::default() };
    let consumer = Consumer::new(Cluster::new(ClusterOptions::new(servers)), options);
    let group = GroupOptions {
        protocol: GroupProtocol::Consumer,
        auto_commit_interval: None,
        on_rebalance: OnRebalance::new(|change| eprintln!("{change:?}")),
        ..GroupOptions::new(group_id)
    };
    let mut member = GroupConsumer::new(consumer, group, Subscription::Topics([topic.clone()].into()));
    let mut interrupt = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        let records = tokio::select! {
            records = member.poll(Duration::from_secs(1)) => records?,
            _ = &mut interrupt => break,
        };
        for record in &records {
            println!("{} {}: {:?}", record.partition, record.offset, record.value);
        }
        if !records.is_empty()
            && let Err(fault) = member.commit().await
        {
            // The partitions may belong to another member by now, which reads these records again.
            eprintln!("not committed: {fault}");
        }
    }
    Ok(member.close().await?)
}
