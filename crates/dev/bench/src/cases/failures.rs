//! Cases that end nodes and start them again.

use std::io;
use std::time::{Duration, Instant};

use super::turn::{Figures, Turn, percentile};
use crate::load::batches::filled;
use crate::load::failover;
use crate::server::Failure;

/// Number of failures in a group. The last one of each group is that of the active controller.
const GROUP: u32 = 3;
/// A server that needs longer for a failure and the restart, on average, gets only one group.
const SLOW: Duration = Duration::from_secs(6);
/// Maximum time until a node that was started again is in sync.
const RETURN_MAX: Duration = Duration::from_secs(120);

pub fn start(turn: &mut Turn<'_>) -> io::Result<Figures> {
    turn.server.restart()?;
    Ok(vec![("ms", turn.server.start_took.as_secs_f64() * 1e3)])
}

/// Lets the leader of a partition fail `count` times, and measures the time without an acknowledgement.
pub fn lose_leaders(turn: &mut Turn<'_>, failure: Failure, count: u32) -> io::Result<Figures> {
    let began = Instant::now();
    let mut all = Vec::new();
    let mut of_controllers = Vec::new();
    for number in 1..=count {
        let is_controller = number % GROUP == 0;
        let pause = lose_leader(turn, number, is_controller, failure)?;
        all.push(pause);
        of_controllers.extend(is_controller.then_some(pause));
        if number == GROUP && began.elapsed() > SLOW * GROUP {
            break;
        }
    }
    eprintln!("bench: {} failures of {}: {all:.0?}", all.len(), turn.server.name());
    let seconds = |pauses: &mut [Duration], percent| percentile(pauses, percent) / 1e3;
    let median = seconds(&mut all, 50);
    let longest = seconds(&mut all, 100);
    Ok(vec![("s", median), ("s, controller", seconds(&mut of_controllers, 50)), ("s, longest", longest)])
}

fn lose_leader(
    turn: &mut Turn<'_>,
    number: u32,
    is_controller: bool,
    failure: Failure,
) -> io::Result<Duration> {
    let topic = format!("{}-{number}", turn.topic);
    let ports = turn.server.ports();
    // Each node leads one partition.
    let leaders = turn.create(&topic, ports.len())?;
    let controller = turn.server.port_of(failover::active_controller(&mut turn.connect()?)?);
    let partition = leaders.iter().position(|leader| (Some(*leader) == controller) == is_controller);
    let partition = partition.ok_or_else(|| io::Error::other("the leaders are not spread over the nodes"))?;
    let fail = || turn.server.fail(leaders[partition], failure);
    let pause = failover::longest_pause(&ports, &topic, partition, &filled(1024, 0), fail)?;
    turn.server.bring_back(leaders[partition])?;
    let mut connection = turn.connect()?;
    connection.wait_for_replicas(&topic, ports.len(), RETURN_MAX)?;
    connection.delete(&topic)?;
    Ok(pause)
}
