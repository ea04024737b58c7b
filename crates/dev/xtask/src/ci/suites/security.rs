//! The steps for the suites in `interop/security`.

use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "tls",
        meaning: "principals, constraints of authorities and revocation are as in Java",
        group: Group::Clients,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 45,
        run: Run::Suite { folder: "security/tls", arguments: &[], variables: &[] },
    },
    Step {
        name: "security",
        meaning: "real clients and stores of keytool and openssl work with TLS and SASL",
        group: Group::Clients,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Node, Need::Go, Need::Klamm],
        seconds: 220,
        run: Run::Suite { folder: "security/logins", arguments: &["--part", "clients"], variables: &[] },
    },
    Step {
        name: "security-clusters",
        meaning: "nodes of Kafka and MirrorMaker use TLS and SASL with Klamm",
        group: Group::Clients,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Node, Need::Go, Need::Klamm],
        seconds: 170,
        run: Run::Suite { folder: "security/logins", arguments: &["--part", "clusters"], variables: &[] },
    },
    Step {
        name: "kerberos",
        meaning: "GSSAPI works with a KDC of MIT Kerberos",
        group: Group::Slow,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Kerberos],
        seconds: 330,
        run: Run::Suite { folder: "security/kerberos", arguments: &[], variables: &[] },
    },
    Step {
        name: "authorization",
        meaning: "rights of every API, and random ACLs, equal those of Kafka",
        group: Group::Clients,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 90,
        run: Run::Suite { folder: "security/authorization", arguments: &[], variables: &[] },
    },
    Step {
        name: "audit",
        meaning: "each change, login and use of a topic gives one valid event without secrets",
        group: Group::Clients,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 60,
        run: Run::Suite { folder: "security/audit", arguments: &[], variables: &[] },
    },
    Step {
        name: "quotas",
        meaning: "real clients are throttled as by Kafka",
        group: Group::Clients,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 80,
        run: Run::Suite { folder: "security/quotas", arguments: &[], variables: &[] },
    },
];
