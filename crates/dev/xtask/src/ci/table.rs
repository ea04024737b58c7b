//! The table of steps. Each row names its group, so no step can be missing from the rotation.

use super::group::Group;
use super::needs::Need;
use super::steps::{Run, Step};
use super::suites::FOLDERS;
use crate::repo::SUITE_PROFILE;

/// The step that builds the program for [`Need::Klamm`].
pub const BUILD: &str = "build";

/// All steps. Within a group they run in this order, see [`super::rotation::rank`].
pub fn all() -> Vec<Step> {
    [BEFORE_SUITES, &FOLDERS.concat()].concat()
}

#[cfg(test)]
pub fn step(name: &str) -> Step {
    all().into_iter().find(|step| step.name == name).unwrap()
}

/// The light steps are next to each other, because only neighbours share the lanes.
const BEFORE_SUITES: &[Step] = &[
    Step {
        name: "fmt",
        meaning: "formatting",
        group: Group::Fixed,
        needs: &[Need::Rustfmt],
        seconds: 15,
        run: Run::Light(&["cargo", "fmt", "--all", "--check"]),
    },
    Step {
        name: "tidy",
        meaning: "rules about imports, files and words",
        group: Group::Fixed,
        needs: &[],
        seconds: 50,
        run: Run::Light(&["xtask", "tidy"]),
    },
    Step {
        name: "shape",
        meaning: "sizes, import cycles and panics",
        group: Group::Fixed,
        needs: &[],
        seconds: 30,
        run: Run::Light(&["xtask", "shape"]),
    },
    Step {
        name: "deny",
        meaning: "licences, duplicate versions and advisories of the dependencies",
        group: Group::Fixed,
        needs: &[],
        seconds: 20,
        run: Run::Light(&[".ci/deny"]),
    },
    Step {
        name: "lint",
        meaning: "shell scripts, Python and the console's JavaScript",
        group: Group::Fixed,
        needs: &[Need::Python, Need::Shellcheck, Need::Node],
        seconds: 105,
        run: Run::Light(&[".ci/lint"]),
    },
    Step {
        name: "links",
        meaning: "the site builds, and all links work there and in the repository",
        group: Group::Fixed,
        needs: &[Need::Python],
        seconds: 20,
        run: Run::Light(&[".ci/links"]),
    },
    Step {
        name: "clippy",
        meaning: "lints, warnings included",
        group: Group::Fixed,
        needs: &[Need::Clippy],
        seconds: 420,
        run: Run::Alone(&[
            "cargo",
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
        name: "test",
        meaning: "every test of the workspace",
        group: Group::Fixed,
        needs: &[],
        seconds: 1200,
        run: Run::Alone(&["cargo", "test", "--workspace", "--quiet"]),
    },
    Step {
        name: BUILD,
        meaning: "the program that the suites test",
        group: Group::Fixed,
        needs: &[],
        seconds: 600,
        run: Run::Alone(&["cargo", "build", "--profile", SUITE_PROFILE]),
    },
    Step {
        name: "counts",
        meaning: "instructions, system calls and allocations for each request",
        group: Group::Fixed,
        needs: &[Need::Klamm, Need::Valgrind],
        seconds: 100,
        run: Run::Alone(&["xtask", "bench", "--counts"]),
    },
    Step {
        name: "properties",
        meaning: "property tests with more cases and the seed of the commit's day",
        group: Group::Clients,
        needs: &[],
        seconds: 400,
        run: Run::Alone(&["xtask", "properties"]),
    },
    Step {
        name: "clippy-iceberg",
        meaning: "lints for the Iceberg sink, which the workspace leaves out by default",
        group: Group::Tables,
        needs: &[Need::Clippy],
        seconds: 180,
        run: Run::Alone(&[
            "cargo",
            "clippy",
            "--package",
            "klamm-connect-iceberg",
            "--all-targets",
            "--all-features",
            "--",
            "-D",
            "warnings",
        ]),
    },
    Step {
        name: "example",
        meaning: "three brokers, of which one stops",
        group: Group::Brokers,
        needs: &[Need::Klamm],
        seconds: 9,
        run: Run::Alone(&["examples/three_brokers/run.sh"]),
    },
    Step {
        name: "schemas",
        meaning: "message definitions against Kafka's jars",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven],
        seconds: 4,
        run: Run::Light(&["xtask", "schemas"]),
    },
    Step {
        name: "bench",
        meaning: "processor time compared with a minimal broker",
        group: Group::Slow,
        needs: &[Need::Klamm],
        seconds: 37,
        run: Run::Alone(&["xtask", "bench", "--ci"]),
    },
    Step {
        name: "seeds",
        meaning: "simulated nodes and clusters on the seeds of the commit's day",
        group: Group::Slow,
        needs: &[],
        seconds: 750,
        run: Run::Alone(&["xtask", "seeds"]),
    },
    Step {
        name: "planted",
        meaning: "planted bugs are found by the tests",
        group: Group::Slow,
        needs: &[],
        seconds: 1900,
        run: Run::Alone(&["xtask", "planted"]),
    },
    Step {
        name: "fuzz",
        meaning: "every parser on generated input",
        group: Group::Slow,
        needs: &[Need::Cxx],
        seconds: 600,
        run: Run::Alone(&["xtask", "fuzz", "--debug", "--seconds", "150", "--seed", "1"]),
    },
    Step {
        name: "package",
        meaning: "the release build of klamm-connect, an archive, a Debian package and a wheel",
        group: Group::Slow,
        needs: &[Need::Python, Need::Klamm],
        seconds: 600,
        run: Run::Alone(&["xtask", "package", SUITE_PROFILE]),
    },
    Step {
        name: "client",
        meaning: "features, documentation and package of the Rust client",
        group: Group::Slow,
        needs: &[Need::Clippy],
        seconds: 180,
        run: Run::Alone(&["packaging/client.sh"]),
    },
    Step {
        name: "install",
        meaning: "every way to install, each into an empty folder",
        group: Group::Slow,
        needs: &[Need::Klamm],
        seconds: 600,
        run: Run::Alone(&["packaging/try.sh"]),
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

    #[test]
    fn no_two_steps_or_groups_have_the_same_name() {
        let mut names = BTreeSet::from(Group::ALL.map(Group::name));
        for step in all() {
            assert!(names.insert(step.name), "{}", step.name);
        }
    }

    /// Only the estimates count here, because the records depend on the machine.
    #[test]
    fn each_part_fits_into_a_run_after_the_fixed_steps() {
        let minutes = |group| crate::ci::minutes(group, &Default::default());
        for part in Group::ALL.into_iter().filter(|group| group.is_part()) {
            let total = minutes(Group::Fixed) + minutes(part);
            assert!(total <= 80, "a run with {} takes {total} minutes; move a suite", part.name());
        }
    }
}
