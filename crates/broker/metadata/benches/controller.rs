//! What decisions of the controller cost in a large cluster: `cargo bench -p klamm-metadata`.
//!
//! 100 brokers have 100,000 partitions with three replicas. Prints the number of records of each decision, the times to
//! decide and to apply them, and the memory of the process afterwards.

use std::time::{Duration, Instant};

use klamm_metadata::{Decision, TopicRights};
use klamm_wire::create_topics::CreatableTopic;
use klamm_wire::{BrokerHeartbeatRequest, CreateTopicsRequest, ElectLeadersRequest};

#[allow(dead_code, reason = "the tests use more of it")]
#[path = "../tests/it/cluster.rs"]
mod cluster;

use cluster::Cluster;

const BROKERS: i32 = 100;
const TOPICS: usize = 1_000;
const PARTITIONS_OF_TOPIC: i32 = 100;
const TOPICS_OF_REQUEST: usize = 50;
/// The broker that is found dead, and the one that stops cleanly.
const DEAD: i32 = 50;
const STOPPED: i32 = 51;

fn main() {
    println!("{:<44} {:>8} {:>10} {:>10} {:>7}", "", "records", "decide ms", "apply ms", "MB");
    let mut cluster = Cluster::working(&[]);
    (2..=BROKERS).for_each(|id| cluster.start_broker(id));
    for first in (0..TOPICS).step_by(TOPICS_OF_REQUEST) {
        create_topics(&mut cluster, first);
    }
    let mut longest = Duration::ZERO;
    while cluster.image().cluster.is_active(DEAD) {
        cluster.after_ms(1_000);
        for id in (1..=BROKERS).filter(|id| *id != DEAD) {
            let start = Instant::now();
            let decision = heartbeat(&mut cluster, id, false);
            longest = longest.max(start.elapsed());
            apply(&mut cluster, &decision);
        }
        advance(&mut cluster, "fence a dead broker");
    }
    measure(&mut cluster, "unfence it", |cluster| heartbeat(cluster, DEAD, false));
    measure(&mut cluster, "controlled shutdown of another", |cluster| heartbeat(cluster, STOPPED, true));
    measure(&mut cluster, "elect preferred leaders", |cluster| {
        let request = ElectLeadersRequest { topic_partitions: None, ..Default::default() };
        cluster.controller.elect_leaders(&request).expect("accepted")
    });
    let start = Instant::now();
    cluster.lead();
    println!("{:<44} {:>8} {:>10.1}", "activate the next controller", "", ms(start.elapsed()));
    println!("{:<44} {:>8} {:>10.1}", "heartbeat, maximum", "", ms(longest));
}

fn create_topics(cluster: &mut Cluster, first: usize) {
    let topic = |number| CreatableTopic {
        name: format!("topic-{number}"),
        num_partitions: PARTITIONS_OF_TOPIC,
        replication_factor: 3,
        ..Default::default()
    };
    let topics = (first..first + TOPICS_OF_REQUEST).map(topic).collect();
    let request = CreateTopicsRequest { topics, ..Default::default() };
    let create = |cluster: &mut Cluster| {
        cluster.controller.create_topics(&TopicRights::ALL, &request, &mut cluster.rng).expect("accepted")
    };
    if first == 0 || first == TOPICS - TOPICS_OF_REQUEST {
        measure(cluster, &format!("create {TOPICS_OF_REQUEST} topics after {first} others"), create);
    } else {
        let decision = create(cluster);
        apply(cluster, &decision);
    }
}

fn heartbeat(
    cluster: &mut Cluster,
    broker_id: i32,
    want_shut_down: bool,
) -> Decision<klamm_wire::BrokerHeartbeatResponse> {
    let request = BrokerHeartbeatRequest {
        broker_id,
        broker_epoch: cluster.image().cluster.broker(broker_id).expect("registered").epoch,
        current_metadata_offset: i64::MAX,
        want_shut_down,
        ..Default::default()
    };
    cluster.controller.heartbeat(&request, cluster.now).expect("accepted")
}

/// Prints decisions with more than one record. The others are NoOp records.
fn advance(cluster: &mut Cluster, name: &str) {
    loop {
        let start = Instant::now();
        let Some(decision) = cluster.controller.advance(cluster.now) else { return };
        let decided = start.elapsed();
        match decision.records.len() {
            1 => apply(cluster, &decision),
            _ => report(cluster, name, &decision, decided),
        }
    }
}

fn measure<R>(cluster: &mut Cluster, name: &str, decide: impl FnOnce(&mut Cluster) -> Decision<R>) {
    let start = Instant::now();
    let decision = decide(cluster);
    let decided = start.elapsed();
    report(cluster, name, &decision, decided);
}

fn report<R>(cluster: &mut Cluster, name: &str, decision: &Decision<R>, decided: Duration) {
    let start = Instant::now();
    apply(cluster, decision);
    let records = decision.records.len();
    let applied = ms(start.elapsed());
    println!("{name:<44} {records:>8} {:>10.1} {applied:>10.1} {:>7}", ms(decided), memory_mb());
}

fn apply<R>(cluster: &mut Cluster, decision: &Decision<R>) {
    cluster.append_only(decision);
    cluster.commit();
    // Only the image is measured.
    cluster.log.clear();
}

fn ms(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}

/// Resident memory, on Linux.
fn memory_mb() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    line.and_then(|line| line.split_whitespace().next()?.parse::<usize>().ok()).unwrap_or(0) / 1024
}
