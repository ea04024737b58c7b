//! Tests of real time limits, where sockets or other processes rule out a paused clock.
//!
//! A busy machine can make any step slow, but it cannot make a step fast. These helpers therefore accept one good
//! attempt. They are for tests whose subject is a time limit, not for tests that fail for unknown reasons.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

/// Maximum time for the attempts of [`assert_can_take_less_than`].
const ATTEMPTS_TIME_MAX: Duration = Duration::from_secs(60);

/// Runs a test that sets a time limit and has steps that must be faster than it. If the test fails, it runs again with
/// 4 and then 16 times the limit. Wrong behaviour fails with every limit.
pub fn with_growing_limit(shortest: Duration, test: impl Fn(Duration)) {
    grow(shortest, &test);
}

fn grow(shortest: Duration, test: &dyn Fn(Duration)) {
    for limit in [shortest, 4 * shortest] {
        if catch_unwind(AssertUnwindSafe(|| test(limit))).is_ok() {
            return;
        }
        eprintln!("failed with a limit of {limit:?}; trying a longer one");
    }
    test(16 * shortest);
}

/// Repeats `attempt`, which returns the duration of its measured step, until that is below `limit`. This shows that the
/// step does not wait for a timer of at least `limit`. A panic of an attempt fails the test.
#[track_caller]
pub fn assert_can_take_less_than(limit: Duration, mut attempt: impl FnMut() -> Duration) {
    let start = Instant::now();
    let mut shortest = attempt();
    while shortest >= limit {
        assert!(
            start.elapsed() < ATTEMPTS_TIME_MAX,
            "the fastest attempt took {shortest:?}; limit: {limit:?}"
        );
        shortest = shortest.min(attempt());
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[test]
    fn the_limit_grows_until_the_test_passes_or_the_longest_fails() {
        for (needed, expected, passes) in
            [(1, &[1][..], true), (9, &[1, 4, 16], true), (17, &[1, 4, 16], false)]
        {
            let tried = RefCell::new(Vec::new());
            let test = |limit: Duration| {
                tried.borrow_mut().push(limit.as_secs());
                assert!(limit.as_secs() >= needed);
            };
            let result = catch_unwind(AssertUnwindSafe(|| with_growing_limit(Duration::from_secs(1), test)));
            assert_eq!((&tried.borrow()[..], result.is_ok()), (expected, passes));
        }
    }
}
