//! The steps for the suites in `interop/security`.

use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "tls",
        meaning: "principals, constraints of authorities and revocation are as in Java",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 45,
        covers: &["crates/io/transport"],
        run: Run::Suite { folder: "security/tls", arguments: &[], variables: &[] },
    },
    Step {
        name: "security",
        meaning: "real clients and stores of keytool and openssl work with TLS and SASL",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Node, Need::Go, Need::Klamm],
        seconds: 220,
        covers: &[
            "crates/common/security",
            "crates/io/transport",
            "crates/services/assembly/src/security",
            "crates/client/core/src/security",
            "interop/clients/matrix",
        ],
        run: Run::Suite { folder: "security/logins", arguments: &["--part", "clients"], variables: &[] },
    },
    Step {
        name: "security-clusters",
        meaning: "nodes of Kafka and MirrorMaker use TLS and SASL with Klamm",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Node, Need::Go, Need::Klamm],
        seconds: 170,
        covers: &[
            "crates/common/security",
            "crates/io/transport",
            "crates/services/assembly/src/security",
            "crates/broker/server/src/host/peers",
        ],
        run: Run::Suite { folder: "security/logins", arguments: &["--part", "clusters"], variables: &[] },
    },
    Step {
        name: "kerberos",
        meaning: "GSSAPI works with a KDC of MIT Kerberos",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Kerberos],
        seconds: 330,
        covers: &["crates/common/gssapi", "crates/common/security/src/sasl"],
        run: Run::Suite { folder: "security/kerberos", arguments: &[], variables: &[] },
    },
    Step {
        name: "authorization",
        meaning: "rights of every API, and random ACLs, equal those of Kafka",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 90,
        covers: &[
            "crates/common/security/src/acl",
            "crates/broker/node/src/api",
            "crates/broker/node/src/broker",
            "interop/protocol/answers/wire.py",
        ],
        run: Run::Suite { folder: "security/authorization", arguments: &[], variables: &[] },
    },
    Step {
        name: "quotas",
        meaning: "real clients are throttled as by Kafka",
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 80,
        covers: &[
            "crates/common/security/src/quota",
            "crates/common/security/src/token",
            "crates/broker/node/src/api/security",
            "crates/broker/node/src/api/pipeline.rs",
        ],
        run: Run::Suite { folder: "security/quotas", arguments: &[], variables: &[] },
    },
];
