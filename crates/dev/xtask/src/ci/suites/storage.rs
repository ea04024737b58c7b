//! The steps for the suites in `interop/storage`.

use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

const TIERED_NEEDS: &[Need] = &[Need::Java, Need::Maven, Need::Python, Need::Klamm];

pub const STEPS: &[Step] = &[
    Step {
        name: "dumplog",
        meaning: "Kafka's dump-log reads every file",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 42,
        covers: &["crates/broker/log", "crates/broker/raft", "crates/broker/metadata"],
        run: Run::Suite { folder: "storage/dumplog", arguments: &[], variables: &[] },
    },
    Step {
        name: "faults",
        meaning: "full, failing and hanging disks affect only their own partitions",
        needs: &[Need::Python, Need::Mkfs, Need::Klamm],
        seconds: 34,
        covers: &[
            "crates/broker/log",
            "crates/broker/node/src/partitions",
            "crates/broker/node/src/lifecycle",
        ],
        run: Run::Suite { folder: "storage/faults", arguments: &[], variables: &[] },
    },
    Step {
        name: "logdirs",
        meaning: "log directories of three brokers fail while replicas move, and nothing acknowledged is lost",
        needs: &[Need::Python, Need::Klamm],
        seconds: 20,
        covers: &[
            "crates/broker/log",
            "crates/broker/replica",
            "crates/broker/node/src/partitions",
            "crates/broker/node/src/replication",
        ],
        run: Run::Suite { folder: "storage/logdirs", arguments: &[], variables: &[] },
    },
    Step {
        name: "kill9",
        meaning: "nothing acknowledged is lost by kill -9",
        needs: &[Need::Python, Need::Klamm],
        seconds: 34,
        covers: &["crates/broker/log", "crates/broker/coordinator", "crates/broker/node/src/partitions"],
        run: Run::Suite { folder: "storage/kill9", arguments: &["--cycles", "8"], variables: &[] },
    },
    Step {
        name: "power",
        meaning: "nothing acknowledged with klamm.durability=commit is lost when all nodes lose power",
        needs: &[Need::Python, Need::Mkfs, Need::Klamm],
        seconds: 20,
        covers: &[
            "crates/broker/log",
            "crates/broker/replica",
            "crates/broker/node/src/partitions",
            "src/prepare.rs",
        ],
        run: Run::Suite { folder: "storage/power", arguments: &["--cycles", "4"], variables: &[] },
    },
    Step {
        name: "bothways",
        meaning: "Klamm and Kafka open each other's data directories",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 219,
        covers: &[
            "crates/broker/log",
            "crates/common/records",
            "crates/broker/coordinator",
            "crates/broker/metadata",
            "interop/protocol/answers",
        ],
        run: Run::Suite { folder: "storage/bothways", arguments: &["--quick"], variables: &[] },
    },
    Step {
        name: "compaction",
        meaning: "Klamm and Kafka compact the same logs with the same result",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 61,
        covers: &["crates/broker/log/src/cleaner", "crates/common/records"],
        run: Run::Suite { folder: "storage/compaction", arguments: &[], variables: &[] },
    },
    Step {
        name: "tiered-switch",
        meaning: "a cluster with tiered topics is switched from Kafka to Klamm and back",
        needs: TIERED_NEEDS,
        seconds: 300,
        covers: &[
            "crates/broker/tiered",
            "crates/io/object-store/src/directory",
            "crates/broker/node/src/tiering",
        ],
        run: Run::Suite { folder: "storage/tiered", arguments: &["switch"], variables: &[] },
    },
    Step {
        name: "tiered-kills",
        meaning: "kills of nodes and of MinIO lose no record and leave no orphan in the bucket",
        needs: TIERED_NEEDS,
        seconds: 290,
        covers: &[
            "crates/broker/tiered",
            "crates/io/object-store",
            "crates/io/object-store-requests",
            "crates/broker/node/src/tiering",
        ],
        run: Run::Suite { folder: "storage/tiered", arguments: &["kills"], variables: &[] },
    },
    Step {
        name: "tiered-faults",
        meaning: "consumers wait and producers continue while MinIO fails, and the log names the remedy",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Node, Need::Klamm],
        seconds: 300,
        covers: &[
            "crates/broker/tiered",
            "crates/io/object-store",
            "crates/broker/node/src/partitions/remote",
            "src/dev/tiered.rs",
        ],
        run: Run::Suite { folder: "storage/tiered", arguments: &["faults", "client"], variables: &[] },
    },
    Step {
        name: "tiered-restore",
        meaning: "a lost cluster is restored from its bucket, an earlier version's, and Kafka's directory",
        needs: TIERED_NEEDS,
        seconds: 110,
        covers: &[
            "crates/broker/tiered",
            "crates/broker/node/src/tiering",
            "crates/admin/operations/src/restore",
            "crates/admin/cli/src/commands/restore",
        ],
        run: Run::Suite { folder: "storage/tiered", arguments: &["restore", "upgrade"], variables: &[] },
    },
    Step {
        name: "tiered-disaster",
        meaning: "producers, Streams and a connector lose all nodes, and skip nothing after a restore",
        needs: TIERED_NEEDS,
        seconds: 90,
        covers: &[
            "crates/broker/tiered/src/backup",
            "crates/broker/tiered/src/restore",
            "crates/broker/node/src/tiering/backup",
            "crates/admin/operations/src/restore",
            "crates/admin/cli/src/commands/restore",
        ],
        run: Run::Suite { folder: "storage/tiered", arguments: &["disaster"], variables: &[] },
    },
];
