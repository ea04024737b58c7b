//! `klamm transaction`

use klamm_client::{Config, ErrorKind, KafkaProducer, ProducerRecord};
use klamm_client_core::{Address, Cluster, ClusterOptions};
use klamm_records::{BatchBuilder, BatchOptions, Scratch};
use klamm_wire::ProduceRequest;
use klamm_wire::produce::{PartitionProduceData, TopicProduceData};
use serde_json::json;

use crate::harness::Dev;

/// A producer whose open transaction has one record in `orders`.
pub async fn open_transaction(dev: &Dev, id: &str) -> KafkaProducer<(), ()> {
    let mut producer = KafkaProducer::new(&Config::new(&dev.address).set("transactional.id", id)).unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    producer.send(ProducerRecord::new("orders")).await.unwrap();
    producer
}

/// Writes a record of a transaction that no coordinator knows. Only versions before KIP-890 can do that.
async fn hang(dev: &Dev, producer_id: i64) {
    let options = BatchOptions {
        producer_id,
        producer_epoch: 0,
        base_sequence: 0,
        transactional: true,
        ..Default::default()
    };
    let mut batch = BatchBuilder::new(options);
    batch.append(1_000, None, None, &[]).unwrap();
    let records = klamm_base::codec::Records::Bytes(batch.build(&mut Scratch::default()));
    let partition_data = vec![PartitionProduceData { index: 0, records }];
    let topic_data =
        vec![TopicProduceData { name: "orders".to_owned(), partition_data, ..Default::default() }];
    let request = ProduceRequest {
        transactional_id: Some("lost".to_owned()),
        acks: -1,
        timeout_ms: 30_000,
        topic_data,
    };
    let cluster = Cluster::new(ClusterOptions::new(vec![Address::new("localhost", dev.node.port)]));
    let (response, _) = cluster.any().await.unwrap().call_at_most(&request, 9).await.unwrap();
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[tokio::test]
async fn terminating_an_id_aborts_its_transaction_and_fences_its_producer() {
    let dev = Dev::start();
    open_transaction(&dev, "done").await.commit_transaction().await.unwrap();
    let mut producer = open_transaction(&dev, "stuck").await;
    assert_eq!(dev.ok("transaction list -o name"), "done\nstuck\n");
    dev.until("transaction list --open -o name", |ids| ids == "stuck\n");
    let open = dev.json("transaction describe stuck");
    assert_eq!(open["topics"], json!([{"topic": "orders", "partitions": [0]}]));
    assert!(
        open["duration_ms"].is_number() && dev.json("transaction describe done")["duration_ms"].is_null()
    );
    let producers = dev.json("transaction producers orders")["items"].take();
    assert_eq!(producers[1]["producer_id"], open["producer_id"]);
    assert!(producers[1]["transaction_start_offset"].is_number(), "{producers}");

    assert!(dev.fails("transaction terminate typo --yes").contains("transactional id typo does not exist"));
    dev.ok("transaction terminate stuck --dry-run");
    assert_eq!(dev.json("transaction describe stuck")["state"], "Ongoing");
    dev.ok("transaction terminate stuck --yes");
    assert_eq!(dev.json("transaction list --open")["total"], 0);
    assert_eq!(producer.commit_transaction().await.unwrap_err().kind(), ErrorKind::Fenced);
}

#[tokio::test]
async fn only_a_hanging_transaction_is_aborted_in_its_partition() {
    let dev = Dev::with("--override transaction.partition.verification.enable=false");
    let mut producer = open_transaction(&dev, "healthy").await;
    hang(&dev, (1 << 60) + 1).await;
    let hanging = || dev.json("transaction hanging --min-age 0s")["items"].take();
    let found = hanging();
    assert_eq!(found.as_array().unwrap().len(), 1, "{found}");
    assert_eq!(
        (&found[0]["producer_id"], &found[0]["transaction_start_offset"]),
        (&json!("1152921504606846977"), &json!(1))
    );

    let abort =
        |offset| format!("transaction abort --topic orders --partition 0 --start-offset {offset} --yes");
    assert!(dev.fails(&abort(0)).contains("belongs to the transactional id healthy"));
    assert!(dev.fails(&abort(2)).contains("no open transaction begins at offset 2"));
    dev.ok(&format!("{} --dry-run", abort(1)));
    assert_eq!(hanging(), found);
    dev.ok(&abort(1));
    assert_eq!(hanging(), json!([]));
    producer.commit_transaction().await.unwrap();
}
