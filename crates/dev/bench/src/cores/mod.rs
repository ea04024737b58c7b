//! Projects how many cores a node can use, from the parts of its work that only one core can do at a time.
//!
//! * [`loads`] – the clients of each case
//! * [`threads`] – the processor time of each thread
//! * [`locks`] – the time under each lock that threads share
//! * [`cache_lines`] – the time of atomic instructions on each cache line that threads share
//! * [`shared`] – the sums of these two kinds of samples

mod cache_lines;
pub mod loads;
mod locks;
mod shared;
mod threads;

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use std::{fs, io, thread};

use crate::certificate::Certificate;
use crate::kind::{Kind, LOCK_PROFILE};
use crate::server::Server;
use loads::{Client, Load};

/// Time in which threads start and busy connections move apart.
const WARM_UP: Duration = Duration::from_secs(3);
/// Time for which a node is measured while it catches up. The records last for two such periods on two cores.
const CATCHING_UP: Duration = Duration::from_secs(2);
/// Maximum time until every client has done its first step.
const BEGIN_MAX: Duration = Duration::from_secs(60);
/// The number of threads, locks and cache lines that the details list.
const LISTED: usize = 6;

/// How much longer an atomic instruction takes when its cache line comes from another core: about 70 ns instead of 7.
const TRANSFER_FACTOR: f64 = 10.0;
/// With up to this number of cores, most cache lines are still where they were used last.
const FEW_CORES: usize = 4;

/// A thread, a lock or a cache line, with its share of the node's processor time.
#[derive(Debug, PartialEq)]
struct Part {
    name: String,
    share: f64,
}

/// What was measured for one load. The parts are in descending order.
struct Profile {
    steps_per_second: f64,
    busy_cores: f64,
    threads: Vec<Part>,
    locks: Vec<Part>,
    cache_lines: Vec<Part>,
}

/// Measures the first node under each load for `duration`. Prints the details, and returns a table in Markdown.
pub fn run(
    klamm: &Path,
    home: &Path,
    cores: usize,
    loads: &[&Load],
    duration: Duration,
    certificate: Option<&Certificate>,
) -> io::Result<String> {
    let mut table =
        "| Case | Nodes | Busy cores | Busiest thread | Busiest lock | Busiest cache line | Ceiling, cores |\n\
                     |---|--:|--:|--:|--:|--:|--:|\n"
            .to_owned();
    // With more cores, the samples include the transfers.
    let is_projected = thread::available_parallelism()?.get() <= FEW_CORES;
    let factor = if is_projected { TRANSFER_FACTOR } else { 1.0 };
    for load in loads {
        let home = home.join(load.name);
        let kind = Kind::Profiled { binary: klamm.to_owned(), cores, settings: load.node_settings };
        let mut server = Server::start(kind, &home, load.nodes, certificate.cloned())?;
        let measured = load.clients(&mut server).and_then(|clients| match clients.is_empty() {
            true => measure(&server, &AtomicU64::new(0), CATCHING_UP),
            false => under_load(clients, |steps| measure(&server, steps, duration)),
        });
        let mut profile = measured.map_err(|error| io::Error::other(format!("{}: {error}", load.name)))?;
        match cache_lines::shares(&server) {
            Ok(shares) => profile.cache_lines = ranked(shares, factor),
            Err(error) => eprintln!("bench: cache lines are not measured: {error}"),
        }
        drop(server);
        fs::remove_dir_all(&home)?;
        profile.print(load.name);
        table += &format!("| `{}` | {} | {} |\n", load.name, load.nodes, profile.cells().join(" | "));
    }
    Ok(table)
}

/// Calls `measure` with the counter of all steps, while each client has a thread.
fn under_load(
    clients: Vec<Client>,
    measure: impl FnOnce(&AtomicU64) -> io::Result<Profile>,
) -> io::Result<Profile> {
    let steps = &AtomicU64::new(0);
    let beginning = &AtomicUsize::new(clients.len());
    let is_over = &AtomicBool::new(false);
    let run = move |mut step: Client| -> io::Result<()> {
        let first = step();
        beginning.fetch_sub(1, Ordering::Relaxed);
        first?;
        while !is_over.load(Ordering::Relaxed) {
            step()?;
            steps.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    };
    thread::scope(|scope| {
        let running: Vec<_> = clients.into_iter().map(|client| scope.spawn(move || run(client))).collect();
        let began = Instant::now();
        while beginning.load(Ordering::Relaxed) > 0 && began.elapsed() < BEGIN_MAX {
            thread::sleep(Duration::from_millis(50));
        }
        thread::sleep(WARM_UP);
        let profile = match beginning.load(Ordering::Relaxed) {
            0 => measure(steps),
            late => Err(io::Error::other(format!("{late} clients have not begun after {BEGIN_MAX:?}"))),
        };
        is_over.store(true, Ordering::Relaxed);
        running.into_iter().try_for_each(|client| client.join().expect("no load panics"))?;
        profile
    })
}

fn measure(server: &Server, steps: &AtomicU64, duration: Duration) -> io::Result<Profile> {
    let (pid, dir) = server.first_process();
    let lock_profile = dir.join(LOCK_PROFILE);
    let no_profile = |error| io::Error::other(format!("this binary writes no profile of its locks: {error}"));
    let earlier_samples = fs::metadata(&lock_profile).map_err(no_profile)?.len() as usize;
    let began = Instant::now();
    let cpu_before = server.cpu_seconds_of_first()?;
    steps.store(0, Ordering::Relaxed);
    let threads = threads::watch(pid, duration)?;
    let cpu = server.cpu_seconds_of_first()? - cpu_before;
    let seconds = began.elapsed().as_secs_f64();
    let steps_per_second = steps.load(Ordering::Relaxed) as f64 / seconds;
    let locks = locks::shared(&String::from_utf8_lossy(&fs::read(&lock_profile)?[earlier_samples..]));
    // Its interrupts would count as time of the threads, so it has a period of its own.
    if let Err(error) = cache_lines::record(server, duration, cpu / seconds) {
        eprintln!("bench: {error}");
    }
    Ok(Profile {
        steps_per_second,
        busy_cores: cpu / seconds,
        threads: ranked(threads, 1.0 / cpu),
        locks: ranked(locks, 1.0 / cpu),
        cache_lines: Vec::new(),
    })
}

/// Turns amounts into shares by multiplying them with `factor`, and sorts them.
fn ranked(amounts: Vec<(String, f64)>, factor: f64) -> Vec<Part> {
    let mut parts: Vec<Part> =
        amounts.into_iter().map(|(name, amount)| Part { name, share: amount * factor }).collect();
    parts.sort_by(|one, other| other.share.total_cmp(&one.share));
    parts
}

impl Profile {
    fn kinds(&self) -> [(&'static str, &[Part]); 3] {
        [("thread", &self.threads), ("lock", &self.locks), ("cache line", &self.cache_lines)]
    }

    fn print(&self, case: &str) {
        println!("{case}: {:.0} steps/s, {:.1} cores busy", self.steps_per_second, self.busy_cores);
        for (kind, parts) in self.kinds() {
            for Part { name, share } in parts.iter().take(LISTED) {
                println!("  {kind:<10} {:5.1} %  {name}", share * 100.0);
            }
        }
    }

    /// The busy cores, the largest share of each kind, and the ceiling: a part with 1/n of the time is always busy when n cores are.
    fn cells(&self) -> Vec<String> {
        let largest = self.kinds().map(|(_, parts)| parts.first().map(|part| part.share));
        let ceiling = 1.0 / largest.into_iter().flatten().fold(0.0, f64::max);
        let percent = |share: Option<f64>| {
            share.map_or("not measured".to_owned(), |share| format!("{:.1} %", share * 100.0))
        };
        [format!("{:.1}", self.busy_cores)]
            .into_iter()
            .chain(largest.map(percent))
            .chain([ceiling.floor().to_string()])
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_part_of_any_kind_sets_the_ceiling() {
        let parts = |seconds: &[f64]| ranked(seconds.iter().map(|it| (String::new(), *it)).collect(), 0.25);
        let profile = Profile {
            steps_per_second: 0.0,
            busy_cores: 0.0,
            threads: parts(&[0.1, 0.2]),
            locks: parts(&[0.3, 0.1]),
            cache_lines: Vec::new(),
        };
        assert_eq!(profile.cells(), ["0.0", "5.0 %", "7.5 %", "not measured", "13"]);
    }
}
