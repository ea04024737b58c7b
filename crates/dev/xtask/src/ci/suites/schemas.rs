//! The steps for the suites in `interop/schemas`.

use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "registry",
        meaning: "Schema Registries lose no schema while their writer fails, on Klamm and on Kafka",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 90,
        run: Run::Suite { folder: "schemas/registry", arguments: &[], variables: &[] },
    },
    Step {
        name: "schemarules",
        meaning: "the rules of compatibility agree with other implementations of the formats",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 60,
        run: Run::Suite { folder: "schemas/rules", arguments: &[], variables: &[] },
    },
    Step {
        name: "serializers",
        meaning: "Confluent's Python serializers exchange records with the console tools",
        group: Group::Brokers,
        needs: &[Need::Python, Need::Klamm],
        seconds: 30,
        run: Run::Suite { folder: "schemas/serializers", arguments: &[], variables: &[] },
    },
    Step {
        name: "validation",
        meaning: "real producers get errors for records without a schema of the topic",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 20,
        run: Run::Suite { folder: "schemas/validation", arguments: &[], variables: &[] },
    },
];
