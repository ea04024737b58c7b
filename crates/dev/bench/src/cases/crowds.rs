//! Cases with many connections.

use std::io;
use std::time::{Duration, Instant};

use super::latency::begin;
use super::turn::{FLOWS, Figures, Turn, percentile};
use crate::load::batches::filled;
use crate::load::connection::Connection;
use crate::load::flow::{self, Amount};
use crate::load::paced::{self, Paced};
use crate::load::requests::ping;

const PRODUCERS: usize = 500;
const IDLE_CONNECTIONS: usize = 10_000;
const GROUPS: usize = 50;

pub fn producers(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let batch = filled(1024, 0);
    let amount = Amount { times: usize::MAX, within: turn.effort.produce_max };
    turn.with_topic(FLOWS, |leaders| {
        let targets: Vec<_> = (0..PRODUCERS).map(|at| (leaders[at % FLOWS], vec![at % FLOWS])).collect();
        let (produced, cpu) = turn.with_cpu(|| flow::produce_to(&targets, turn.topic, &batch, amount))?;
        let mut latencies = produced.latencies.clone();
        let count = produced.latencies.len() as f64;
        let mean = latencies.iter().sum::<Duration>().as_secs_f64() * 1e3 / count;
        Ok(vec![("CPU us", cpu * 1e6 / count), ("mean ms", mean), ("p99 ms", percentile(&mut latencies, 99))])
    })
}

/// Each connection sends one request while all others are idle, three times over.
pub fn idle_connections(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let frame = ping();
    let ask = |connection: &mut Connection| {
        let began = Instant::now();
        connection.ask(&frame).map(|_| began.elapsed())
    };
    let open = |_| turn.connect().and_then(|mut connection| ask(&mut connection).map(|_| connection));
    let mut connections = (0..IDLE_CONNECTIONS).map(open).collect::<io::Result<Vec<_>>>()?;
    // In steps of a prime number, so that the order is not that of the memory.
    let order = (0..3 * IDLE_CONNECTIONS).map(|at| at * 7_919 % IDLE_CONNECTIONS);
    let (mut latencies, cpu) =
        turn.with_cpu(|| order.map(|at| ask(&mut connections[at])).collect::<io::Result<Vec<_>>>())?;
    let cpu = cpu * 1e6 / latencies.len() as f64;
    Ok(vec![("CPU us", cpu), ("p99 ms", percentile(&mut latencies, 99)), ("MB", turn.server.memory_mb()?)])
}

/// 200 records per second, so 10,000 deliveries.
pub fn groups(turn: &mut Turn<'_>) -> io::Result<Figures> {
    let batch = &filled(1024, 0);
    let every = Duration::from_millis(5);
    let count = (turn.effort.paced_for.as_nanos() / every.as_nanos()) as usize;
    turn.with_topic(1, |leaders| {
        begin(leaders[0], turn.topic)?;
        let records = Paced { port: leaders[0], topic: turn.topic, batch, first: 1, every, count };
        let (mut latencies, cpu) = turn.with_cpu(|| paced::to_groups(records, GROUPS))?;
        let p50 = percentile(&mut latencies, 50);
        let p99 = percentile(&mut latencies, 99);
        Ok(vec![("CPU us", cpu * 1e6 / latencies.len() as f64), ("p50 ms", p50), ("p99 ms", p99)])
    })
}
