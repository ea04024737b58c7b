//! Counts instructions, system calls and allocations for each request, with Valgrind. Unlike times, they hardly vary.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use klamm_records::CompressionType;

use crate::kind::{Kind, PROFILE, SYSTEM_CALLS};
use crate::load::batches::{Batch, compressed, filled};
use crate::load::connection::Connection;
use crate::load::requests::{fetch, ping, produce};
use crate::server::Server;

/// A case, and its limits for the three counts; `#` begins a comment.
const LIMITS: &str = include_str!("../counts.txt");
const FIGURES: [&str; 3] = ["instructions", "system calls", "allocations"];
/// Number of times that each case is counted. The least count is reported, because a node's periodic work adds to some.
const ROUNDS: usize = 3;
/// The cases that are repeated with an audit log, which costs the same for each partition of a request.
const AUDITED: [&str; 3] = ["produce-1k", "produce-and-fetch", "spread-1000"];

/// Sends the request with this number to a topic, and waits for its response.
type Request = Box<dyn Fn(&mut Connection, &str, usize) -> io::Result<()>>;

/// Name, number of partitions and number of requests of each case.
fn cases() -> Vec<(&'static str, usize, usize, Request)> {
    let producer = |batch: Batch, partitions: usize| -> Request {
        let partitions = Vec::from_iter(0..partitions);
        Box::new(move |connection, topic, _| {
            connection.send(&produce(topic, &partitions, &batch.bytes))?;
            connection.produced()
        })
    };
    let write = producer(filled(1024, 0), 1);
    let write_and_read = move |connection: &mut Connection, topic: &str, number: usize| {
        write(connection, topic, number)?;
        connection.ask(&fetch(topic, 0, number as i64, 1 << 20, Duration::ZERO)).map(drop)
    };
    vec![
        ("ping", 1, 1_000, Box::new(|connection, _, _| connection.ask(&ping()).map(drop))),
        ("produce-1k", 1, 1_000, producer(filled(1024, 0), 1)),
        ("small-records", 1, 500, producer(filled(100, 16 << 10), 1)),
        ("produce-lz4", 1, 200, producer(compressed(CompressionType::Lz4), 1)),
        ("produce-zstd", 1, 200, producer(compressed(CompressionType::Zstd), 1)),
        ("produce-and-fetch", 1, 1_000, Box::new(write_and_read)),
        ("spread-1000", 1_000, 10, producer(filled(1024, 0), 1_000)),
    ]
}

/// Prints the counts of a binary. True if none is above its limit.
pub fn run(klamm: &Path, home: &Path) -> io::Result<bool> {
    println!("{:<18} {:>13} {:>13} {:>13}", "", FIGURES[0], FIGURES[1], FIGURES[2]);
    let plain = measure(klamm, home, false)?;
    let audited = measure(klamm, &home.join("audited"), true)?;
    let mut passed = true;
    for (name, counts) in &plain {
        println!("{name:<18} {:>13.0} {:>13.1} {:>13.1}", counts[0], counts[1], counts[2]);
    }
    for (name, counts) in &audited {
        for (_, without) in plain.iter().filter(|(other, _)| other == name) {
            println!("{name:<18} {:>13.3} times the instructions with an audit log", counts[0] / without[0]);
        }
    }
    for (name, counts) in plain.into_iter().chain(audited) {
        for ((figure, count), limit) in FIGURES.into_iter().zip(counts).zip(limits(name)?) {
            if count > limit {
                eprintln!("bench: {name}: {count:.1} {figure} for each request, the limit is {limit}");
                passed = false;
            }
        }
    }
    Ok(passed)
}

/// The name of each case, and its counts for one request.
fn measure(klamm: &Path, home: &Path, is_audited: bool) -> io::Result<Vec<(&'static str, [f64; 3])>> {
    let server = Server::start(Kind::Counted { binary: klamm.to_owned(), is_audited }, home, 1, None)?;
    let mut connection = Connection::open(server.port())?;
    let cases = cases().into_iter().filter(|(name, ..)| !is_audited || AUDITED.contains(name));
    let mut measured = Vec::new();
    let mut dump = 0;
    for (name, partitions, times, request) in cases {
        connection.create(name, partitions, 1, &[])?;
        // The first request creates files and buffers.
        request(&mut connection, name, 0)?;
        let mut least = [u64::MAX; 3];
        for round in 0..ROUNDS {
            dump += 1;
            let mut numbers = round * times + 1..=(round + 1) * times;
            let counts =
                count(&server, dump, || numbers.try_for_each(|at| request(&mut connection, name, at)))?;
            least = std::array::from_fn(|figure| least[figure].min(counts[figure]));
        }
        measured.push((name, least.map(|count| count as f64 / times as f64)));
    }
    Ok(measured)
}

fn limits(case: &str) -> io::Result<[f64; 3]> {
    let line = LIMITS.lines().find_map(|line| line.strip_prefix(case)?.strip_prefix(' ')).unwrap_or_default();
    let limits: Vec<f64> = line.split_whitespace().flat_map(str::parse).collect();
    limits.try_into().map_err(|_| io::Error::other(format!("counts.txt lacks the limits of {case}")))
}

/// What all threads of the server do during `work`. `dump` is the number of this call, from 1 on.
fn count(server: &Server, dump: usize, work: impl FnOnce() -> io::Result<()>) -> io::Result<[u64; 3]> {
    let (pid, dir) = server.first_process();
    let tell = |order: &str| match Command::new("vgdb").args([&format!("--pid={pid}"), order]).output()? {
        output if output.status.success() => Ok(()),
        output => Err(io::Error::other(format!("vgdb: {}", String::from_utf8_lossy(&output.stderr)))),
    };
    tell("zero")?;
    let before = system_calls(dir.join(SYSTEM_CALLS))?;
    work()?;
    let calls = system_calls(dir.join(SYSTEM_CALLS))? - before;
    tell("dump")?;
    let profile = fs::read_to_string(dir.join(format!("{PROFILE}.{dump}")))?;
    let instructions = profile.lines().find_map(|line| line.strip_prefix("totals: ")?.trim().parse().ok());
    let instructions = instructions.ok_or_else(|| io::Error::other("Valgrind's profile has no totals"))?;
    Ok([instructions, calls, allocations(&profile)])
}

/// Without Valgrind, reading a clock is no system call.
fn system_calls(log: PathBuf) -> io::Result<u64> {
    let log = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    // A call that may block has a second line for its end.
    let is_call = |line: &&str| line.starts_with("SYSCALL") && !line.contains(") ... [async]");
    Ok(log.lines().filter(is_call).filter(|line| !line.contains("clock_gettime")).count() as u64)
}

/// In a profile, the line after the name of a called function has the number of calls.
fn allocations(profile: &str) -> u64 {
    let is_allocation =
        |line: &str| ["cfn=malloc", "cfn=calloc", "cfn=realloc", "cfn=posix_memalign"].contains(&line);
    let pairs = profile.lines().zip(profile.lines().skip(1)).filter(|(called, _)| is_allocation(called));
    pairs.filter_map(|(_, calls)| calls.strip_prefix("calls=")?.split(' ').next()?.parse::<u64>().ok()).sum()
}
