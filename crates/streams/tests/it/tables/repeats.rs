//! With exactly once, a foreign-key join has no more results than its input explains, and the right final rows.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::rng::{Rng, SeededRng};
use klamm_streams::serialization::Serializer;
use klamm_streams::{BoxError, Builder, Standard, TestDriver, Topic};
use klamm_testing::random::seeds;

use super::{A, B, OUT, driver, pair, reference, results, send};

/// Hashes each value in one of several forms, as the orders of a `HashMap` are. `forms` is their number, which
/// the test can change.
struct Varying {
    forms: &'static AtomicU64,
    rng: Mutex<SeededRng>,
}

impl Serializer<String> for Varying {
    fn serialize<'a>(&self, topic: &str, text: &'a String) -> Result<Cow<'a, [u8]>, BoxError> {
        let forms = self.forms.load(Ordering::Relaxed);
        if !topic.ends_with("-vh") || forms == 0 {
            return Ok(text.as_bytes().into());
        }
        let form = self.rng.lock().unwrap().below(forms);
        Ok(format!("{}/{form}", text.split('/').next().unwrap()).into_bytes().into())
    }
}

struct Run {
    driver: TestDriver,
    rng: SeededRng,
    is_left_join: bool,
    forms: &'static AtomicU64,
    /// Number of results until the application fails, with subscriptions and responses on their way.
    fuse: &'static AtomicU64,
    time: u64,
    left: BTreeMap<String, String>,
    right: BTreeMap<String, String>,
    /// How often each row was set to each value.
    sets: BTreeMap<(String, String), usize>,
    /// How often each right row was deleted.
    deletions: BTreeMap<String, usize>,
    results: BTreeMap<(String, String), usize>,
    rows: BTreeMap<String, String>,
}

impl Run {
    fn new(seed: u64, partitions: u16, commit_every: usize) -> Run {
        let mut rng = SeededRng::new(seed);
        let forms = &*Box::leak(Box::new(AtomicU64::new([0, 2, 1 << 40][seed as usize % 3])));
        let fuse = &*Box::leak(Box::new(AtomicU64::new(0)));
        let app =
            Builder::new().format::<String>(Varying { forms, rng: SeededRng::new(seed).into() }, Standard);
        let (a, b) = (app.table("a", &A), app.table("b", &B));
        let is_left_join = seed.is_multiple_of(2);
        let joined = match is_left_join {
            true => a.left_join_foreign("f", b, |_, value| reference(value)),
            false => a.join_foreign("f", b, |_, value| reference(value)).map(|(a, b)| (a, Some(b))),
        };
        let fail =
            |result| if fuse.fetch_sub(1, Ordering::Relaxed) == 1 { Err("the fuse") } else { Ok(result) };
        joined
            .map(|(a, b)| format!("{a}+{}", b.unwrap_or_default()))
            .changes()
            .try_map(fail)
            .to(&Topic::new("out"));
        let driver = TestDriver::new(app.build().unwrap()).partitions(partitions).partitions_of("b", 3);
        let driver = driver.seed(seed).commit_every(commit_every);
        let driver = if rng.below(2) == 0 { driver.without_cache() } else { driver };
        let (left, right, sets, deletions, results, rows) = Default::default();
        Run { driver, rng, is_left_join, forms, fuse, time: 0, left, right, sets, deletions, results, rows }
    }

    /// Most values are new, and some return to an earlier one.
    fn change_left(&mut self, row: u64) {
        self.time += 1;
        let (key, time) = (row.to_string(), self.time);
        if self.rng.below(8) == 0 {
            self.left.remove(&key);
            return send(&mut self.driver, &format!("a:{key}@{time}"));
        }
        let version = if self.rng.below(3) == 0 { 0 } else { time };
        let value = format!("{}{version}", ["x", "x", "x", "y", "w", "-"][self.rng.below(6) as usize]);
        send(&mut self.driver, &format!("a:{key}={value}@{time}"));
        *self.sets.entry((key.clone(), value.clone())).or_default() += 1;
        self.left.insert(key, value);
    }

    /// All values are new. A late time lets the responses wait behind all changes of the left table.
    fn change_right(&mut self, key: &str, is_deleted: bool) {
        self.time += 1;
        let time = self.time + self.rng.below(3) * 1_000_000;
        if is_deleted {
            self.right.remove(key);
            *self.deletions.entry(key.to_owned()).or_default() += 1;
            return send(&mut self.driver, &format!("b:{key}@{time}"));
        }
        send(&mut self.driver, &format!("b:{key}={}@{time}", self.time));
        self.right.insert(key.to_owned(), self.time.to_string());
    }

    /// Processes the backlog with some crashes, each within `spacing` results, and judges the results.
    fn finish(&mut self, crashes: u64, spacing: u64) {
        for _ in 0..crashes {
            self.fuse.store(1 + self.rng.below(spacing), Ordering::Relaxed);
            if let Err(error) = self.driver.commit() {
                assert!(error.to_string().contains("the fuse"), "{error}");
            }
            self.driver.hold();
            self.driver.crash_and_restore().unwrap();
        }
        self.fuse.store(0, Ordering::Relaxed);
        self.driver.commit().unwrap();
        for record in self.driver.take_records(&OUT).unwrap() {
            assert!(record.headers.as_slice().is_empty());
            match record.value {
                Some(value) => self.judge(record.key, value),
                None => drop(self.rows.remove(&record.key)),
            }
        }
        let expected = self.left.iter().filter_map(|(key, left)| {
            let right = self.right.get(&left[..1]).map(String::as_str);
            Some((key.clone(), format!("{left}+{}", right.or(self.is_left_join.then_some(""))?)))
        });
        assert_eq!(self.rows, expected.collect());
    }

    fn judge(&mut self, key: String, value: String) {
        let (left, right) = value.split_once('+').unwrap();
        let deletions = self.deletions.get(&left[..1]).filter(|_| right.is_empty());
        let allowed = self.sets[&(key.clone(), left.to_owned())] + deletions.unwrap_or(&0);
        let count = self.results.entry((key.clone(), value.clone())).or_default();
        *count += 1;
        assert!(*count <= allowed, "{key}={value} appears {count} times");
        self.rows.insert(key, value);
    }
}

#[test]
fn backlogs_crashes_and_new_formats_repeat_nothing_randomized() {
    // With the last two seeds, the hash of a check is by chance that of its row, or of another check.
    for seed in seeds(0..300).chain([91_827_811_285_849, 91_827_811_288_891]) {
        let mut run = Run::new(seed, 1 + (seed / 6 % 2) as u16, [1, 1, 2, 3, 7][seed as usize % 5]);
        for round in 0..4 {
            if round == 2 && run.forms.load(Ordering::Relaxed) == 0 {
                // Another version of the application takes over, whose bytes are stable but different.
                run.forms.store(1, Ordering::Relaxed);
                run.driver.crash_and_restore().unwrap();
            }
            run.driver.hold();
            for _ in 0..14 {
                let is_deleted = run.rng.below(5) == 0;
                match run.rng.below(9) {
                    row @ 0..6 => run.change_left(row),
                    6 => run.change_right("y", is_deleted),
                    _ => run.change_right("x", is_deleted),
                }
            }
            let crashes = run.rng.below(4);
            run.finish(crashes, 5);
        }
    }
}

/// The subscriptions of `x` also fill more than one page.
#[test]
fn more_rows_than_a_task_remembers_repeat_nothing_randomized() {
    for seed in seeds(0..6) {
        let crashes = seed / 3 % 2;
        let mut run = Run::new(seed, 1, 200);
        run.driver.hold();
        run.change_right("x", false);
        (0..4500).for_each(|change| run.change_left(change % 1500));
        run.finish(crashes, 500);
        run.driver.hold();
        (0..3).for_each(|_| run.change_right("x", false));
        run.finish(crashes, 500);
    }
}

#[test]
fn a_row_that_returns_to_its_value_has_one_result() {
    for between in ["a:k=x2", "a:k=y2", "a:k"] {
        let driver = driver(|a, b| a.join_foreign("f", b, |_, value| reference(value)).map(pair).to(&OUT));
        let mut driver = driver.without_cache().commit_every(100);
        // The later time lets the responses wait behind the changes.
        assert_eq!(results(&mut driver, "b:x=X@9 b:y=Y@9"), "");
        driver.hold();
        assert_eq!(results(&mut driver, &format!("a:k=x1 {between} a:k=x1")), "k=x1X@9", "{between}");
        assert_eq!(results(&mut driver, "b:x=X@10"), "k=x1X@10");
    }
}
