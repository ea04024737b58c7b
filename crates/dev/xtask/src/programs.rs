//! The programs as they are shipped: built with the profile `dist`, and on Linux with profile-guided optimisation.
//!
//! A first build of `klamm` counts how often each branch is taken. The benchmark puts load on it, and the compiler then
//! optimises a second build for these counts. ADR 0012 has the reasons.

use crate::Findings;
use crate::child::{cargo, command, succeed};
use crate::platform::Platform;
use crate::repo::Repo;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

/// The programs. Each has a package and a service of its name.
pub const NAMES: [&str; 2] = ["klamm", "klamm-connect"];
/// The Cargo profile that is shipped.
pub const PROFILE: &str = "dist";
/// Separates the flags in `CARGO_ENCODED_RUSTFLAGS`, in which a path may contain spaces.
const FLAG_SEPARATOR: &str = "\x1f";

/// Runs `cargo xtask programs`, whose result `cargo xtask package --programs` can pack on another machine.
pub fn run(repo: &Repo) -> Findings {
    match collect(repo) {
        Ok(()) => Findings::new(),
        Err(error) => vec![format!("programs: {error}")],
    }
}

fn collect(repo: &Repo) -> io::Result<()> {
    let folder = repo.target().join("programs").join(Platform::OWN.target()?);
    fs::create_dir_all(&folder)?;
    for name in NAMES {
        let built = build(repo, name, PROFILE, None)?;
        let place = folder.join(name);
        // macOS kills a program that was overwritten after it has run.
        let _ = fs::remove_file(&place);
        fs::copy(built, &place)?;
        println!("{}", place.display());
    }
    Ok(())
}

/// Builds a program for this machine or for another target, and returns its path. In one command for both programs, Cargo
/// would give the broker's dependencies the features that only the worker needs.
pub fn build(repo: &Repo, program: &str, profile: &str, target: Option<&str>) -> io::Result<PathBuf> {
    // The training has to run the program, and the benchmark works only on Linux.
    if program == "klamm" && profile == PROFILE && target.is_none() && cfg!(target_os = "linux") {
        return build_trained(repo);
    }
    let mut cargo = cargo();
    if let Some(target) = target {
        cargo = command(repo.root.join("packaging/cross/run.sh"));
        cargo.args([target, "cargo"]);
    }
    cargo.args(["build", "--locked", "--profile", profile, "--package", program]);
    if program == "klamm-connect" {
        cargo.args(["--features", "iceberg"]);
    }
    succeed(cargo.current_dir(&repo.root))?;
    let folder = if profile == "dev" { "debug" } else { profile };
    Ok(repo.target().join(target.unwrap_or_default()).join(folder).join(program))
}

fn build_trained(repo: &Repo) -> io::Result<PathBuf> {
    let merger = find_merger()?;
    let training = repo.target().join("training");
    let raw_counts = training.join("counts");
    let counts = training.join("klamm.profdata");
    let counting = compile(repo, &training, &format!("-Cprofile-generate={}", raw_counts.display()))?;
    // Each training has slightly different counts, which would make Cargo repeat the whole second build.
    if !is_newer(&counts, &counting) {
        train(repo, &counting, &raw_counts)?;
        merge(&merger, &raw_counts, &counts)?;
    }
    compile(repo, &repo.target(), &format!("-Cprofile-use={}", counts.display()))
}

/// Builds `klamm` in a target folder, with a further flag for the compiler. Cargo then takes no `rustflags` from its
/// configuration files, so the user has to give these in `RUSTFLAGS`.
fn compile(repo: &Repo, folder: &Path, flag: &str) -> io::Result<PathBuf> {
    let target = Platform::OWN.target()?;
    let mut cargo = cargo();
    cargo.args(["build", "--locked", "--profile", PROFILE, "--package", "klamm"]);
    // With a target, the flag does not apply to macros and build scripts.
    cargo.args(["--target", target, "--target-dir"]).arg(folder);
    let flags = with_flag(env::var("CARGO_ENCODED_RUSTFLAGS").ok(), env::var("RUSTFLAGS").ok(), flag);
    succeed(cargo.env("CARGO_ENCODED_RUSTFLAGS", flags).current_dir(&repo.root))?;
    Ok(folder.join(target).join(PROFILE).join("klamm"))
}

/// Adds a flag to those of the user's variables, of which Cargo prefers the encoded one.
fn with_flag(encoded: Option<String>, plain: Option<String>, flag: &str) -> String {
    let mut flags: Vec<&str> = match &encoded {
        Some(encoded) => encoded.split_terminator(FLAG_SEPARATOR).collect(),
        None => plain.as_deref().unwrap_or_default().split_whitespace().collect(),
    };
    flags.push(flag);
    flags.join(FLAG_SEPARATOR)
}

/// Whether `file` exists, and was written after `other`.
fn is_newer(file: &Path, other: &Path) -> bool {
    let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified());
    matches!((modified(file), modified(other)), (Ok(own), Ok(others)) if own > others)
}

/// Puts load on the program, which writes its counts to `raw_counts` when it stops.
fn train(repo: &Repo, counting: &Path, raw_counts: &Path) -> io::Result<()> {
    if raw_counts.exists() {
        fs::remove_dir_all(raw_counts)?;
    }
    let mut bench = cargo();
    bench.args([
        "run",
        "--locked",
        "--profile",
        PROFILE,
        "--package",
        "klamm-bench",
        "--",
        "--train",
        "--klamm",
    ]);
    // This variable would send the counts to another place.
    succeed(bench.arg(counting).env_remove("LLVM_PROFILE_FILE").current_dir(&repo.root))
}

fn merge(merger: &Path, raw_counts: &Path, counts: &Path) -> io::Result<()> {
    let unfinished = counts.with_extension("unfinished");
    // `--sparse` leaves out the functions that never ran, such as those of the tools. The compiler optimises these as
    // usual, whereas it would optimise a function with a count of zero for size.
    succeed(command(merger).args(["merge", "--sparse", "--output"]).arg(&unfinished).arg(raw_counts))?;
    fs::rename(unfinished, counts)
}

/// Finds the `llvm-profdata` of the compiler's toolchain. That of another version of LLVM cannot read the counts.
fn find_merger() -> io::Result<PathBuf> {
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or("rustc".into()));
    let printed = rustc.args(["--print", "target-libdir"]).stderr(Stdio::inherit()).output()?.stdout;
    let libraries = PathBuf::from(String::from_utf8_lossy(&printed).trim_end());
    let merger = libraries.with_file_name("bin").join("llvm-profdata");
    if !merger.exists() {
        return Err(io::Error::other("llvm-profdata is missing: run `rustup component add llvm-tools`"));
    }
    Ok(merger)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::{Duration, SystemTime};

    #[test]
    fn the_flags_of_the_user_are_kept() {
        let flags = |encoded: Option<&str>, plain: Option<&str>| {
            with_flag(encoded.map(String::from), plain.map(String::from), "-Cx=/a b")
                .replace(FLAG_SEPARATOR, "|")
        };
        assert_eq!(flags(None, None), "-Cx=/a b");
        assert_eq!(flags(None, Some(" -C  y ")), "-C|y|-Cx=/a b");
        assert_eq!(flags(Some("-L\x1f/c d"), Some("-Cy")), "-L|/c d|-Cx=/a b");
        assert_eq!(flags(Some(""), Some("-Cy")), "-Cx=/a b");
    }

    #[test]
    fn counts_are_reused_only_if_they_are_newer_than_the_program() {
        let folder = tempfile::tempdir().unwrap();
        let write = |name: &str, seconds: u64| {
            let path = folder.path().join(name);
            let time = SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
            fs::File::create(&path).unwrap().set_modified(time).unwrap();
            path
        };
        let program = write("program", 20);
        assert!(!is_newer(&folder.path().join("counts"), &program));
        assert!(!is_newer(&write("counts", 10), &program));
        assert!(is_newer(&write("counts", 30), &program));
    }
}
