//! The steps for the suites in `interop/cluster`.

use super::variables::UNOPTIMISED;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "soak",
        meaning: "half a minute of mixed load, which lasts an hour by default",
        needs: &[Need::Python, Need::Klamm],
        seconds: 92,
        covers: &[
            "crates/broker/log",
            "crates/client/core",
            "crates/broker/node/src/waiting",
            "crates/admin/record-tools",
        ],
        run: Run::Suite { folder: "cluster/soak", arguments: &["--smoke"], variables: UNOPTIMISED },
    },
    Step {
        name: "cluster",
        meaning: "brokers and controllers of Klamm and Kafka form clusters",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 114,
        covers: &[
            "crates/broker/replica",
            "crates/broker/metadata",
            "crates/broker/node/src/replication",
            "crates/broker/node/src/lifecycle",
            "crates/broker/node/src/metadata",
            "crates/broker/server/src/host/peers",
        ],
        run: Run::Suite { folder: "cluster/mixed", arguments: &[], variables: &[] },
    },
    Step {
        name: "balance",
        meaning: "brokers are added and removed under load and failures, also with nodes of Kafka",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 150,
        covers: &[
            "crates/broker/balance",
            "crates/broker/metadata/src/controller/balancing",
            "crates/admin/operations/src/balance",
            "crates/admin/cli/src/commands/balance",
        ],
        run: Run::Suite { folder: "cluster/balance", arguments: &[], variables: &[] },
    },
    Step {
        name: "quorum",
        meaning: "controllers of Klamm and Kafka elect each other and lose no change",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 220,
        covers: &[
            "crates/broker/raft",
            "crates/broker/node/src/metadata",
            "crates/broker/server/src/host/peers",
        ],
        run: Run::Suite { folder: "cluster/quorum", arguments: &[], variables: &[] },
    },
    Step {
        name: "migration",
        meaning: "a cluster of Kafka is switched to Klamm and back while clients use it",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 180,
        covers: &[
            "crates/broker/raft",
            "crates/broker/replica",
            "crates/broker/metadata",
            "crates/broker/node",
            "crates/broker/coordinator",
            "crates/common/config",
            "crates/broker/settings",
        ],
        run: Run::Suite { folder: "cluster/migration", arguments: &[], variables: &[] },
    },
    Step {
        name: "migration-oldest",
        meaning: "the same with the oldest supported release of Kafka",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 120,
        covers: &["crates/broker/node/src/lifecycle/registration", "crates/broker/node/src/api/forward.rs"],
        run: Run::Suite { folder: "cluster/migration", arguments: &["--kafka", "3.9.1"], variables: &[] },
    },
    Step {
        name: "history",
        meaning: "what clients see of topics on brokers of Klamm and Kafka while nodes and links fail",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 133,
        covers: &[
            "crates/broker/replica",
            "crates/broker/node/src/replication",
            "crates/broker/raft",
            "crates/broker/node/src/partitions",
        ],
        run: Run::Suite {
            folder: "cluster/history",
            arguments: &["--nodes", "klamm,kafka,klamm,klamm", "--seconds", "120", "--seed", "4"],
            variables: &[],
        },
    },
    Step {
        name: "mixedfaults",
        meaning: "all replicas equal a model after a mix of operations and faults, with both kinds of quorum",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 130,
        covers: &[
            "crates/broker/log/src/cleaner",
            "crates/broker/raft",
            "crates/broker/replica",
            "crates/broker/metadata/src/controller",
            "crates/broker/node/src/partitions",
            "crates/broker/node/src/replication",
            "interop/cluster/history/links.py",
        ],
        run: Run::Suite { folder: "cluster/mixedfaults", arguments: &[], variables: &[] },
    },
    Step {
        name: "history-secure",
        meaning: "what clients with ACLs see while nodes and links with TLS and SASL fail",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 110,
        covers: &["crates/client/core/src/connection", "crates/broker/server/src/host/peers"],
        run: Run::Suite {
            folder: "cluster/history",
            arguments: &["--secure", "--nodes", "klamm,kafka,klamm,klamm", "--seconds", "90", "--seed", "4"],
            variables: &[],
        },
    },
];
