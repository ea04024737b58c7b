//! The steps for the suites in `interop/storage`.

use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

const TIERED_NEEDS: &[Need] = &[Need::Java, Need::Maven, Need::Python, Need::Klamm];

pub const STEPS: &[Step] = &[
    Step {
        name: "dumplog",
        meaning: "Kafka's dump-log reads every file",
        group: Group::Storage,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 42,
        run: Run::Suite { folder: "storage/dumplog", arguments: &[], variables: &[] },
    },
    Step {
        name: "faults",
        meaning: "full, failing and hanging disks affect only their own partitions",
        group: Group::Fixed,
        needs: &[Need::Python, Need::Mkfs, Need::Klamm],
        seconds: 34,
        run: Run::Suite { folder: "storage/faults", arguments: &[], variables: &[] },
    },
    Step {
        name: "logdirs",
        meaning: "log directories of three brokers fail while replicas move, and nothing acknowledged is lost",
        group: Group::Fixed,
        needs: &[Need::Python, Need::Klamm],
        seconds: 20,
        run: Run::Suite { folder: "storage/logdirs", arguments: &[], variables: &[] },
    },
    Step {
        name: "kill9",
        meaning: "nothing acknowledged is lost by kill -9",
        group: Group::Fixed,
        needs: &[Need::Python, Need::Klamm],
        seconds: 34,
        run: Run::Suite { folder: "storage/kill9", arguments: &["--cycles", "8"], variables: &[] },
    },
    Step {
        name: "power",
        meaning: "nothing acknowledged with klamm.durability=commit is lost when all nodes lose power",
        group: Group::Fixed,
        needs: &[Need::Python, Need::Mkfs, Need::Klamm],
        seconds: 20,
        run: Run::Suite { folder: "storage/power", arguments: &["--cycles", "4"], variables: &[] },
    },
    Step {
        name: "bothways",
        meaning: "Klamm and Kafka open each other's data directories",
        group: Group::Storage,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 219,
        run: Run::Suite { folder: "storage/bothways", arguments: &["--quick"], variables: &[] },
    },
    Step {
        name: "compaction",
        meaning: "Klamm and Kafka compact the same logs with the same result",
        group: Group::Storage,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 61,
        run: Run::Suite { folder: "storage/compaction", arguments: &[], variables: &[] },
    },
    Step {
        name: "tiered-switch",
        meaning: "a cluster with tiered topics is switched from Kafka to Klamm and back",
        group: Group::Storage,
        needs: TIERED_NEEDS,
        seconds: 300,
        run: Run::Suite { folder: "storage/tiered", arguments: &["switch"], variables: &[] },
    },
    Step {
        name: "tiered-kills",
        meaning: "kills of nodes and of MinIO lose no record and leave no orphan in the bucket",
        group: Group::Storage,
        needs: TIERED_NEEDS,
        seconds: 290,
        run: Run::Suite { folder: "storage/tiered", arguments: &["kills"], variables: &[] },
    },
    Step {
        name: "tiered-faults",
        meaning: "consumers wait and producers continue while MinIO fails, and the log names the remedy",
        group: Group::Storage,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Node, Need::Klamm],
        seconds: 300,
        run: Run::Suite { folder: "storage/tiered", arguments: &["faults", "client"], variables: &[] },
    },
    Step {
        name: "tiered-restore",
        meaning: "a lost cluster is restored from its bucket, an earlier version's, and Kafka's directory",
        group: Group::Storage,
        needs: TIERED_NEEDS,
        seconds: 180,
        run: Run::Suite { folder: "storage/tiered", arguments: &["restore", "upgrade"], variables: &[] },
    },
    Step {
        name: "tiered-disaster",
        meaning: "producers, Streams and a connector lose all nodes, and skip nothing after a restore",
        group: Group::Storage,
        needs: TIERED_NEEDS,
        seconds: 90,
        run: Run::Suite { folder: "storage/tiered", arguments: &["disaster"], variables: &[] },
    },
    Step {
        name: "tiered-undo",
        meaning: "restores to random times of a history with mistakes and kills agree with a ledger",
        group: Group::Storage,
        needs: TIERED_NEEDS,
        seconds: 120,
        run: Run::Suite { folder: "storage/tiered", arguments: &["undo"], variables: &[] },
    },
];
