//! Compares an uninterrupted run with runs that have other commits, caches and crashes.

use std::collections::BTreeMap;

use klamm_base::rng::{Rng, SeededRng};
use klamm_streams::{CommitStep, Sessions, Store, TestDriver, Topology, Windows};

use super::{IN, LATE, SESSIONS, WINDOWS, concat, late, ms, sessions, topology, windows};

const RECORDS: u64 = 40;

#[derive(Clone, Copy, Debug)]
enum Kind {
    Tumbling,
    Hopping,
    Sessions,
}

#[derive(Clone, Copy, Debug)]
struct Scenario {
    seed: u64,
    kind: Kind,
    is_final: bool,
}

/// The records of the output and of the late records, as text. Each input has the value `<number>`.
struct Outcome {
    results: Vec<String>,
    late: Vec<String>,
}

impl Scenario {
    fn all(seed: u64) -> impl Iterator<Item = Scenario> {
        let kinds = [Kind::Tumbling, Kind::Hopping, Kind::Sessions].into_iter();
        kinds.flat_map(move |kind| [false, true].map(|is_final| Scenario { seed, kind, is_final }))
    }

    fn topology(self) -> Topology {
        let grace = ms(self.seed % 4 * 3);
        topology(|input| {
            if let Kind::Sessions = self.kind {
                let all = input.sessions(Sessions::gap(ms(4)).grace(grace)).late_records(|it| it.to(&LATE));
                // With the least retention, the updates of sessions depend on the cache.
                let store = Store::new("s").retention(grace + ms(if self.is_final { 4 } else { 5 }));
                return if self.is_final { all.final_results() } else { all }
                    .reduce(store, concat)
                    .to(&SESSIONS);
            }
            let advance = ms(if let Kind::Hopping = self.kind { 4 } else { 10 });
            let all =
                input.window(Windows::hopping(ms(10), advance).grace(grace)).late_records(|it| it.to(&LATE));
            if self.is_final { all.final_results() } else { all }.reduce("s", concat).to(&WINDOWS);
        })
    }

    fn driver(self) -> TestDriver {
        TestDriver::new(self.topology()).partitions(1 + (self.seed % 3) as u16)
    }

    fn troubled(self, rng: &mut SeededRng) -> TestDriver {
        let driver = self.driver().seed(rng.next_u64()).commit_every([1, 3, 8, 100][rng.below(4) as usize]);
        if rng.below(2) == 0 { driver } else { driver.without_cache() }
    }

    fn run(self, mut driver: TestDriver, mut crashes: Option<&mut SeededRng>) -> Outcome {
        let (mut rng, mut latest) = (SeededRng::new(self.seed), 20);
        for number in 0..RECORDS {
            latest += if rng.below(15) == 0 { rng.below(200) } else { rng.below(4) };
            let time = latest - if rng.below(3) == 0 { rng.below(16) } else { 0 };
            let key = ["a", "b", "c", "d"][rng.below(4) as usize];
            driver.send_at(&IN, key, format!("<{number}>"), time as i64).unwrap();
            match crashes.as_mut().map(|rng| rng.below(12)) {
                Some(0) => driver.crash_and_restore().unwrap(),
                Some(1) => driver.crash_in_commit(CommitStep::Sent).unwrap(),
                Some(2) => driver.crash_in_commit(CommitStep::Committed).unwrap(),
                _ => {}
            }
        }
        // A crash that is still due undoes the first advance.
        driver.advance_stream_time(ms(100)).unwrap();
        driver.advance_stream_time(ms(100)).unwrap();
        let results =
            if let Kind::Sessions = self.kind { sessions(&mut driver) } else { windows(&mut driver) };
        let words = |text: String| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let (mut results, mut late) = (words(results), words(late(&mut driver)));
        if !self.is_final {
            results = table_of(&results);
        }
        results.sort();
        late.sort();
        Outcome { results, late }
    }
}

/// The last update of each key, without deletions.
fn table_of(updates: &[String]) -> Vec<String> {
    let last: BTreeMap<&str, &str> = updates.iter().map(|update| update.split_once('=').unwrap()).collect();
    last.iter()
        .filter(|(_, value)| !value.starts_with('-'))
        .map(|(key, value)| format!("{key}={value}"))
        .collect()
}

impl Outcome {
    fn occurrences(&self, number: u64) -> usize {
        self.results.iter().chain(&self.late).map(|text| text.matches(&format!("<{number}>")).count()).sum()
    }
}

#[test]
fn commits_caches_and_crashes_change_no_result_randomized() {
    for seed in klamm_testing::random::seeds(0..12) {
        let mut rng = SeededRng::new(!seed);
        for scenario in Scenario::all(seed) {
            let expected = scenario.run(scenario.driver(), None);
            if !matches!(scenario.kind, Kind::Hopping) {
                assert!((0..RECORDS).all(|number| expected.occurrences(number) == 1), "{scenario:?}");
            }
            let found = scenario.run(scenario.troubled(&mut rng), Some(&mut rng));
            assert_eq!((found.results, found.late), (expected.results, expected.late), "{scenario:?}");
        }
    }
}

#[test]
fn at_least_once_loses_no_record_randomized() {
    for seed in klamm_testing::random::seeds(0..12) {
        let mut rng = SeededRng::new(!seed);
        for scenario in Scenario::all(seed) {
            let expected = scenario.run(scenario.driver(), None);
            let found = scenario.run(scenario.troubled(&mut rng).at_least_once(), Some(&mut rng));
            for number in 0..RECORDS {
                assert!(found.occurrences(number) >= expected.occurrences(number), "{scenario:?}: {number}");
            }
            assert!(found.late.iter().all(|record| expected.late.contains(record)), "{scenario:?}");
        }
    }
}
