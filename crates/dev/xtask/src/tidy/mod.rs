//! Rules about imports, features of dependencies, files and words that every checkout must satisfy.

mod allowed_imports;
mod debug_output;
mod doctests;
mod examples;
mod features;
mod files;
mod imports;
mod profiles;
mod seeds;
mod tuples;
mod words;

use crate::Findings;
use crate::modules;
use crate::repo::Repo;
use crate::source::Scope;

/// Checks every rule and returns the violations.
pub fn run(repo: &Repo) -> Findings {
    let mut findings = imports::check(repo);
    findings.extend(files::check_texts(repo));
    findings.extend(words::check_texts(repo));
    findings.extend(profiles::check(repo));
    findings.extend(features::check(repo));
    for package in repo.crates() {
        let modules = modules::of_crate(repo, &package, Scope::WithTests);
        findings.extend(examples::check(&package, &modules));
        findings.extend(words::check(&package, &modules));
        findings.extend(debug_output::check(&package, &modules));
        findings.extend(seeds::check(&modules));
        findings.extend(tuples::check(&modules));
        findings.extend(files::check_modules(repo, &package, &modules));
        let manifest = repo.text(&package.folder.join("Cargo.toml")).unwrap_or_default();
        findings.extend(doctests::check(&manifest, &modules));
    }
    if findings.is_empty() {
        println!("tidy: {} files in {} crates", repo.files.len(), repo.crates().len());
    }
    findings
}
