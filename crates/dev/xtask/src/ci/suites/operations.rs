//! The steps for the suites in `interop/operations`.

use crate::ci::group::Group;
use crate::ci::needs::Need;
use crate::ci::steps::{Run, Step};

pub const STEPS: &[Step] = &[
    Step {
        name: "metrics",
        meaning: "metrics have the names that Kafka's exporters give them",
        group: Group::Storage,
        needs: &[Need::Python, Need::Klamm],
        seconds: 40,
        run: Run::Suite { folder: "operations/metrics", arguments: &[], variables: &[] },
    },
    Step {
        name: "telemetry",
        meaning: "Java's clients and librdkafka push their metrics, and /metrics shows them",
        group: Group::Storage,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 35,
        run: Run::Suite { folder: "operations/telemetry", arguments: &[], variables: &[] },
    },
    Step {
        name: "monitoring",
        meaning: "alerts fire for their causes, and the metrics of rules and dashboard exist",
        group: Group::Storage,
        needs: &[Need::Python, Need::Klamm],
        seconds: 70,
        run: Run::Suite { folder: "operations/monitoring", arguments: &[], variables: &[] },
    },
    Step {
        name: "health",
        meaning: "broken clusters name their causes, and a healthy one does not warn",
        group: Group::Storage,
        needs: &[Need::Python, Need::Iproute, Need::Klamm],
        seconds: 270,
        run: Run::Suite { folder: "operations/health", arguments: &[], variables: &[] },
    },
    Step {
        name: "deployment",
        meaning: "the image, the compose files, the guide and the Helm chart work, and lose no record",
        group: Group::Slow,
        needs: &[Need::Python, Need::Iproute, Need::Fakeroot, Need::Klamm],
        seconds: 530,
        run: Run::Suite { folder: "operations/deployment", arguments: &[], variables: &[] },
    },
    Step {
        name: "chart",
        meaning: "the chart as a dependency, with the rules of Argo CD and OpenShift, and changed after its installation",
        group: Group::Slow,
        needs: &[Need::Python, Need::Iproute, Need::Fakeroot, Need::Klamm],
        seconds: 900,
        run: Run::Suite { folder: "operations/deployment", arguments: &["--chart"], variables: &[] },
    },
    Step {
        name: "release",
        meaning: "one command makes a complete release, and its check finds damaged ones",
        group: Group::Slow,
        needs: &[Need::Python, Need::Node, Need::Fakeroot, Need::Klamm],
        seconds: 240,
        run: Run::Suite { folder: "operations/release", arguments: &[], variables: &[] },
    },
    Step {
        name: "console",
        meaning: "the web console works in Chromium, also while a node fails",
        group: Group::Connect,
        needs: &[Need::Node, Need::Chromium, Need::Klamm],
        seconds: 310,
        run: Run::Suite { folder: "operations/console", arguments: &[], variables: &[] },
    },
    Step {
        name: "site",
        meaning: "the manual's tables fit a window, and its search finds settings first",
        group: Group::Connect,
        needs: &[Need::Node, Need::Chromium, Need::Python],
        seconds: 60,
        run: Run::Suite { folder: "applications/site", arguments: &[], variables: &[] },
    },
    Step {
        name: "cli",
        meaning: "command line tools print what Kafka's print",
        group: Group::Storage,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 420,
        run: Run::Suite {
            folder: "operations/cli",
            arguments: &["--ways", "ours-klamm,ours-jvm/3"],
            variables: &[],
        },
    },
    Step {
        name: "cli-jvm",
        meaning: "Kafka's command line tools print the same on Klamm as on Kafka",
        group: Group::Storage,
        needs: &[Need::Java, Need::Maven, Need::Python, Need::Klamm],
        seconds: 400,
        run: Run::Suite {
            folder: "operations/cli",
            arguments: &["--ways", "jvm-klamm/8,jvm-jvm/24"],
            variables: &[],
        },
    },
];
