//! The share consumer.

use std::collections::BTreeSet;
use std::time::Duration;

use klamm_client::Acknowledgement::{Accept, Reject, Release, Renew};
use klamm_client::admin::{ConfigChanges, ConfigResource};
use klamm_client::{Admin, Config, ConsumerRecord, ErrorKind, KafkaProducer, ProducerRecord, ShareConsumer};
use klamm_client_core::admin::share_groups::{describe_share_group, share_offsets};
use klamm_client_core::{Cluster, ClusterOptions};

use super::{Broker, MOMENT, Patience, patiently};
use crate::harness::Dev;
use crate::process::PATIENCE;

type Jobs = ShareConsumer<(), i32>;
type Job = ConsumerRecord<(), i32>;

const GROUP: &str = "workers";
pub const EXPLICIT: (&str, &str) = ("share.acknowledgement.mode", "explicit");
const ONE_AT_A_TIME: [(&str, &str); 2] = [("share.acquire.mode", "record_limit"), ("max.poll.records", "1")];

/// Lets the group begin at the start of its topics.
async fn prepare(address: &str, settings: &[(&str, &str)]) {
    let settings = [("share.auto.offset.reset", "earliest"), ("share.assignment.interval.ms", "0")]
        .iter()
        .chain(settings);
    let changes = settings.fold(ConfigChanges::new(), |changes, (name, value)| changes.set(*name, value));
    let admin = Admin::new(&Config::new(address)).expect("settings");
    admin.alter_configs(&ConfigResource::Group(GROUP.to_owned()), changes).await.expect("altered");
}

pub(super) async fn filled(partitions: i32, count: i32) -> Broker {
    let broker = Broker::start();
    broker.fill("jobs", partitions, count).await;
    prepare(&broker.address(), &[]).await;
    broker
}

pub fn worker(address: &str, settings: &[(&str, &str)]) -> Jobs {
    let config = Config::new(address).set("group.id", GROUP).set("fetch.max.wait.ms", 20);
    let mut consumer =
        Jobs::new(&settings.iter().fold(config, |config, (name, value)| config.set(*name, value)))
            .expect("settings");
    consumer.subscribe(["jobs"]).expect("a topic");
    consumer
}

async fn try_next(consumer: &mut Jobs) -> klamm_client::Result<Job> {
    tokio::time::timeout(PATIENCE, consumer.recv()).await.expect("a record or an error")
}

pub async fn next(consumer: &mut Jobs) -> Job {
    try_next(consumer).await.expect("a record")
}

/// Number and delivery count.
fn seen(job: &Job) -> (i32, u16) {
    (job.value.expect("a number"), job.delivery_count.expect("a count"))
}

fn cluster(address: &str) -> Cluster {
    Cluster::new(ClusterOptions::new(vec![address.parse().expect("an address")]))
}

/// `Some` if the group has finished all records.
async fn is_finished(cluster: &Cluster) -> Option<()> {
    let partitions = share_offsets(cluster, GROUP).await.ok()?;
    partitions.into_values().all(|state| state.is_ok_and(|state| state.lag == 0)).then_some(())
}

async fn finished(address: &str) {
    let cluster = cluster(address);
    patiently(async || is_finished(&cluster).await).await;
}

#[tokio::test]
async fn members_share_a_partition_and_get_each_record_once() {
    let broker = filled(1, 3000).await;
    let settings = [("share.acquire.mode", "record_limit"), ("max.poll.records", "7")];
    let mut workers = [worker(&broker.address(), &settings), worker(&broker.address(), &[])];
    let (mut numbers, mut counts, patience) = (Vec::new(), [0; 2], Patience::new());
    while numbers.len() < 3000 {
        patience.check();
        // The one that has fewer records polls, so that both get some.
        let turn = usize::from(counts[1] < counts[0] && numbers.len() < 1000 || numbers.len() >= 1000);
        let jobs = workers[turn].poll(MOMENT).await.expect("records");
        workers[turn].commit().await.expect("accepted");
        assert!(jobs.len() <= [7, 500][turn] && jobs.iter().all(|job| job.delivery_count == Some(1)));
        counts[turn] += jobs.len();
        numbers.extend(jobs.iter().filter_map(|job| job.value));
    }
    numbers.sort_unstable();
    assert!(numbers.into_iter().eq(0..3000) && counts[0] > 0, "{counts:?}");
    finished(&broker.address()).await;
    for worker in workers {
        worker.close().await.expect("closed");
    }
    let group = describe_share_group(&cluster(&broker.address()), GROUP).await.expect("a group");
    assert_eq!(group.group_state, "Empty");
}

#[tokio::test]
async fn only_released_records_return() {
    let broker = filled(1, 4).await;
    let mut consumer = worker(&broker.address(), &[]);
    for how in [Some(Accept), Some(Release), Some(Reject), None] {
        let job = next(&mut consumer).await;
        how.into_iter().for_each(|how| consumer.acknowledge(&job, how).expect("held"));
    }
    let again = next(&mut consumer).await;
    assert_eq!(seen(&again), (1, 2));
    assert_eq!(consumer.acknowledge(&again, Renew).expect_err("implicit").kind(), ErrorKind::Config);
    consumer.commit().await.expect("accepted");
    let twice = consumer.acknowledge(&again, Release).expect_err("accepted already");
    assert_eq!((twice.kind(), twice.offset()), (ErrorKind::Acknowledgement, Some(1)));
    finished(&broker.address()).await;
}

#[tokio::test]
async fn explicit_records_stay_locked_while_the_consumer_polls() {
    let broker = filled(1, 3).await;
    let mut consumer = worker(&broker.address(), &[&ONE_AT_A_TIME[..], &[EXPLICIT]].concat());
    let jobs = [next(&mut consumer).await, next(&mut consumer).await, next(&mut consumer).await];
    consumer.acknowledge(&jobs[0], Renew).expect("held");
    consumer.acknowledge(&jobs[2], Accept).expect("held");
    consumer.commit().await.expect("renewed and accepted");
    assert_eq!(consumer.poll(MOMENT).await.expect("no error"), []);
    consumer.acknowledge(&jobs[0], Accept).expect("still held");
    consumer.close().await.expect("closed");

    let mut other = worker(&broker.address(), &[]);
    assert_eq!(next(&mut other).await.value, Some(1));
    other.commit().await.expect("accepted");
    finished(&broker.address()).await;
}

#[tokio::test]
async fn a_dropped_consumer_sends_its_acknowledgements_and_releases_the_rest() {
    let broker = filled(1, 2).await;
    let mut consumer = worker(&broker.address(), &[]);
    let job = next(&mut consumer).await;
    consumer.acknowledge(&job, Accept).expect("held");
    drop(consumer);
    assert_eq!(next(&mut worker(&broker.address(), &[])).await.value, Some(1));
}

#[tokio::test]
async fn markers_of_transactions_are_skipped_and_finished() {
    let broker = filled(1, 0).await;
    let config = Config::new(broker.address()).set("transactional.id", "writer");
    let mut producer = KafkaProducer::<(), i32>::new(&config).expect("settings");
    producer.init_transactions().await.expect("initialized");
    for number in 0..3 {
        producer.begin_transaction().expect("begun");
        producer.send(ProducerRecord::new("jobs").value(&number)).await.expect("sent");
        producer.commit_transaction().await.expect("committed");
    }
    let mut consumer = worker(&broker.address(), &[]);
    for number in 0..3 {
        assert_eq!(seen(&next(&mut consumer).await), (number, 1));
    }
    let cluster = cluster(&broker.address());
    patiently(async || {
        assert_eq!(consumer.poll(MOMENT).await.expect("no error"), []);
        is_finished(&cluster).await
    })
    .await;
}

#[tokio::test]
async fn an_unreadable_record_is_released_and_the_others_follow() {
    let broker = filled(1, 0).await;
    prepare(&broker.address(), &[("share.delivery.count.limit", "2")]).await;
    let producer = KafkaProducer::<(), [u8]>::new(&Config::new(broker.address())).expect("settings");
    for value in [&b"x"[..], &7_i32.to_be_bytes()] {
        producer.send(ProducerRecord::new("jobs").value(value)).await.expect("sent");
    }
    let (mut consumer, mut outcomes) = (worker(&broker.address(), &[]), Vec::new());
    while outcomes.len() < 3 {
        let outcome = try_next(&mut consumer).await;
        outcomes.push(outcome.map(|job| job.value).map_err(|error| (error.kind(), error.offset())));
    }
    let unreadable = Err((ErrorKind::Deserialization, Some(0)));
    assert!(
        outcomes.contains(&Ok(Some(7))) && outcomes.iter().filter(|it| **it == unreadable).count() == 2,
        "{outcomes:?}"
    );
    consumer.commit().await.expect("accepted");
    finished(&broker.address()).await;
}

#[tokio::test]
async fn an_acknowledgement_after_the_end_of_the_lock_is_an_error() {
    let dev = Dev::with("--override group.share.min.record.lock.duration.ms=1000");
    dev.ok("topic create jobs -p 1");
    prepare(&dev.address, &[("share.record.lock.duration.ms", "1000")]).await;
    let producer = KafkaProducer::<(), i32>::new(&Config::new(&dev.address)).expect("settings");
    producer.send(ProducerRecord::new("jobs").value(&0)).await.expect("sent");
    let (mut slow, mut other) = (worker(&dev.address, &[EXPLICIT]), worker(&dev.address, &[EXPLICIT]));
    let job = next(&mut slow).await;
    assert_eq!(seen(&next(&mut other).await), (0, 2));
    slow.acknowledge(&job, Accept).expect("the client has it");
    let error = slow.commit().await.expect_err("not locked");
    assert_eq!(
        (error.kind(), error.code_name(), error.offset()),
        (ErrorKind::Acknowledgement, Some("INVALID_RECORD_STATE"), Some(0))
    );
    assert!(error.to_string().starts_with("cannot acknowledge offset 0 of jobs-0: "), "{error}");
    slow.commit().await.expect("the error is returned once");
}

#[tokio::test]
async fn a_long_lock_outlasts_the_idle_close_of_its_connection() {
    let broker = filled(1, 1).await;
    prepare(&broker.address(), &[("klamm.share.lock.duration.ms", "3600000")]).await;
    let mut consumer = worker(&broker.address(), &[EXPLICIT, ("connections.max.idle.ms", "200")]);
    let job = next(&mut consumer).await;
    // The timer that closes the connection is on this thread too, so it ends first on any machine.
    tokio::time::sleep(Duration::from_secs(1)).await;
    consumer.acknowledge(&job, Accept).expect("held");
    consumer.commit().await.expect("accepted");
    finished(&broker.address()).await;
}

#[tokio::test]
async fn no_record_is_lost_when_the_leader_moves() {
    let dev = Dev::with("--nodes 2");
    dev.ok("topic create jobs -p 1 -r 2");
    prepare(&dev.address, &[]).await;
    let producer = KafkaProducer::<(), i32>::new(&Config::new(&dev.address)).expect("settings");
    for number in 0..20 {
        producer.send(ProducerRecord::new("jobs").value(&number)).await.expect("sent");
    }
    let mut consumer = worker(&dev.address, &ONE_AT_A_TIME);
    let held = next(&mut consumer).await;
    let leader = || dev.json("topic describe jobs")["partitions"][0]["leader"].as_i64();
    let replicas = dev.json("topic describe jobs")["partitions"][0]["replicas"].take();
    let mut brokers = replicas.as_array().expect("replicas").iter().map(|replica| replica["broker"].as_i64());
    let new = brokers.find(|id| *id != leader()).flatten().expect("a follower");
    let plan =
        format!(r#"{{"version":1,"partitions":[{{"topic":"jobs","partition":0,"replicas":[{new}]}}]}}"#);
    let plan = dev.file("plan.json", plan);
    let words = [
        "kafka-reassign-partitions",
        "--bootstrap-server",
        &dev.address,
        "--execute",
        "--reassignment-json-file",
    ];
    assert!(crate::process::run(&[&words[..], &[plan.to_str().expect("text")]].concat()).status.success());
    patiently(async || (leader() == Some(new)).then_some(())).await;

    // The old leader refuses the acknowledgement of the held record, unless it has not learned of the move yet.
    let (mut numbers, cluster) = (BTreeSet::from([seen(&held).0]), cluster(&dev.address));
    patiently(async || {
        match consumer.poll(MOMENT).await {
            Ok(jobs) => numbers.extend(jobs.iter().map(|job| seen(job).0)),
            Err(error) => assert_eq!(error.kind(), ErrorKind::Acknowledgement, "{error}"),
        }
        is_finished(&cluster).await
    })
    .await;
    assert!(numbers.into_iter().eq(0..20));
}

#[tokio::test]
async fn a_new_subscription_replaces_the_old_one() {
    let broker = filled(1, 2).await;
    broker.fill("urgent", 1, 1).await;
    let mut consumer = worker(&broker.address(), &[]);
    next(&mut consumer).await;
    consumer.subscribe(["urgent"]).expect("a topic");
    assert_eq!(&*next(&mut consumer).await.partition.topic, "urgent");
    consumer.commit().await.expect("accepted");
    assert_eq!(next(&mut worker(&broker.address(), &[])).await.value, Some(1));
}

#[tokio::test]
async fn wrong_settings_and_groups_are_named() {
    let broker = filled(1, 1).await;
    let config = Config::new(broker.address());
    let refusal = |config: Config| Jobs::new(&config).expect_err("invalid").to_string();
    assert_eq!(refusal(config.clone()), "a share consumer needs the setting group.id");
    assert!(refusal(broker.config().set("group.id", "g")).contains("share.auto.offset.reset decides"));
    assert!(refusal(config.clone().set("share.acquire.mode", "all")).contains("'record_limit'"));
    let mut idle = Jobs::new(&config.set("group.id", "g")).expect("settings");
    assert_eq!(idle.poll(MOMENT).await.expect_err("no topics").kind(), ErrorKind::Usage);

    let mut member = super::Numbers::new(&broker.config().set("group.id", "readers")).expect("settings");
    member.subscribe(["jobs"]).expect("a topic");
    super::next(&mut member).await.expect("a record");
    let mut stranger = worker(&broker.address(), &[("group.id", "readers")]);
    let spawned = tokio::spawn(async move { try_next(&mut stranger).await.expect_err("another kind") });
    let error = spawned.await.expect("no panic");
    assert!(error.to_string().contains("not a share group"), "{error}");
}
