//! Sizes, import cycles, panics, packages and machine code as numbers, each with a limit.

mod files;
mod graph;
mod items;
mod limits;
mod machine_code;
mod measures;
mod top_modules;

use crate::Findings;
use crate::modules;
use crate::repo::{self, Repo};
use measures::{Measure, Package};

const OTHER_COMPILER: &str = "the limits of the build apply to Rust 1.95 on x86-64";

/// Prints all measures and returns those that differ from their limits. Needs the release build.
pub fn run(repo: &Repo) -> Findings {
    if !machine_code::is_comparable(repo) {
        let mut findings = run_on_sources(repo);
        let skipped = format!("shape: {OTHER_COMPILER}, so they are not checked");
        if crate::is_strict() {
            findings.push(skipped)
        } else {
            println!("{skipped}")
        }
        return findings;
    }
    all_measures(repo).map_or_else(|cause| vec![cause], |measures| limits::check(repo, &measures, |_| false))
}

/// Like [`run`], without the measures that need a build.
pub fn run_on_sources(repo: &Repo) -> Findings {
    let needs_build = |name: &str| name.starts_with(machine_code::PREFIX) || name == "packages.built";
    limits::check(repo, &printed(measures::all(repo, &packages(repo))), needs_build)
}

/// Sets the limits to the present values.
pub fn write(repo: &Repo) -> Findings {
    if !machine_code::is_comparable(repo) {
        return vec![format!("shape: {OTHER_COMPILER}; edit the other limits by hand")];
    }
    all_measures(repo).map_or_else(|cause| vec![cause], |measures| limits::write(repo, &measures))
}

/// Prints the imports inside the cycles of modules and files.
pub fn cycles(repo: &Repo) -> Findings {
    for package in packages(repo) {
        for graph in [package.module_imports(), package.file_imports()] {
            for cycle in graph::cycles(&graph) {
                println!("{}: {} in a cycle", package.name, cycle.len());
                for from in &cycle {
                    let to: Vec<&str> =
                        graph[from].iter().filter(|to| cycle.contains(to)).map(String::as_str).collect();
                    println!("  {from} -> {}", to.join(", "));
                }
            }
        }
    }
    Findings::new()
}

fn all_measures(repo: &Repo) -> Result<Vec<Measure>, String> {
    let mut measures = measures::all(repo, &packages(repo));
    measures.extend(machine_code::measure(repo).map_err(|cause| format!("shape: {cause}"))?);
    Ok(printed(measures))
}

fn printed(measures: Vec<Measure>) -> Vec<Measure> {
    for measure in &measures {
        let Measure { name, meaning, note, .. } = measure;
        println!("{name:<24} {:>6} {meaning:<54} {note}", measure.shown());
    }
    measures
}

fn packages(repo: &Repo) -> Vec<Package> {
    let package = |package: repo::Crate| {
        let mut modules = modules::of_crate(repo, &package);
        modules.retain(|module| !module.test);
        Package { name: package.name, modules }
    };
    repo.crates().into_iter().map(package).collect()
}
