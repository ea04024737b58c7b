//! Runs in which the source's responses are damaged.
//!
//! Only records have a checksum, so the copies may stop or be wrong. But no broker may panic or run in circles, and a
//! failover must still work.

use klamm_base::rng::{Rng, SeededRng};
use klamm_testing::random::seeds_from;

use super::clients::transactions::Protocol;
use super::clients::{pipelines, writers};
use super::clusters::{Clusters, Shape, Side};
use super::journal::Pipeline;
use super::quirks::Quirk;
use super::versions::Release;
use super::world::World;

const TABLE: &str = "table";

fn run(seed: u64) {
    let mut rng = SeededRng::new(seed);
    let mut clusters = Clusters::default();
    clusters.add(Side::Source, Shape::OneNode, rng.next_u64(), &[]);
    clusters.add(Side::Target, Shape::OneNode, rng.next_u64(), &[]);
    let release = Release::ALL[seed as usize % Release::ALL.len()];
    let world = &mut World::new(clusters, release, rng);
    world.checker.is_off = true;
    world.run(Side::Source, async |client| {
        client.create_topic(Pipeline::INPUT, Pipeline::PARTITIONS, &[]).await;
        client.create_topic(Pipeline::RESULTS, Pipeline::PARTITIONS, &[]).await;
        client.create_topic(TABLE, 1, &[("cleanup.policy", "compact")]).await;
    });
    world.start(Side::Source, async |it| writers::idempotent(it, &[Pipeline::INPUT, TABLE]).await);
    world.start(Side::Source, async |it| pipelines::transactional(it, Protocol::Classic).await);
    let definition = world.definition();
    world.run(Side::Target, async |client| client.create_link(definition).await);
    world.bridge.quirk = Some(Quirk::Garbled(2 + world.rng.below(10)));
    for _ in 0..5 {
        world.run_for(2_000);
        world.run(Side::Target, async |client| client.resync_stopped().await);
    }
    world.begin_failover();
    world.await_writable();
}

#[test]
fn damaged_responses_do_not_harm_the_target() {
    seeds_from("KLAMM_LINK_SEEDS", 0..3).for_each(run);
}
