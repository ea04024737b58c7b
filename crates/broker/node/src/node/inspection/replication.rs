//! Why this broker cannot reach other brokers, or cannot copy their records.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_node_data::ReplicaManager;
use klamm_node_data::leader_responses::{SILENCE_MS, failure};
use klamm_node_data::partitions::Partition;
use klamm_node_host::Common;
use klamm_node_host::events::IsrEvent;
use klamm_node_host::fault::NODE_REMEDY;
use klamm_node_host::health::{Failure, Function, GRACE_MS, sentence};
use klamm_node_host::peer_faults::Silence;
use klamm_node_host::peers::Peer;
use klamm_replica::Follower;

/// What the followers on this broker get from their leaders.
#[derive(Default)]
pub struct Leaders {
    followed: BTreeSet<i32>,
    /// Those that have sent a valid response for some partition.
    responding: BTreeSet<i32>,
    refusals: BTreeMap<i32, Refusal>,
}

/// The partitions of one leader that are not copied.
struct Refusal {
    first: TopicPartition,
    /// The error of the first; `None` if its follower has stopped asking.
    error: Option<ErrorCode>,
    count: usize,
}

impl Leaders {
    pub fn add(&mut self, partition: &Partition, follower: &Follower) {
        let Some(leader) = follower.term().leader else { return };
        self.followed.insert(leader);
        // With this code the follower pauses for a cause of its own, such as a full disk.
        let error = follower.lasting_error().filter(|error| *error != ErrorCode::OperationNotAttempted);
        if error.is_some() || follower.has_stopped() {
            let first = || Refusal { first: partition.name(), error, count: 0 };
            self.refusals.entry(leader).or_insert_with(first).count += 1;
        } else if follower.leader_high_watermark().is_some() {
            self.responding.insert(leader);
        }
    }

    /// At most one failure for each broker. Fenced brokers are left out, because the tools report them as down.
    pub fn failures(&self, common: &Common, silences: &BTreeMap<Peer, Silence>) -> Vec<Failure> {
        let mut failures = Vec::new();
        let mut working = Vec::new();
        for id in common.image.get().cluster.alive_brokers().map(|broker| broker.id) {
            let Some(address) = common.address_of(id) else {
                failures.extend(self.followed.contains(&id).then(|| without_listener(common, id)));
                continue;
            };
            match (silences.get(&address), self.refusals.get(&id)) {
                (Some(silence), _) if silence.duration_ms >= SILENCE_MS => {
                    failures.push(unreachable(common, id, &address, silence))
                }
                (_, Some(refusal)) => failures.push(refused(id, &address, refusal)),
                (None, None) if self.responding.contains(&id) => working.push(id),
                _ => {}
            }
        }
        if !working.is_empty() {
            common.host.health.succeeded(Function::Replication);
        }
        *common.host.health.working_leaders.lock() = working;
        failures
    }
}

fn without_listener(common: &Common, id: i32) -> Failure {
    let listener = &common.static_settings.listeners.inter_broker;
    let cause =
        format!("broker {id} advertises no listener {listener}, which inter.broker.listener.name asks for");
    failure(
        id,
        cause,
        "Give all brokers the same inter.broker.listener.name, and have it in their advertised.listeners.",
    )
}

fn unreachable(common: &Common, id: i32, address: &Peer, silence: &Silence) -> Failure {
    let listener = &common.static_settings.listeners.inter_broker;
    let remedy = format!(
        "Check the address of the listener {listener} in advertised.listeners, the firewall, and the protocol, certificates \
         and logins that the brokers use for it."
    );
    failure(id, format!("cannot reach broker {id} at {address}: {}", silence.cause), &remedy)
}

fn refused(id: i32, address: &Peer, Refusal { first, error, count }: &Refusal) -> Failure {
    use ErrorCode as E;
    let remedy = match error {
        Some(E::TopicAuthorizationFailed | E::ClusterAuthorizationFailed) => &sentence(NODE_REMEDY),
        Some(
            E::NotLeaderOrFollower | E::UnknownTopicId | E::UnknownTopicOrPartition | E::UnknownLeaderEpoch,
        ) => {
            "Check that this address in advertised.listeners leads to that broker and no other, and that both brokers reach the controller."
        }
        Some(_) => "Read the leader's log, and check its disk.",
        None => {
            "Read the follower's log, and check that it reaches the controller. A new leader or a restart lets it try again."
        }
    };
    let others = if *count > 1 { format!(" and {} more", count - 1) } else { String::new() };
    let why = error.map_or("copying has stopped until the leader epoch changes", ErrorCode::name);
    let cause = format!("cannot copy {first}{others} from broker {id} at {address}: {why}");
    let failure = Failure::new(format!("broker {id}"), cause, remedy).after_ms(GRACE_MS);
    // A follower stops because of its own log or metadata.
    if error.is_some() { failure.with_peer(id) } else { failure }
}

pub fn log_isr_changes(replicas: &ReplicaManager) {
    for event in replicas.isr_log.take() {
        replicas.common.log(IsrEvent { address: replicas.common.address_of(event.follower), ..event });
    }
}
