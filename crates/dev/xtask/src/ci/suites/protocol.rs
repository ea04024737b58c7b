//! The steps for the suites in `interop/protocol`.

use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "golden",
        meaning: "the golden bytes are those that Kafka's classes write",
        needs: &[Need::Java, Need::Maven],
        seconds: 5,
        covers: &["crates/common/wire", "crates/common/wire-derive", "crates/broker/metadata/src/records"],
        run: Run::Suite { folder: "protocol/golden", arguments: &[], variables: &[] },
    },
    Step {
        name: "answers",
        meaning: "thousands of responses equal those of Kafka",
        needs: &[Need::Python, Need::Klamm],
        seconds: 11,
        covers: &[
            "crates/broker/node/src/api",
            "crates/broker/metadata",
            "crates/broker/coordinator",
            "crates/common/java",
            "crates/common/security",
        ],
        run: Run::Suite { folder: "protocol/answers", arguments: &[], variables: &[] },
    },
    Step {
        name: "configs",
        meaning: "179,000 fields of settings equal those of Kafka",
        needs: &[Need::Python, Need::Klamm],
        seconds: 14,
        covers: &[
            "crates/common/config",
            "crates/broker/settings",
            "crates/broker/node/src/api/config",
            "crates/common/java",
            "crates/broker/metadata",
        ],
        run: Run::Suite { folder: "protocol/configs", arguments: &[], variables: &[] },
    },
    Step {
        name: "kafkatests",
        meaning: "Kafka's own integration tests, of which the commit's day selects a part",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Iproute, Need::Klamm],
        seconds: 220,
        covers: &[
            "crates/broker/node",
            "crates/broker/metadata",
            "crates/broker/coordinator",
            "crates/broker/replica",
            "crates/common/security",
            "crates/broker/server",
            "crates/services/assembly",
            "crates/common/config",
            "crates/broker/settings",
        ],
        run: Run::Suite { folder: "protocol/kafkatests", arguments: &["--ci"], variables: &[] },
    },
    Step {
        name: "hostile",
        meaning: "a normal client is served while others attack",
        needs: &[Need::Python, Need::Klamm],
        seconds: 94,
        covers: &[
            "crates/broker/server",
            "crates/common/base",
            "crates/io/http",
            "crates/common/records/src/codec",
            "crates/common/records/src/validate",
            "interop/protocol/answers/wire.py",
        ],
        run: Run::Suite { folder: "protocol/hostile", arguments: &["--ci"], variables: &[] },
    },
    Step {
        name: "hostile-small",
        meaning: "a node that is given 256 MiB stays below that while others attack",
        needs: &[Need::Python, Need::Klamm],
        seconds: 97,
        covers: &["crates/broker/settings/src/settings/limits"],
        run: Run::Suite {
            folder: "protocol/hostile",
            arguments: &["--ci", "--override", "klamm.memory.max.bytes=268435456"],
            variables: &[],
        },
    },
    Step {
        name: "hostile-secure",
        meaning: "a normal client is served while others attack TLS, SASL and ACLs",
        needs: &[Need::Python, Need::Klamm],
        seconds: 45,
        covers: &[
            "crates/broker/server/src/connection",
            "crates/io/transport",
            "crates/services/assembly/src/security",
        ],
        run: Run::Suite { folder: "protocol/hostile", arguments: &["--secure", "--ci"], variables: &[] },
    },
    Step {
        name: "hostile-http",
        meaning: "the registry, the console and Connect's worker serve a normal client while others attack",
        needs: &[Need::Python, Need::Klamm],
        seconds: 70,
        covers: &["crates/io/http", "crates/connect/worker/src/rest", "crates/services/registry/src/service"],
        run: Run::Suite { folder: "protocol/hostile", arguments: &["--http", "--ci"], variables: &[] },
    },
];
