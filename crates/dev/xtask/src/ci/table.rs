//! The table of steps.

use super::needs::Need;
use super::steps::{Run, Step};
use super::suites::GROUPS;
use super::{properties, seeds};
use crate::{bench, formats, fuzz, package, planted, shape, tidy};

/// The steps that every run has.
pub const FIXED: [&str; 11] =
    ["fmt", "tidy", "shape", "deny", "clippy", "lint", "links", "test", "build", "counts", "manual"];

/// The suites that every run has too, because they show that no data is lost and that responses are Kafka's.
pub const DATA_SAFETY: [&str; 9] = [
    "kill9",
    "power",
    "faults",
    "logdirs",
    "history",
    "exactlyonce",
    "golden",
    "answers",
    "client-histories",
];

/// Steps that never fill spare time, because they take long or their figures are not judged.
pub const NEVER_SPARE: [&str; 17] = [
    "client-histories-return",
    "health",
    "link-sources",
    "link-move",
    "link-kills",
    "release",
    "chart",
    "macos",
    "arm64",
    "portable",
    "planted",
    "fuzz",
    "bench",
    "clientbench",
    "connect-bench",
    "link-bench",
    "streams-bench",
];

/// All steps in their order.
pub fn all() -> Vec<Step> {
    [BEFORE_SUITES, &GROUPS.concat()].concat()
}

const BEFORE_SUITES: &[Step] = &[
    Step {
        name: "fmt",
        meaning: "formatting",
        needs: &[Need::Rustfmt],
        seconds: 12,
        covers: &[],
        run: Run::Cargo(&["fmt", "--all", "--check"]),
    },
    Step {
        name: "tidy",
        meaning: "rules about imports, files and words",
        needs: &[],
        seconds: 10,
        covers: &[],
        run: Run::Check(tidy::run),
    },
    Step {
        name: "shape",
        meaning: "sizes, import cycles and panics",
        needs: &[],
        seconds: 15,
        covers: &[],
        run: Run::Check(shape::run),
    },
    Step {
        name: "deny",
        meaning: "licences, duplicate versions and advisories of the dependencies",
        needs: &[],
        seconds: 20,
        covers: &[],
        run: Run::Script(".ci/deny"),
    },
    Step {
        name: "clippy",
        meaning: "lints, warnings included",
        needs: &[Need::Clippy],
        seconds: 190,
        covers: &[],
        run: Run::Cargo(&[
            "clippy",
            "--workspace",
            "--all-targets",
            "--features",
            "gssapi",
            "--",
            "-D",
            "warnings",
        ]),
    },
    Step {
        name: "lint",
        meaning: "shell scripts, Python and the console's JavaScript",
        needs: &[Need::Python, Need::Shellcheck, Need::Node],
        seconds: 50,
        covers: &[],
        run: Run::Script(".ci/lint"),
    },
    Step {
        name: "links",
        meaning: "the site builds, and all links work there and in the repository",
        needs: &[Need::Python],
        seconds: 20,
        covers: &[],
        run: Run::Script(".ci/links"),
    },
    Step {
        name: "test",
        meaning: "every test of the workspace",
        needs: &[],
        seconds: 900,
        covers: &[],
        run: Run::Cargo(&["test", "--workspace", "--quiet"]),
    },
    Step {
        name: "properties",
        meaning: "property tests with more cases and the seed of the commit's day",
        needs: &[],
        seconds: 300,
        covers: &[
            "crates/client/core",
            "crates/connect/converters",
            "crates/connect/transforms",
            "crates/broker/coordinator",
            "crates/broker/node",
            "crates/broker/raft",
            "crates/dev/sim",
            "crates/broker/log",
            "crates/broker/metadata",
            "crates/common/records",
            "crates/common/schema",
            "crates/common/security",
            "crates/dev/testing",
        ],
        run: Run::Check(properties::run),
    },
    Step {
        name: "planted",
        meaning: "planted bugs are found by the tests",
        needs: &[],
        seconds: 1500,
        covers: &["crates/dev/xtask/src/planted"],
        run: Run::Check(|repo| planted::run(repo, &[])),
    },
    Step {
        name: "fuzz",
        meaning: "every parser on generated input",
        needs: &[Need::Cxx],
        seconds: 600,
        covers: &[
            "fuzz",
            "crates/common/base",
            "crates/common/wire-derive",
            "crates/common/records",
            "crates/common/java",
            "crates/io/http",
            "crates/io/object-store/src/credentials",
            "crates/io/object-store/src/bucket",
            "crates/io/object-store/src/xml.rs",
            "crates/io/time",
            "crates/io/transport/src/stores",
            "crates/io/transport/src/x509",
            "crates/client/core/src/group/assignor",
            "crates/client/core/src/group/consumer_protocol.rs",
            "crates/broker/log/src/format",
            "crates/broker/tiered",
            "crates/admin/record-operations/src/content",
            "crates/admin/record-operations/src/files",
            "crates/services/registry/src/api",
            "crates/services/registry/src/subjects",
            "crates/connect/converters",
            "crates/connect/transforms",
            "crates/connect/runtime/src/offsets",
            "crates/connect/worker/src/configs",
            "crates/connect/worker/src/group/protocol.rs",
            "crates/connect/worker/src/statuses",
            "crates/connect/connectors/basic/src/file/lines.rs",
            "crates/connect/connectors/basic/src/search/outcome.rs",
            "crates/connect/connectors/basic/src/sse/parser.rs",
            "crates/connect/connectors/debezium-postgres/src/events",
            "crates/connect/connectors/debezium-postgres/src/stream",
            "crates/connect/connectors/debezium-postgres/src/types",
            "crates/connect/connectors/mirror/src/formats.rs",
            "crates/connect/connectors/postgres/src/connection",
            "crates/connect/connectors/s3/src/container.rs",
            "crates/streams/src/dsl/joins",
            "crates/streams/src/dsl/table/changed.rs",
            "crates/streams/src/dsl/table/foreign",
            "crates/streams/src/dsl/windows/keys.rs",
            "crates/streams/state/src/disk",
            "crates/streams/task/src/metadata.rs",
            "crates/dev/xtask/src/fuzz.rs",
        ],
        run: Run::Check(|repo| fuzz::run(repo, &["--debug", "--seconds", "150", "--seed", "1"])),
    },
    Step {
        name: "build",
        meaning: "the release build for the suites",
        needs: &[],
        seconds: 420,
        covers: &[],
        run: Run::Cargo(&["build", "--release"]),
    },
    Step {
        name: "seeds",
        meaning: "simulated nodes and clusters on the seeds of the commit's day",
        needs: &[],
        seconds: 150,
        covers: &[
            "crates/dev/sim",
            "crates/broker/raft",
            "crates/broker/replica",
            "crates/broker/log",
            "crates/broker/node/src/replication",
        ],
        run: Run::Check(seeds::run),
    },
    Step {
        name: "bench",
        meaning: "processor time compared with a minimal broker",
        needs: &[Need::Klamm],
        seconds: 37,
        covers: &["crates/dev/bench", "crates/broker/server", "crates/dev/xtask/src/bench.rs"],
        run: Run::Check(|repo| bench::run(repo, &["--ci"])),
    },
    Step {
        name: "counts",
        meaning: "instructions, system calls and allocations for each request",
        needs: &[Need::Klamm, Need::Valgrind],
        seconds: 60,
        covers: &["crates/dev/bench"],
        run: Run::Check(|repo| bench::run(repo, &["--counts"])),
    },
    Step {
        name: "package",
        meaning: "the release build of klamm-connect, an archive, a Debian package and a wheel",
        needs: &[Need::Python, Need::Klamm],
        seconds: 110,
        covers: &["packaging", "crates/admin/cli", "src/links", "crates/dev/xtask/src/package"],
        run: Run::Check(|repo| package::run(repo, &["release"])),
    },
    Step {
        name: "client",
        meaning: "features, documentation and package of the Rust client",
        needs: &[Need::Clippy],
        seconds: 180,
        covers: &["crates/client", "packaging/client.sh"],
        run: Run::Script("packaging/client.sh"),
    },
    Step {
        name: "install",
        meaning: "every way to install, each into an empty folder",
        needs: &[Need::Klamm],
        seconds: 300,
        covers: &["packaging", "src", "Cargo.toml", "Cargo.lock", "crates/dev/xtask/src/package"],
        run: Run::Script("packaging/try.sh"),
    },
    Step {
        name: "example",
        meaning: "three brokers, of which one stops",
        needs: &[Need::Klamm],
        seconds: 9,
        covers: &["examples/three_brokers"],
        run: Run::Script("examples/three_brokers/run.sh"),
    },
    Step {
        name: "schemas",
        meaning: "message definitions against Kafka's jars",
        needs: &[Need::Java, Need::Maven],
        seconds: 4,
        covers: &["crates/common/wire", "crates/broker/metadata/src/records", "crates/dev/formats"],
        run: Run::Check(|repo| formats::run(repo, &["schemas"])),
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::repo::Repo;
    use std::collections::BTreeSet;

    #[test]
    fn every_suite_on_disk_is_a_step_and_every_step_is_on_disk() {
        let repo = Repo::open();
        let suites = repo.files.iter().filter_map(|file| {
            let parts: Vec<_> = file.iter().filter_map(|part| part.to_str()).collect();
            if let ["interop", group, name, "run.sh"] = parts[..] {
                Some(format!("{group}/{name}"))
            } else {
                None
            }
        });
        let steps = all().iter().filter_map(Step::suite).map(str::to_owned).collect();
        assert_eq!(suites.collect::<BTreeSet<_>>(), steps);
    }

    /// The steps that always run test every crate, and do not count. Only they test `xtask`.
    #[test]
    fn a_step_covers_every_source_file_of_every_crate() {
        let (repo, steps) = (Repo::open(), all());
        for package in repo.crates().iter().filter(|package| package.name != "xtask") {
            let sources = package.folder.join("src");
            for file in repo.files.iter().filter(|file| file.starts_with(&sources)) {
                let mut folders = steps.iter().flat_map(|step| step.covers);
                assert!(folders.any(|folder| file.starts_with(folder)), "no step covers {}", file.display());
            }
        }
    }

    #[test]
    fn the_lists_name_steps_that_exist() {
        let steps = all();
        for name in [&FIXED[..], &DATA_SAFETY, &NEVER_SPARE].concat() {
            assert!(steps.iter().any(|step| step.name == name), "{name}");
        }
    }

    #[test]
    fn steps_cover_folders_that_exist() {
        let repo = Repo::open();
        for step in all() {
            let missing = step.covers.iter().find(|folder| !repo.root.join(folder).exists());
            assert_eq!(missing, None, "step {}", step.name);
        }
    }
}
