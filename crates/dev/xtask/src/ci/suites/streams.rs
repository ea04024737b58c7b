//! The steps for the suites in `interop/streams`.

use super::variables::UNOPTIMISED;
use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "streams-results",
        meaning: "klamm-streams has the results of Kafka Streams in generated scenarios",
        group: Group::Connect,
        needs: &[Need::Java, Need::Maven],
        seconds: 60,
        run: Run::Suite { folder: "streams/differential", arguments: &["--quick"], variables: &[] },
    },
    Step {
        name: "streams-handover",
        meaning: "an application passes between Java and Rust, and its instances are killed",
        group: Group::Connect,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 190,
        run: Run::Suite {
            folder: "streams/handover",
            arguments: &[
                "handover",
                "kills",
                "tail",
                "start",
                "bad-record",
                "queries",
                "upgrade",
                "restarts",
                "older-kafka",
            ],
            variables: UNOPTIMISED,
        },
    },
    Step {
        name: "streams-bench",
        meaning: "the benchmark of klamm-streams runs, and its results equal Java's",
        group: Group::Slow,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 260,
        run: Run::Suite { folder: "streams/bench", arguments: &["--quick"], variables: UNOPTIMISED },
    },
];
