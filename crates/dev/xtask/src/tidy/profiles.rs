//! The profile `dist` optimises every package fully. It inherits the exceptions of `release`, so it must undo each of them.

use std::path::Path;

use crate::Findings;
use crate::repo::Repo;

pub fn check(repo: &Repo) -> Findings {
    inherited(&repo.text(Path::new("Cargo.toml")).expect("manifests are UTF-8"))
}

fn inherited(manifest: &str) -> Findings {
    let table = |profile: &str| {
        let header = format!("[profile.{profile}.package]");
        let lines = manifest.lines().skip_while(move |line| *line != header).skip(1);
        lines.take_while(|line| !line.starts_with('[')).filter_map(|line| line.split_once(".opt-level = "))
    };
    let lowered = table("release").filter(|(_, level)| *level != "3");
    let missing = lowered.filter(|(package, _)| !table("dist").any(|entry| entry == (package, "3")));
    missing
        .map(|(package, _)| format!("Cargo.toml: write `{package}.opt-level = 3` in [profile.dist.package]"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exception_that_dist_inherits_is_found() {
        let manifest = "[profile.release.package]\n# Why.\na.opt-level = 0\nb.opt-level = 1\nc.opt-level = 3\n\n\
                        [profile.dist.package]\na.opt-level = 3\n[profile.dev.package]\nb.opt-level = 3\n";
        assert!(matches!(&inherited(manifest)[..], [only] if only.contains("`b.opt-level = 3`")));
    }
}
