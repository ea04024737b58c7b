//! `cargo xtask fuzz`: builds the programs of `fuzz/` with the stable compiler and the counters that libFuzzer needs,
//! and runs them on their seeds and the inputs that libFuzzer makes from these.
//!
//! The directory `fuzz` in the build directory keeps the results: `corpus` grows from run to run, `findings` has the
//! inputs that made a target fail. With a seed, the corpus starts empty, so that the same program makes the same
//! inputs in the same order; the time only limits their number.

use crate::Findings;
use crate::repo::Repo;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

/// Number of targets that run at the same time.
const LANES: usize = 2;
/// Default time for all targets together, in seconds.
const SECONDS: u64 = 60;
/// Maximum memory of the process; each target also has its own, much smaller limit.
const MEMORY_MIB: u32 = 1024;
/// Maximum time for one input, on a busy machine.
const SECONDS_OF_INPUT: u32 = 20;
/// Branches counted in place, with their addresses, and what is compared.
const COVERAGE: &str = "--cfg klamm_fuzz -Cpasses=sancov-module \
    -Cllvm-args=-sanitizer-coverage-level=4 -Cllvm-args=-sanitizer-coverage-inline-8bit-counters \
    -Cllvm-args=-sanitizer-coverage-pc-table -Cllvm-args=-sanitizer-coverage-trace-compares";

/// What is asked for.
#[derive(Debug, PartialEq, Eq)]
struct Asked {
    names: Vec<String>,
    until: Until,
    seed: Option<u32>,
    is_optimised: bool,
}

/// How long each target runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Until {
    /// Over all targets together.
    Seconds(u64),
    /// Each.
    Runs(u64),
}

/// Runs the targets named, or all of them.
pub fn run(repo: &Repo, arguments: &[&str]) -> Findings {
    let all = targets(repo);
    let Asked { names, until, seed, is_optimised } = match parse(arguments, &all) {
        Ok(asked) => asked,
        Err(wrong) => return vec![wrong],
    };
    let home = home(repo);
    let programs = match build(repo, &home, is_optimised) {
        Ok(programs) => programs,
        Err(wrong) => return vec![wrong],
    };
    let share = match until {
        Until::Seconds(all) => Until::Seconds((all * LANES as u64 / names.len() as u64).max(1)),
        runs => runs,
    };
    let place = Place { repo, home: &home, programs: &programs };
    let queue = Mutex::new(names.iter());
    let findings = Mutex::new(Findings::new());
    std::thread::scope(|scope| {
        for _ in 0..LANES.min(names.len()) {
            scope.spawn(|| {
                loop {
                    let Some(name) = queue.lock().expect("no thread panics while it holds the lock").next()
                    else {
                        return;
                    };
                    let found = run_target(&place, name, share, seed);
                    findings.lock().expect("no thread panics while it holds the lock").extend(found.err());
                }
            });
        }
    });
    findings.into_inner().expect("no thread panics while it holds the lock")
}

/// Every target is a program.
fn targets(repo: &Repo) -> Vec<String> {
    let programs = repo.files.iter().filter(|file| file.starts_with("fuzz/src/bin"));
    programs.filter_map(|file| Some(file.file_stem()?.to_str()?.to_owned())).collect()
}

fn parse(arguments: &[&str], all: &[String]) -> Result<Asked, String> {
    let mut names = Vec::new();
    let mut until = Until::Seconds(SECONDS);
    let mut seed = None;
    let mut is_optimised = true;
    let mut rest = arguments.iter();
    while let Some(argument) = rest.next() {
        let mut number = || {
            let number =
                rest.next().and_then(|number| number.parse::<u32>().ok()).filter(|number| *number > 0);
            number.ok_or_else(|| format!("fuzz: {argument} needs a number"))
        };
        match *argument {
            "--seconds" => until = Until::Seconds(number()?.into()),
            "--runs" => until = Until::Runs(number()?.into()),
            "--debug" => is_optimised = false,
            "--seed" => seed = Some(number()?),
            name if all.iter().any(|target| target == name) => names.push(name.to_owned()),
            name => return Err(format!("fuzz: unknown target {name}; the targets are {}", all.join(", "))),
        }
    }
    let names = if names.is_empty() { all.to_vec() } else { names };
    Ok(Asked { names, until, seed, is_optimised })
}

/// Where programs, corpora and findings lie.
fn home(repo: &Repo) -> PathBuf {
    let target =
        std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| Path::new("target").into(), PathBuf::from);
    repo.root.join(target).join("fuzz")
}

/// The folder with the programs.
fn build(repo: &Repo, home: &Path, is_optimised: bool) -> Result<PathBuf, String> {
    let (profile, folder) = if is_optimised { ("release", "release") } else { ("dev", "debug") };
    let host = host()?;
    let mut cargo = crate::child::cargo();
    cargo.args(["build", "--profile", profile, "--quiet", "--manifest-path", "fuzz/Cargo.toml"]);
    // With a target named, what only helps to build is not counted.
    cargo.args(["--target", &host, "--target-dir"]).arg(home).env("RUSTFLAGS", COVERAGE);
    let status = cargo.current_dir(&repo.root).status();
    match status {
        Ok(status) if status.success() => Ok(home.join(host).join(folder)),
        Ok(status) => Err(format!("fuzz: the build ended with {status}")),
        Err(error) => Err(format!("fuzz: cargo: {error}")),
    }
}

/// The machine's own triple.
fn host() -> Result<String, String> {
    let rustc = std::env::var_os("RUSTC").unwrap_or("rustc".into());
    let output = Command::new(rustc).arg("-vV").output().map_err(|error| format!("fuzz: rustc: {error}"))?;
    let text = String::from_utf8_lossy(&output.stdout);
    let host = text.lines().find_map(|line| line.strip_prefix("host: "));
    host.map(str::to_owned).ok_or_else(|| "fuzz: rustc does not print its target".to_owned())
}

/// Where things lie.
struct Place<'a> {
    repo: &'a Repo,
    home: &'a Path,
    programs: &'a Path,
}

impl Place<'_> {
    /// A folder of a target, which is there now.
    fn folder(&self, kind: &str, name: &str) -> Result<PathBuf, String> {
        let folder = self.home.join(kind).join(name);
        let made = std::fs::create_dir_all(&folder);
        made.map_err(|error| format!("fuzz: {}: {error}", folder.display())).map(|()| folder)
    }

    /// Where the engine keeps what it finds of use: with a seed nothing is there.
    fn corpus(&self, name: &str, seed: Option<u32>) -> Result<PathBuf, String> {
        if seed.is_none() {
            return self.folder("corpus", name);
        }
        let folder = self.folder("corpus-of-seed", name)?;
        let removed = std::fs::remove_dir_all(&folder);
        removed.map_err(|error| format!("fuzz: {}: {error}", folder.display()))?;
        self.folder("corpus-of-seed", name)
    }
}

fn run_target(place: &Place<'_>, name: &str, until: Until, seed: Option<u32>) -> Result<(), String> {
    let program = place.programs.join(name);
    let seeds = place.folder("seeds", name)?;
    let findings = place.folder("findings", name)?;
    let made = Command::new(&program).env("KLAMM_FUZZ_SEEDS", &seeds).stderr(Stdio::null()).status();
    if !made.is_ok_and(|status| status.success()) {
        return Err(format!("fuzz: {name} has no seeds"));
    }
    let mut command = Command::new(program);
    command.arg(match until {
        Until::Seconds(seconds) => format!("-max_total_time={seconds}"),
        Until::Runs(runs) => format!("-runs={runs}"),
    });
    // When it looks into its corpus again, which only it writes to, depends on the time.
    command.args(seed.into_iter().flat_map(|seed| [format!("-seed={seed}"), "-reload=0".to_owned()]));
    command.args([format!("-rss_limit_mb={MEMORY_MIB}"), format!("-timeout={SECONDS_OF_INPUT}")]);
    command.arg(format!("-artifact_prefix={}/", findings.display())).arg("-print_final_stats=1");
    command.args([place.corpus(name, seed)?, seeds]);
    let regressions = place.repo.root.join("fuzz/regressions").join(name);
    command.args(regressions.is_dir().then_some(regressions));
    let output = command.current_dir(&place.repo.root).stdin(Stdio::null()).output();
    let output = output.map_err(|error| format!("fuzz: {name}: {error}"))?;
    let told = String::from_utf8_lossy(&output.stderr);
    let runs = told.lines().find_map(|line| line.strip_prefix("stat::number_of_executed_units:"));
    println!("{name:<15} {:>12} inputs", runs.unwrap_or("?").trim());
    if output.status.success() {
        return Ok(());
    }
    print!("{}", end_of(&told));
    Err(format!("fuzz: {name} ended with {}; the input is in {}", output.status, findings.display()))
}

/// What is worth reading of an engine's words: the panic and what it says at its end.
fn end_of(told: &str) -> String {
    let lines: Vec<&str> = told.lines().collect();
    let panic = lines.iter().position(|line| line.contains("panicked at"));
    let from = panic.unwrap_or(lines.len().saturating_sub(30));
    lines[from..].iter().take(60).map(|line| format!("    {line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_program_is_a_target_that_can_be_asked_for() {
        let all = targets(&Repo::open());
        assert!(all.len() > 10 && all.contains(&"requests".to_owned()), "{all:?}");
        let nothing = parse(&[], &all).unwrap();
        assert_eq!(
            nothing,
            Asked { names: all.clone(), until: Until::Seconds(SECONDS), seed: None, is_optimised: true }
        );
        let asked = parse(&["logs", "--runs", "7", "node", "--seed", "1", "--debug"], &all).unwrap();
        let names = vec!["logs".to_owned(), "node".to_owned()];
        assert_eq!(asked, Asked { names, until: Until::Runs(7), seed: Some(1), is_optimised: false });
        assert_eq!(parse(&["--seconds"], &all), Err("fuzz: --seconds needs a number".to_owned()));
        assert!(parse(&["nothing"], &all).is_err_and(|wrong| wrong.contains("unknown target nothing")));
    }

    #[test]
    fn a_panic_is_what_is_shown() {
        let told = format!("{}thread panicked at x\nwhy\n", "line\n".repeat(100));
        assert_eq!(end_of(&told), "    thread panicked at x\n    why\n");
        assert_eq!(end_of(&"line\n".repeat(100)).lines().count(), 30);
    }
}
