//! The table of measurements. Each case deletes the topics that it creates.
//!
//! * [`throughput`], [`latency`], [`housekeeping`], [`failures`] – the cases
//! * [`turn`] – what a case gets; [`effort`] – how much work it does

pub mod effort;
mod failures;
mod housekeeping;
mod latency;
mod throughput;
pub mod turn;

use std::io;

use crate::server::Failure;
use turn::{Figures, Turn};

/// The servers that a case can run on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum On {
    Any,
    OneNode,
    Cluster,
    Tls,
}

impl On {
    pub fn fits(self, nodes: usize, tls: bool) -> bool {
        match self {
            On::Any => true,
            On::OneNode => nodes == 1,
            On::Cluster => nodes > 1,
            On::Tls => tls,
        }
    }
}

/// How often a case runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Rounds {
    /// The case runs in each round, after one round that warms up.
    Warm,
    /// The case runs in each round, without a warm-up: it starts new processes.
    Cold,
    /// It repeats its measurement itself.
    Once,
}

type Run = fn(&mut Turn<'_>) -> io::Result<Figures>;

pub struct Case {
    pub name: &'static str,
    pub on: On,
    pub rounds: Rounds,
    pub run: Run,
}

const fn case(name: &'static str, on: On, rounds: Rounds, run: Run) -> Case {
    Case { name, on, rounds, run }
}

pub const CASES: [Case; 19] = [
    // First, because it restarts the server.
    case("start", On::OneNode, Rounds::Cold, failures::start),
    case("produce-all", On::Cluster, Rounds::Warm, throughput::produce_to_all),
    case("produce-16k", On::OneNode, Rounds::Warm, WARM_UP),
    case("produce-1m", On::Any, Rounds::Warm, |turn| throughput::produce(turn, 1024, 1 << 20)),
    case("small-records", On::OneNode, Rounds::Warm, |turn| throughput::produce(turn, 100, 16 << 10)),
    case("consume-16k", On::Any, Rounds::Warm, |turn| throughput::consume(turn, 16 << 10)),
    case("consume-1m", On::Any, Rounds::Warm, |turn| throughput::consume(turn, 1 << 20)),
    case("ping", On::OneNode, Rounds::Warm, throughput::ping),
    case("spread-1000", On::OneNode, Rounds::Warm, throughput::spread),
    case("e2e", On::Any, Rounds::Warm, latency::end_to_end),
    case("busy-disk", On::OneNode, Rounds::Warm, latency::busy_disk),
    case("compaction", On::OneNode, Rounds::Warm, housekeeping::compaction),
    case("deletion", On::OneNode, Rounds::Warm, housekeeping::deletion),
    case("handshakes", On::Tls, Rounds::Warm, throughput::handshakes),
    case("transactions", On::Cluster, Rounds::Warm, throughput::transactions),
    case("group-1000", On::Cluster, Rounds::Warm, throughput::group),
    case("catch-up", On::Cluster, Rounds::Cold, latency::catch_up),
    case("stop-leader", On::Cluster, Rounds::Once, |turn| failures::lose_leaders(turn, Failure::Stop, 6)),
    case("kill-leader", On::Cluster, Rounds::Once, |turn| failures::lose_leaders(turn, Failure::Kill, 20)),
];

/// The load that makes the JVM compile Kafka's code: `produce-16k`.
pub const WARM_UP: Run = |turn| throughput::produce(turn, 1024, 16 << 10);

/// The cases that run with TLS, and with durable topics, unless others are named.
pub const TLS_CASES: [&str; 5] = ["produce-16k", "produce-1m", "consume-16k", "e2e", "handshakes"];
pub const DURABLE_CASES: [&str; 6] =
    ["produce-16k", "produce-1m", "spread-1000", "e2e", "compaction", "deletion"];
/// The cases that the minimal broker cannot run.
pub const HOUSEKEEPING_CASES: [&str; 2] = ["compaction", "deletion"];
