//! The steps that run whatever has changed: some for every commit, and all others in eight turns.

/// Steps that run for every commit.
pub const ALWAYS: [&str; 8] = ["fmt", "tidy", "shape", "clippy", "lint", "test", "build", "counts"];

/// All other steps, in groups of about the same duration. The number of a commit selects one group, so eight consecutive commits
/// run every step. The groups are listed, not computed, so that a new step or duration moves no other step to another turn.
pub const TURNS: [&[&str]; 8] = [
    &[
        "planted",
        "answers",
        "schemas",
        "quotas",
        "kill9",
        "tls",
        "validation",
        "flights",
        "librdkafka-tls",
        "shares",
        "streams-results",
        "streams-bench",
    ],
    &[
        "fuzz",
        "golden",
        "configs",
        "metrics",
        "hostile",
        "dumplog",
        "kafkapython",
        "logdirs",
        "telemetry",
        "streams-switch",
        "connect-worker",
    ],
    &[
        "properties",
        "bench",
        "kafkatests",
        "clients",
        "faults",
        "serializers",
        "sarama",
        "balance",
        "tiered-faults",
        "connect-formats",
        "mixedfaults",
    ],
    &[
        "cli",
        "kerberos",
        "migration",
        "history",
        "compaction",
        "librdkafka-consumer",
        "power",
        "tiered-switch",
        "connect-mirror",
        "streams-handover",
    ],
    &[
        "client",
        "console",
        "quorum",
        "security-clusters",
        "streams",
        "franzgo",
        "migration-oldest",
        "tiered-kills",
        "connect-herder",
        "connect-s3",
    ],
    &[
        "seeds",
        "librdkafka-cluster",
        "rustclient",
        "connect",
        "registry",
        "soak",
        "exactlyonce",
        "streams-group",
        "cli-jvm",
        "connect-bench",
    ],
    &[
        "package",
        "install",
        "deployment",
        "bothways",
        "security",
        "librdkafka",
        "history-secure",
        "authorization",
        "connect-debezium",
        "connect-postgres",
    ],
    &[
        "course",
        "hostile-small",
        "example",
        "monitoring",
        "failover",
        "clientbench",
        "clients-cluster",
        "cluster",
        "schemarules",
        "hostile-secure",
        "librdkafka-secure",
        "tiered-restore",
        "connect-search",
        "connect-examples",
    ],
];

/// The steps whose turn it is at the commit with this number.
pub fn of_commit(number: usize) -> &'static [&'static str] {
    TURNS[number % TURNS.len()]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ci::table;

    #[test]
    fn every_step_runs_always_or_has_one_turn() {
        let mut listed = [&ALWAYS[..], &TURNS.concat()].concat();
        let mut steps: Vec<&str> = table::all().iter().map(|step| step.name).collect();
        listed.sort_unstable();
        steps.sort_unstable();
        assert_eq!(
            listed, steps,
            "add a new step to the shortest turn; cargo xtask ci --list prints the durations"
        );
    }
}
