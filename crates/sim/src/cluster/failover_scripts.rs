//! Scripts in which a process is killed, on three nodes that are brokers and controllers.

use klamm_base::Mono;
use klamm_base::rng::SeededRng;

use super::Cluster;
use super::network::Delays;

/// Maximum time in milliseconds from a kill until the broker is fenced, or until its next process is registered. The
/// session timeout has 3000 ms.
const FAILOVER_MS: i64 = 400;

impl Cluster {
    /// All nodes have run for a moment, and messages arrive within a millisecond.
    fn of_three(seed: u64) -> Cluster {
        let mut cluster = Cluster::with_roles(3, 0, true, SeededRng::new(seed), false);
        cluster.machines.values_mut().for_each(|machine| machine.start_at = Mono::ZERO);
        cluster.network.delays = Delays::default();
        cluster.recover();
        cluster.run_for(600);
        cluster
    }

    /// The active controller, and another node.
    fn active_and_standby(&self) -> (i32, i32) {
        let (_, leader) = self.elections.last();
        (leader, leader % 3 + 1)
    }

    fn kill_until(&mut self, id: i32, start_at: Mono) {
        self.machine(id).kill();
        self.process_ended(id);
        self.machine(id).start_at = start_at;
    }

    /// Milliseconds until the newest image has a broker as fenced.
    fn ms_until_fenced(&mut self, id: i32) -> i64 {
        let began = self.now.mono;
        self.run_until(|cluster| cluster.images.newest().is_some_and(|image| !image.cluster.is_active(id)));
        self.now.mono.ms_since(began)
    }
}

#[test]
fn a_killed_broker_is_fenced_at_once() {
    let mut cluster = Cluster::of_three(1);
    let (_, standby) = cluster.active_and_standby();
    cluster.kill_until(standby, Mono::NEVER);
    let ms = cluster.ms_until_fenced(standby);
    assert!(ms < FAILOVER_MS, "fenced after {ms} ms");
}

#[test]
fn the_next_controller_fences_the_broker_of_a_killed_active_controller() {
    let fence = |seed| {
        let mut cluster = Cluster::of_three(seed);
        let (active, _) = cluster.active_and_standby();
        cluster.kill_until(active, Mono::NEVER);
        cluster.ms_until_fenced(active)
    };
    let mut times: Vec<i64> = (0..5).map(fence).collect();
    times.sort_unstable();
    // Two controllers may stand at the same time.
    assert!(times[3] < FAILOVER_MS, "fenced after {times:?} ms");
}

#[test]
fn a_killed_broker_that_starts_at_once_does_not_wait_for_its_session() {
    let mut cluster = Cluster::of_three(1);
    let (_, standby) = cluster.active_and_standby();
    let epoch = |cluster: &Cluster| Some(cluster.images.newest()?.cluster.broker(standby)?.epoch);
    let (before, killed) = (epoch(&cluster), cluster.now.mono);
    cluster.kill_until(standby, killed);
    cluster.run_until(|cluster| epoch(cluster) != before);
    let ms = cluster.now.mono.ms_since(killed);
    assert!(ms < FAILOVER_MS, "registered after {ms} ms");
}

#[test]
fn brokers_whose_connections_are_reset_are_not_fenced() {
    let mut cluster = Cluster::of_three(1);
    let offset = cluster.images.newest_offset();
    // A firewall refuses new connections for a moment.
    for refused_ms in [0, 1, 30] {
        cluster.network.refused_until = cluster.now.mono.plus_ms(refused_ms);
        cluster.reset_all_connections();
        cluster.run_for(1_500);
    }
    let mut later = cluster.images.by_offset.range(offset..);
    assert!(later.all(|(_, image)| image.cluster.alive_brokers().count() == 3), "a broker was fenced");
}

#[test]
fn without_fast_failover_a_killed_broker_is_fenced_after_its_session_timeout() {
    let mut cluster = Cluster::of_three(1);
    for id in 1..=3 {
        cluster.machine(id).settings.lifecycle.fast_failover = false;
        cluster.kill_until(id, Mono::ZERO);
    }
    cluster.run_for(5_000);
    cluster.recover();
    let (_, standby) = cluster.active_and_standby();
    cluster.kill_until(standby, Mono::NEVER);
    let ms = cluster.ms_until_fenced(standby);
    assert!((2_300..4_000).contains(&ms), "fenced after {ms} ms");
}
