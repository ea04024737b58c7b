//! Time to plan for 100 brokers and 100,000 partitions with three replicas: `cargo bench -p klamm-balance`.

use std::time::Instant;

use klamm_balance::{Broker, Cluster, Disk, Goal, Leaving, Partition, Topic, plan};
use klamm_base::rng::{Rng, SeededRng};
use klamm_settings::BalanceSettings;

const PARTITIONS: u64 = 100_000;

/// The replicas are on the first 90 brokers, in three racks. Their sizes differ a thousandfold.
fn cluster(topics: u64) -> Cluster {
    let mut rng = SeededRng::new(1);
    let disks = Vec::from_iter(Disk::new(1 << 44, 1 << 43));
    let broker =
        |id: i32| Broker { id, rack: Some((id % 3).to_string()), disks: disks.clone(), ..Broker::default() };
    let mut partition = |_| {
        let first = rng.below(90) as i32;
        let replicas = vec![
            first,
            (first + 1 + 3 * rng.below(9) as i32) % 90,
            (first + 2 + 3 * rng.below(9) as i32) % 90,
        ];
        let bytes = Some((1 << 20) * 10_i64.pow(rng.below(4) as u32));
        Partition { isr: replicas.clone(), replicas, leader: Some(first), bytes, ..Partition::default() }
    };
    let topic = |name: u64| {
        let partitions = (0..PARTITIONS / topics).map(&mut partition).collect();
        Topic { name: name.to_string().into(), partitions, ..Topic::default() }
    };
    Cluster::new((0..100).map(broker).collect(), (0..topics).map(topic).collect())
}

fn main() {
    let settings = BalanceSettings::of(&Default::default()).expect("the defaults are valid");
    let leaving = Goal { leaving: (0..9).map(|id| (id, Leaving::KeepingRacks)).collect(), ..Goal::default() };
    println!("| Topics | Goal | Moves | ms |\n|--:|---|--:|--:|");
    for topics in [1, 100, 10_000, PARTITIONS] {
        let cluster = cluster(topics);
        for (name, goal) in
            [("fill 10 brokers", &Goal { balances: true, ..Goal::default() }), ("empty 9", &leaving)]
        {
            let began = Instant::now();
            let moves = plan(&cluster, &settings, goal).moves.len();
            println!("| {topics} | {name} | {moves} | {} |", began.elapsed().as_millis());
        }
    }
}
