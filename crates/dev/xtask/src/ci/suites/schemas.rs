//! The steps for the suites in `interop/schemas`.

use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "registry",
        meaning: "Schema Registries lose no schema while their writer fails, on Klamm and on Kafka",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 90,
        covers: &[
            "crates/services/registry",
            "crates/io/http",
            "crates/services/assembly/src/registry",
            "src/registry.rs",
        ],
        run: Run::Suite { folder: "schemas/registry", arguments: &[], variables: &[] },
    },
    Step {
        name: "schemarules",
        meaning: "the rules of compatibility agree with other implementations of the formats",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 60,
        covers: &["crates/common/schema"],
        run: Run::Suite { folder: "schemas/rules", arguments: &[], variables: &[] },
    },
    Step {
        name: "serializers",
        meaning: "Confluent's Python serializers exchange records with the console tools",
        needs: &[Need::Python, Need::Klamm],
        seconds: 30,
        covers: &[
            "crates/common/schema",
            "crates/services/registry",
            "crates/client/core/src/registry",
            "crates/admin/record-tools",
        ],
        run: Run::Suite { folder: "schemas/serializers", arguments: &[], variables: &[] },
    },
    Step {
        name: "validation",
        meaning: "real producers get errors for records without a schema of the topic",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 20,
        covers: &[
            "crates/broker/node/src/waiting/schema_lookups",
            "crates/services/assembly/src/registry",
            "crates/common/schema",
        ],
        run: Run::Suite { folder: "schemas/validation", arguments: &[], variables: &[] },
    },
];
