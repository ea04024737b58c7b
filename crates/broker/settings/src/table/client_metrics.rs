//! Client-metrics properties. Kafka: `ClientMetricsConfigs`.

use klamm_config::definition::{Definition, int, list};

pub(super) const ROWS: &[Definition] = &[
    int("interval.ms", 300_000).works("Interval at which a client pushes its metrics."),
    list("match", "").works(
        "Clients that are selected: `property=regex` entries that must all match; empty selects every client.",
    ),
    list("metrics", "")
        .works("Prefixes of the metrics that clients push; `*` selects all, empty selects none."),
];
