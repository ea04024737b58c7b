//! The steps for the suites in `interop/applications`.

use super::variables::UNOPTIMISED;
use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "manual",
        meaning: "the commands and programs of the manual print what its pages show",
        group: Group::Fixed,
        needs: &[Need::Python, Need::Java, Need::Maven, Need::Iproute, Need::Klamm],
        seconds: 120,
        run: Run::Suite { folder: "applications/manual", arguments: &["--quick"], variables: &[] },
    },
    Step {
        name: "manual-servers",
        meaning: "the same for the pages that need PostgreSQL, MinIO or OpenSearch",
        group: Group::Connect,
        needs: &[Need::Python, Need::Java, Need::Maven, Need::Iproute, Need::Klamm],
        seconds: 120,
        run: Run::Suite { folder: "applications/manual", arguments: &["--servers"], variables: &[] },
    },
    Step {
        name: "testing",
        meaning: "the wheel, and the recipes for tests in five languages",
        group: Group::Clients,
        needs: &[Need::Python, Need::Java, Need::Maven, Need::Go, Need::Node, Need::Klamm],
        seconds: 90,
        run: Run::Suite { folder: "applications/testing", arguments: &[], variables: UNOPTIMISED },
    },
    Step {
        name: "course",
        meaning: "the course's project indexes each event once in OpenSearch while its parts are killed",
        group: Group::Connect,
        needs: &[Need::Python, Need::Klamm],
        seconds: 300,
        run: Run::Suite { folder: "applications/course", arguments: &[], variables: UNOPTIMISED },
    },
    Step {
        name: "streams",
        meaning: "Kafka Streams counts words exactly once while instances and brokers are killed",
        group: Group::Connect,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 90,
        run: Run::Suite {
            folder: "applications/streams",
            arguments: &["--kafka", "--kill", "--secure"],
            variables: &[],
        },
    },
    Step {
        name: "streams-group",
        meaning: "the same with group.protocol=streams",
        group: Group::Connect,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 90,
        run: Run::Suite {
            folder: "applications/streams",
            arguments: &["--streams-group", "--kafka", "--kill", "--secure"],
            variables: &[],
        },
    },
    Step {
        name: "streams-switch",
        meaning: "a live streams group continues when Kafka and Klamm take turns on its data",
        group: Group::Connect,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 140,
        run: Run::Suite { folder: "applications/streams", arguments: &["--switch"], variables: &[] },
    },
    Step {
        name: "connect",
        meaning: "Kafka Connect copies a file exactly once while workers and brokers are killed",
        group: Group::Connect,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 125,
        run: Run::Suite {
            folder: "applications/connect",
            arguments: &["--kafka", "--kill", "--secure"],
            variables: &[],
        },
    },
];
