//! Builds and runs the program of `crates/dev/formats`, which has the commands `docs` and `schemas`.

use crate::Findings;
use crate::child::{self, succeed};
use crate::repo::Repo;

/// Arguments of cargo. A crate's integration test also builds its program. With the whole workspace, the dependencies have
/// the features of `cargo test --workspace`, so both share one build; `cargo run --package` would compile them again.
const BUILD: [&str; 5] = ["test", "--quiet", "--workspace", "--test=formats", "--no-run"];

pub fn run(repo: &Repo, arguments: &[&str]) -> Findings {
    let mut program = child::command(repo.target().join("debug/klamm-formats"));
    let built = succeed(child::cargo().args(BUILD).current_dir(&repo.root));
    match built.and_then(|()| succeed(program.args(arguments))) {
        Ok(()) => Findings::new(),
        Err(error) => vec![error.to_string()],
    }
}
