//! The steps for the suites in `interop/connect`.

use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "connect-worker",
        meaning: "the worker next to Java's: REST, handover, change capture with kills, logins",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 200,
        covers: &[
            "crates/connect",
            "crates/connect-worker",
            "crates/connect-runtime",
            "crates/connect-api",
            "crates/access",
        ],
        run: Run::Suite { folder: "connect/worker", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-herder",
        meaning: "groups of workers, and tasks, with a broker",
        needs: &[Need::Java, Need::Maven, Need::Klamm],
        seconds: 40,
        covers: &["crates/connect-worker", "crates/connect-runtime"],
        run: Run::Suite { folder: "connect/herder", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-formats",
        meaning: "converters and transforms equal Java's on generated cases",
        needs: &[Need::Java, Need::Maven],
        seconds: 120,
        covers: &["crates/connect-converters", "crates/connect-transforms", "crates/connect-api"],
        run: Run::Suite { folder: "connect/formats", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-postgres",
        meaning: "the PostgreSQL sink and change capture with a real server",
        needs: &[Need::Python],
        seconds: 25,
        covers: &["crates/connect-postgres", "crates/connect-debezium"],
        run: Run::Suite { folder: "connect/postgres", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-debezium",
        meaning: "change events equal Debezium's on a second slot",
        needs: &[Need::Java, Need::Maven, Need::Python],
        seconds: 90,
        covers: &["crates/connect-debezium"],
        run: Run::Suite { folder: "connect/debezium", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-search",
        meaning: "the search sinks with OpenSearch",
        needs: &[],
        seconds: 60,
        covers: &["crates/connect-basic"],
        run: Run::Suite { folder: "connect/search", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-s3",
        meaning: "the S3 sink with MinIO",
        needs: &[Need::Python],
        seconds: 25,
        covers: &["crates/connect-s3"],
        run: Run::Suite { folder: "connect/s3", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-mirror",
        meaning: "MirrorMaker 2 between two clusters, and its handover to and from Java's",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 200,
        covers: &["crates/connect-mirror"],
        run: Run::Suite { folder: "connect/mirror", arguments: &[], variables: &[] },
    },
    Step {
        name: "connect-examples",
        meaning: "the pipelines of examples/connect",
        needs: &[Need::Klamm],
        seconds: 110,
        covers: &["examples/connect", "examples/processes.sh"],
        run: Run::Suite { folder: "connect/examples", arguments: &[], variables: &[] },
    },
];
