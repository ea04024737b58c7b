//! The day of a commit, which selects the random seeds.
//!
//! Each day tries other cases. A repetition tries the same ones, and so does a correction on the same day.

use std::path::Path;
use std::time::SystemTime;

use super::git;

const SECONDS_PER_DAY: u64 = 24 * 60 * 60;
/// Distance between the seeds of consecutive days. A step takes fewer seeds than this.
const SEEDS_PER_DAY: u64 = 1_000_003;

/// The number of days from 1970 to the last commit, or to now in a folder without `git`.
fn of_commit(root: &Path) -> u64 {
    let committed =
        git::output(root, &["log", "-1", "--format=%ct"]).and_then(|seconds| seconds.parse().ok());
    let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    committed.unwrap_or_else(now) / SECONDS_PER_DAY
}

/// The first seed of the commit's day.
pub fn seed(root: &Path) -> u64 {
    of_commit(root) * SEEDS_PER_DAY
}
