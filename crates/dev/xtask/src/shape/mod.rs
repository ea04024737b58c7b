//! Sizes, import cycles and panics as numbers, each with a limit.

mod files;
mod graph;
mod items;
mod limits;
mod measures;
mod top_modules;

use crate::Findings;
use crate::modules;
use crate::repo::{self, Repo};
use crate::source::Scope;
use measures::{Measure, Package};

/// Prints all measures and returns those that differ from their limits.
pub fn run(repo: &Repo) -> Findings {
    limits::check(repo, &printed_measures(repo))
}

/// Sets the limits to the present values.
pub fn write(repo: &Repo) -> Findings {
    limits::write(repo, &printed_measures(repo))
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

fn printed_measures(repo: &Repo) -> Vec<Measure> {
    let measures = measures::all(repo, &packages(repo));
    for measure in &measures {
        let Measure { name, meaning, note, .. } = measure;
        println!("{name:<24} {:>6} {meaning:<54} {note}", measure.shown());
    }
    measures
}

fn packages(repo: &Repo) -> Vec<Package> {
    let package = |package: repo::Crate| {
        let modules = modules::of_crate(repo, &package, Scope::Shipped);
        Package { name: package.name, modules }
    };
    repo.crates().into_iter().map(package).collect()
}
