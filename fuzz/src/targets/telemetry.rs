//! The metrics that clients push, in the format of OpenTelemetry.

use klamm_node::Series;
use klamm_node::api::telemetry::otlp::{self, PushLimits};

use crate::Target;
use crate::allocation::bounded;

pub const TARGET: Target = Target {
    name: "telemetry",
    meaning: "metrics that clients push: within the limits, and valid for Prometheus",
    run,
    seeds,
};

const LIMITS: PushLimits = PushLimits { series_max: 50, bytes_max: 20_000 };

fn run(input: &[u8]) {
    // A name is copied if it is not UTF-8; all else follows the limits.
    bounded(8 * input.len() + (256 << 10), || {
        let Some(push) = otlp::read(input, &|name| !name.starts_with('!'), LIMITS) else { return };
        let series = Vec::from_iter(push.samples.iter().map(|sample| &sample.series));
        assert!(series.len() <= LIMITS.series_max);
        assert!(series.iter().map(|it| it.held_bytes()).sum::<usize>() <= LIMITS.bytes_max);
        assert!(
            series.is_sorted_by(|a, b| (&a.name, &a.labels) < (&b.name, &b.labels)),
            "a series is there twice"
        );
        series.into_iter().for_each(check);
    });
}

fn check(series: &Series) {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    assert!(
        series.name.starts_with("kafka_client_") && is_name(&series.name) && series.value.is_finite(),
        "{series:?}"
    );
    assert!(series.labels.is_sorted_by(|a, b| a.0 < b.0), "{series:?}");
    for (name, value) in &series.labels {
        assert!(is_name(name) && !["client_id", "client_instance_id"].contains(&name.as_str()), "{series:?}");
        assert!((1..=255).contains(&value.len()) && !value.contains(char::is_control), "{series:?}");
    }
}

/// A field of up to 127 bytes.
fn field(number: u8, parts: &[&[u8]]) -> Vec<u8> {
    let content = parts.concat();
    [vec![number << 3 | 2, content.len() as u8], content].concat()
}

/// One metric of each type, with attributes of each type.
fn seeds() -> Vec<Vec<u8>> {
    let number = |field: u8| [&[field << 3 | 1], &1.5_f64.to_le_bytes()[..]].concat();
    let values = [field(1, &[b"orders"]), vec![2 << 3, 1], vec![3 << 3, 7], number(4), field(5, &[])];
    let kinds = [(5, 7), (7, 7), (9, 9), (10, 1), (11, 7)];
    let seed = |((kind, attributes), value): ((u8, u8), Vec<u8>)| {
        let attribute = |number, key: &[u8]| field(number, &[&field(1, &[key]), &field(2, &[&value])]);
        let point = field(1, &[&attribute(attributes, b"topic"), &number(4), &number(5), &number(6)]);
        let metric = field(2, &[&field(1, &[b"org.apache.kafka.a"]), &field(kind, &[&point, &[2 << 3, 1]])]);
        field(1, &[&field(1, &[&attribute(1, b"client_id")]), &field(2, &[&metric])])
    };
    kinds.into_iter().zip(values).map(seed).collect()
}
