//! Tests of the rules for imports.

use super::*;

fn findings(name: &str, manifest: &str) -> Findings {
    let entry = CRATES.iter().find(|known| known.name == name).expect("a crate of the table");
    check_imports(entry, &dependencies(manifest))
}

#[test]
fn imports_upwards_and_sideways_are_found() {
    assert!(findings("wire", "[dependencies]\nklamm-base.workspace = true\nbytes = \"1\"\n").is_empty());
    assert_eq!(findings("wire", "[dependencies]\nklamm-node.workspace = true\n").len(), 1);
    assert_eq!(findings("raft", "[dependencies]\nklamm-wire = { path = \"../wire\" }\n").len(), 1);
    assert_eq!(findings("log", "[dev-dependencies]\nklamm-node.workspace = true\n").len(), 1);
}

#[test]
fn pure_crates_have_no_runtime() {
    assert_eq!(findings("node", "[dependencies]\ntokio.workspace = true\n").len(), 1);
    assert!(findings("node", "[dev-dependencies]\ntokio.workspace = true\n").is_empty());
    assert!(findings("server", "[dependencies]\ntokio.workspace = true\n").is_empty());
}

#[test]
fn the_table_has_no_cycle() {
    for entry in CRATES {
        assert!(!reachable(entry.name).contains(&entry.name), "{} imports itself", entry.name);
    }
}

#[test]
fn a_crate_in_the_wrong_folder_is_found() {
    let moved = |name: &str, folder: &str| {
        let mut crates = Repo::open().crates();
        crates.iter_mut().find(|package| package.name == name).unwrap().folder = folder.into();
        check_folders(&crates)
    };
    assert_eq!(moved("log", "crates/broker/log"), [""; 0]);
    assert!(moved("log", "crates/admin/log").iter().any(|it| it.contains("must not import log")));
    assert!(
        moved("store", "crates/broker/store").iter().any(|it| it.contains("connect: must not compile store"))
    );
}
