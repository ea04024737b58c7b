//! Runs with partitions, rare commits and crashes, compared with an uninterrupted run and with the definition of a join.

use std::collections::BTreeSet;
use std::time::Duration;

use klamm_base::rng::{Rng, SeededRng};
use klamm_streams::{CommitStep, TestDriver};
use klamm_testing::random::seeds;

use super::setup::{Kind, results, send, topology, window};

struct Scenario {
    kind: Kind,
    /// Before, after and grace.
    window: [u64; 3],
    /// Key, value and time. Times increase on each side, and no two are equal, so a task has only one order.
    inputs: Vec<(u64, String, u64)>,
}

impl Scenario {
    fn new(rng: &mut SeededRng) -> Scenario {
        let mut time = 0;
        let inputs = (0..30).map(|number| {
            time += 1 + if rng.below(20) == 0 { rng.below(3000) } else { rng.below(3) };
            (rng.below(4), format!("{}{number}", ["l", "R"][rng.below(2) as usize]), time)
        });
        let inputs = inputs.collect();
        let kind = [Kind::Inner, Kind::Left, Kind::Outer][rng.below(3) as usize];
        Scenario { kind, window: [rng.below(12), rng.below(12), 1 + rng.below(4)], inputs }
    }

    fn driver(&self) -> TestDriver {
        let [before, after, grace] = self.window;
        TestDriver::new(topology(self.kind, window(before, after, grace)))
    }

    fn disturbed(&self, rng: &mut SeededRng) -> TestDriver {
        let driver = self.driver().seed(rng.next_u64()).commit_every(1 + rng.below(12) as usize);
        if rng.below(2) == 0 { driver.without_cache() } else { driver }
    }

    fn run(&self, mut driver: TestDriver, mut crashes: Option<&mut SeededRng>) -> Vec<String> {
        for (key, value, time) in &self.inputs {
            send(&mut driver, &format!("{key}:{value}@{time}"));
            match crashes.as_mut().map(|rng| rng.below(12)) {
                Some(0) => driver.crash_and_restore().unwrap(),
                Some(1) => driver.crash_in_commit(CommitStep::Sent).unwrap(),
                Some(2) => driver.crash_in_commit(CommitStep::Committed).unwrap(),
                _ => {}
            }
        }
        driver.advance_stream_time(Duration::from_secs(1)).unwrap();
        // A crash may have undone the first.
        driver.advance_stream_time(Duration::from_secs(1)).unwrap();
        results(&mut driver)
    }

    fn by_definition(&self) -> Vec<String> {
        let ([before, after, _], mut results, mut matched) = (self.window, Vec::new(), BTreeSet::new());
        let (lefts, rights): (Vec<_>, Vec<_>) = self.inputs.iter().partition(|it| it.1.starts_with('l'));
        for (key, left, time) in &lefts {
            let partners =
                rights.iter().filter(|it| it.0 == *key && *time <= it.2 + before && it.2 <= time + after);
            for (_, right, other_time) in partners {
                results.push(format!("{key}:{left}+{right}@{}", time.max(other_time)));
                matched.extend([left, right]);
            }
        }
        for (key, value, time) in self.inputs.iter().filter(|it| !matched.contains(&it.1)) {
            match (self.kind, value.starts_with('l')) {
                (Kind::Left | Kind::Outer, true) => results.push(format!("{key}:{value}+_@{time}")),
                (Kind::Outer, false) => results.push(format!("{key}:_+{value}@{time}")),
                _ => {}
            }
        }
        sorted(results)
    }
}

fn sorted(mut results: Vec<String>) -> Vec<String> {
    results.sort();
    results
}

#[test]
fn crashes_change_neither_results_nor_their_order_randomized() {
    for seed in seeds(0..100) {
        let rng = &mut SeededRng::new(seed);
        let scenario = Scenario::new(rng);
        let uninterrupted = scenario.run(scenario.driver(), None);
        assert_eq!(scenario.run(scenario.disturbed(rng), Some(rng)), uninterrupted);
        assert_eq!(sorted(uninterrupted), scenario.by_definition());
    }
}

#[test]
fn partitions_do_not_change_the_results_randomized() {
    for seed in seeds(0..100) {
        let rng = &mut SeededRng::new(seed);
        let scenario = Scenario::new(rng);
        let driver = scenario.disturbed(rng).partitions(2 + rng.below(3) as u16);
        assert_eq!(sorted(scenario.run(driver, Some(rng))), scenario.by_definition());
    }
}

#[test]
fn at_least_once_only_repeats_results_randomized() {
    for seed in seeds(0..100) {
        let rng = &mut SeededRng::new(seed);
        let scenario = Scenario::new(rng);
        let driver = scenario.disturbed(rng).partitions(1 + rng.below(3) as u16).at_least_once();
        let mut results = sorted(scenario.run(driver, Some(rng)));
        results.dedup();
        assert_eq!(results, scenario.by_definition());
    }
}
