//! Seeds and numbers of cases of randomized tests. Without environment variables, every run has the same cases.
//!
//! ```text
//! KLAMM_PROPERTY_SEED=7 KLAMM_PROPERTY_FACTOR=100 cargo test --workspace _randomized
//! ```
//!
//! The seed selects other cases; its default is 0. The factor multiplies their number. The name of every test that calls
//! [`seeds`] or [`proptest_config`](crate::proptest_config) must end with `_randomized`, so that the filter selects it.

use std::ops::Range;
use std::str::FromStr;

const SEED: &str = "KLAMM_PROPERTY_SEED";
const FACTOR: &str = "KLAMM_PROPERTY_FACTOR";
const SUFFIX: &str = "_randomized";

/// The configuration of a `proptest!` block that has this number of cases by default. It writes no regression files.
#[macro_export]
macro_rules! proptest_config {
    ($cases:expr) => {{
        let (seed, cases) = $crate::random::seed_and_cases($cases);
        ::proptest::test_runner::Config {
            cases,
            rng_seed: ::proptest::test_runner::RngSeed::Fixed(seed),
            failure_persistence: None,
            ..Default::default()
        }
    }};
}

/// Used by [`proptest_config`](crate::proptest_config).
pub fn seed_and_cases(default_cases: u32) -> (u64, u32) {
    check_test_name();
    let sample = Sample::from_environment();
    // The test harness shows this only if the test fails.
    eprintln!("repeat with {}", command(&sample.variables()));
    (sample.seed, default_cases.checked_mul(sample.factor).expect("the factor is too large"))
}

/// One seed for each case of a test: `default`, unless the environment asks for other or more cases.
pub fn seeds(default: Range<u64>) -> Seeds {
    check_test_name();
    Sample::from_environment().seeds(default)
}

/// Like [`seeds`], for a long simulation whose seeds `variable` can also give directly, as `first-last`.
pub fn seeds_from(variable: &str, default: Range<u64>) -> Seeds {
    match read::<Inclusive>(variable, "two numbers as first-last") {
        Some(Inclusive(left)) => {
            let variables = format!("{variable}={}-{}", left.start, left.end - 1);
            Seeds { left, current: None, variables }
        }
        None => Sample::from_environment().seeds(default),
    }
}

/// The value of an environment variable that gives a number of cases. Panics if it is not a number.
pub fn count_from(variable: &str) -> Option<u64> {
    read(variable, "a number")
}

/// An iterator of seeds. If the test panics during a case, it prints the seed and how to repeat the run.
pub struct Seeds {
    left: Range<u64>,
    current: Option<u64>,
    variables: String,
}

impl Seeds {
    /// The same seeds and all that follow, for a test that decides itself when it has enough cases.
    pub fn endless(mut self) -> Seeds {
        self.left.end = u64::MAX;
        self
    }
}

impl Iterator for Seeds {
    type Item = u64;

    fn next(&mut self) -> Option<u64> {
        self.current = self.left.next();
        self.current
    }
}

impl Drop for Seeds {
    fn drop(&mut self) {
        if let Some(seed) = self.current.filter(|_| std::thread::panicking()) {
            eprintln!("the case with seed {seed} failed; repeat with {}", command(&self.variables));
        }
    }
}

struct Sample {
    seed: u64,
    factor: u32,
}

impl Sample {
    fn from_environment() -> Sample {
        let factor = read(FACTOR, "a number above 0").map_or(1, std::num::NonZeroU32::get);
        Sample { seed: read(SEED, "an unsigned 64-bit number").unwrap_or(0), factor }
    }

    fn variables(&self) -> String {
        format!("{SEED}={} {FACTOR}={}", self.seed, self.factor)
    }

    fn seeds(&self, default: Range<u64>) -> Seeds {
        // Consecutive values give distant ranges, 0 gives the default range, and tests can add to a seed.
        let first = default.start + (self.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 16);
        let count = (default.end - default.start) * u64::from(self.factor);
        Seeds { left: first..first + count, current: None, variables: self.variables() }
    }
}

/// A range that is written as `first-last`.
struct Inclusive(Range<u64>);

impl FromStr for Inclusive {
    type Err = ();

    fn from_str(text: &str) -> Result<Inclusive, ()> {
        let (first, last) = text.split_once('-').ok_or(())?;
        match (first.parse::<u64>(), last.parse::<u64>()) {
            (Ok(first), Ok(last)) if first <= last && last < u64::MAX => Ok(Inclusive(first..last + 1)),
            _ => Err(()),
        }
    }
}

fn read<T: FromStr>(variable: &str, expected: &str) -> Option<T> {
    let value = std::env::var_os(variable)?;
    let parsed = value.to_str().and_then(|text| text.parse().ok());
    Some(parsed.unwrap_or_else(|| panic!("{variable} must be {expected}, not {value:?}")))
}

fn check_test_name() {
    let name = crate::test_name();
    assert!(
        name.ends_with(SUFFIX),
        "rename {name} to end with {SUFFIX}, so that it also runs with new seeds"
    );
}

fn command(variables: &str) -> String {
    format!("{variables} cargo test --workspace {}", crate::test_name())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_seed_moves_the_range_and_the_factor_extends_it() {
        let range = |seed, factor| Sample { seed, factor }.seeds(1..4).left.clone();
        assert_eq!((range(0, 1), range(0, 10)), (1..4, 1..31));
        for seed in [1, 2, u64::MAX] {
            let (this, previous) = (range(seed, 10), range(seed - 1, 10));
            assert!(this.end - this.start == 30 && this.start.abs_diff(previous.start) > 1 << 32, "{this:?}");
        }
    }

    #[test]
    fn a_range_includes_its_last_seed_and_is_not_empty() {
        assert_eq!("3-5".parse::<Inclusive>().map(|range| range.0), Ok(3..6));
        for text in ["", "3", "5-3", "3-x", "-3"] {
            assert!(text.parse::<Inclusive>().is_err(), "{text}");
        }
    }

    #[test]
    #[should_panic(expected = "to end with _randomized")]
    fn a_test_that_the_filter_would_miss_fails() {
        seeds(0..1);
    }
}
