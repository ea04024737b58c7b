//! The steps for the suites in `interop/cluster`.

use super::variables::UNOPTIMISED;
use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "soak",
        meaning: "half a minute of mixed load, which lasts an hour by default",
        group: Group::Brokers,
        needs: &[Need::Python, Need::Klamm],
        seconds: 92,
        run: Run::Suite { folder: "cluster/soak", arguments: &["--smoke"], variables: UNOPTIMISED },
    },
    Step {
        name: "cluster",
        meaning: "brokers and controllers of Klamm and Kafka form clusters",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 114,
        run: Run::Suite { folder: "cluster/mixed", arguments: &[], variables: &[] },
    },
    Step {
        name: "balance",
        meaning: "brokers are added and removed under load and failures, also with nodes of Kafka",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 150,
        run: Run::Suite { folder: "cluster/balance", arguments: &[], variables: &[] },
    },
    Step {
        name: "quorum",
        meaning: "controllers of Klamm and Kafka elect each other and lose no change",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 300,
        run: Run::Suite { folder: "cluster/quorum", arguments: &[], variables: &[] },
    },
    Step {
        name: "migration",
        meaning: "a cluster of Kafka is switched to Klamm and back while clients use it",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 240,
        run: Run::Suite { folder: "cluster/migration", arguments: &[], variables: &[] },
    },
    Step {
        name: "migration-oldest",
        meaning: "the same with the oldest supported release of Kafka",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 120,
        run: Run::Suite { folder: "cluster/migration", arguments: &["--kafka", "3.9.1"], variables: &[] },
    },
    Step {
        name: "history",
        meaning: "what clients see of topics on brokers of Klamm and Kafka while nodes and links fail",
        group: Group::Fixed,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 133,
        run: Run::Suite {
            folder: "cluster/history",
            arguments: &["--nodes", "klamm,kafka,klamm,klamm", "--seconds", "120", "--seed", "4"],
            variables: &[],
        },
    },
    Step {
        name: "mixedfaults",
        meaning: "all replicas equal a model after a mix of operations and faults, with both kinds of quorum",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 130,
        run: Run::Suite { folder: "cluster/mixedfaults", arguments: &[], variables: &[] },
    },
    Step {
        name: "history-secure",
        meaning: "what clients with ACLs see while nodes and links with TLS and SASL fail",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 110,
        run: Run::Suite {
            folder: "cluster/history",
            arguments: &["--secure", "--nodes", "klamm,kafka,klamm,klamm", "--seconds", "90", "--seed", "4"],
            variables: &[],
        },
    },
    Step {
        name: "upgrade",
        meaning: "a cluster of an earlier commit, which the suite builds, is upgraded under load",
        group: Group::Slow,
        needs: &[Need::Python, Need::Klamm],
        seconds: 1800,
        run: Run::Suite { folder: "cluster/upgrade", arguments: &[], variables: &[] },
    },
];
