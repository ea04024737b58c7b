//! The processor time of each thread of a process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

/// A thread that ends is counted up to the last reading before its end.
const INTERVAL: Duration = Duration::from_millis(250);

/// The name of each thread, and the seconds that it uses during `duration`.
pub fn watch(pid: u32, duration: Duration) -> io::Result<Vec<(String, f64)>> {
    let began = Instant::now();
    let before = read_all(pid)?;
    let mut latest = BTreeMap::new();
    while began.elapsed() < duration {
        thread::sleep(INTERVAL);
        latest.extend(read_all(pid)?);
    }
    let earlier = |task: &Path| before.get(task).map_or(0.0, |(_, seconds)| *seconds);
    Ok(latest.into_iter().map(|(task, (name, seconds))| (name, seconds - earlier(&task))).collect())
}

fn read_all(pid: u32) -> io::Result<BTreeMap<PathBuf, (String, f64)>> {
    let tasks = fs::read_dir(format!("/proc/{pid}/task"))?.flatten();
    Ok(tasks.filter_map(|task| Some((task.path(), read(&task.path())?))).collect())
}

/// `None` if the thread has ended.
fn read(task: &Path) -> Option<(String, f64)> {
    let name = fs::read_to_string(task.join("comm")).ok()?;
    let nanos: f64 = fs::read_to_string(task.join("schedstat")).ok()?.split(' ').next()?.parse().ok()?;
    Some((name.trim_end().to_owned(), nanos / 1e9))
}
