//! The steps for the suites in `interop/protocol`.

use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "golden",
        meaning: "the golden bytes are those that Kafka's classes write",
        group: Group::Fixed,
        needs: &[Need::Java, Need::Maven],
        seconds: 15,
        run: Run::Suite { folder: "protocol/golden", arguments: &[], variables: &[] },
    },
    Step {
        name: "answers",
        meaning: "thousands of responses equal those of Kafka",
        group: Group::Fixed,
        needs: &[Need::Python, Need::Klamm],
        seconds: 40,
        run: Run::Suite { folder: "protocol/answers", arguments: &[], variables: &[] },
    },
    Step {
        name: "configs",
        meaning: "179,000 fields of settings equal those of Kafka",
        group: Group::Brokers,
        needs: &[Need::Python, Need::Klamm],
        seconds: 14,
        run: Run::Suite { folder: "protocol/configs", arguments: &[], variables: &[] },
    },
    Step {
        name: "kafkatests",
        meaning: "Kafka's own integration tests, of which the commit's day selects a part",
        group: Group::Brokers,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Iproute, Need::Klamm],
        seconds: 220,
        run: Run::Suite { folder: "protocol/kafkatests", arguments: &["--ci"], variables: &[] },
    },
    Step {
        name: "hostile",
        meaning: "a normal client is served while others attack",
        group: Group::Clients,
        needs: &[Need::Python, Need::Klamm],
        seconds: 94,
        run: Run::Suite { folder: "protocol/hostile", arguments: &["--ci"], variables: &[] },
    },
    Step {
        name: "hostile-small",
        meaning: "a node that is given 256 MiB stays below that while others attack",
        group: Group::Clients,
        needs: &[Need::Python, Need::Klamm],
        seconds: 97,
        run: Run::Suite {
            folder: "protocol/hostile",
            arguments: &["--ci", "--override", "klamm.memory.max.bytes=268435456"],
            variables: &[],
        },
    },
    Step {
        name: "hostile-secure",
        meaning: "a normal client is served while others attack TLS, SASL and ACLs",
        group: Group::Clients,
        needs: &[Need::Python, Need::Klamm],
        seconds: 45,
        run: Run::Suite { folder: "protocol/hostile", arguments: &["--secure", "--ci"], variables: &[] },
    },
    Step {
        name: "hostile-http",
        meaning: "the registry, the console and Connect's worker serve a normal client while others attack",
        group: Group::Clients,
        needs: &[Need::Python, Need::Klamm],
        seconds: 70,
        run: Run::Suite { folder: "protocol/hostile", arguments: &["--http", "--ci"], variables: &[] },
    },
];
