//! The metrics that clients have pushed (KIP-714), and those of the receiver.
//!
//! Every family is a gauge, also those whose names end with `_total`: clients may disagree about the type of a name, and
//! a family with two types would fail the whole scrape.

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_node::{Series, TelemetryMetrics};

use super::rates::Rates;
use super::text::Text;

/// Kafka's `client-metrics`, without those for single clients.
pub fn write_of_kafka(text: &mut Text, telemetry: &TelemetryMetrics, rates: &mut Rates, now: Mono) {
    const RATE: &str = "kafka_server_client_metrics_unknown_subscription_request_rate";
    let help = "Pushes for a subscription that has changed.";
    let count = telemetry.counts.unknown_subscriptions;
    text.number(
        "kafka_server_client_metrics_instance_count",
        "Clients that have asked or pushed lately.",
        telemetry.instances,
    );
    text.number("kafka_server_client_metrics_unknown_subscription_request_count", help, count);
    text.number(RATE, "The same per second.", rates.per_second(RATE, count, now));
}

pub fn write(text: &mut Text, telemetry: &TelemetryMetrics) {
    let ids = Vec::from_iter(telemetry.clients.iter().map(|client| client.identity.instance_id.to_string()));
    write_receiver(text, telemetry);
    let mut info = text.gauge("klamm_telemetry_client_info", "A client that has pushed metrics.");
    let mut families: BTreeMap<&str, Vec<(usize, &Series)>> = BTreeMap::new();
    for (number, client) in telemetry.clients.iter().enumerate() {
        let it = &client.identity;
        let labels = [
            ("client_id", &it.client_id),
            ("client_instance_id", &ids[number]),
            ("client_software_name", &it.software_name),
            ("client_software_version", &it.software_version),
            ("client_source_address", &it.address),
            ("principal", &it.principal),
        ];
        info.add(&labels.map(|(name, value)| (name, value.as_str())), 1);
        client
            .series
            .iter()
            .for_each(|series| families.entry(&series.name).or_default().push((number, series)));
    }
    for (name, all) in families {
        let mut family = text.gauge(name, "Pushed by clients.");
        for (number, series) in all {
            let client_id = &telemetry.clients[number].identity.client_id;
            let mut labels = vec![("client_id", client_id.as_str()), ("client_instance_id", &ids[number])];
            labels.extend(series.labels.iter().map(|(name, value)| (name.as_str(), value.as_str())));
            family.add(&labels, series.value);
        }
    }
}

fn write_receiver(text: &mut Text, telemetry: &TelemetryMetrics) {
    let series: usize = telemetry.clients.iter().map(|client| client.series.len()).sum();
    text.number("klamm_telemetry_series", "Series of all clients.", series);
    text.number("klamm_telemetry_memory_bytes", "Memory of these series.", telemetry.bytes);
    let counts = telemetry.counts;
    for (name, help, count) in [
        ("klamm_telemetry_pushes", "Pushes whose metrics were read.", counts.pushes),
        (
            "klamm_telemetry_invalid_pushes",
            "Pushes that were damaged, or too large after decompression.",
            counts.invalid_pushes,
        ),
        (
            "klamm_telemetry_throttled_requests",
            "Requests that came before their interval was over.",
            counts.throttled_requests,
        ),
        ("klamm_telemetry_dropped_series", "Data points that exceeded a limit.", counts.dropped_series),
    ] {
        text.total(name, help, count);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use klamm_base::Uuid;
    use klamm_node::{ClientIdentity, ClientSeries};

    use super::*;
    use crate::metrics::text::Format;

    #[test]
    fn clients_share_families_and_their_texts_are_escaped() {
        let client = |number, client_id: &str| {
            let (instance_id, client_id) = (Uuid::from_halves(0, number), client_id.to_owned());
            let series = |name: &str| Series {
                name: name.to_owned(),
                labels: vec![("topic".to_owned(), "\\".to_owned())],
                value: 1.5,
            };
            ClientSeries {
                identity: Arc::new(ClientIdentity { instance_id, client_id, ..ClientIdentity::default() }),
                series: Arc::new(vec![series("kafka_client_a"), series("kafka_client_a_total")]),
            }
        };
        let clients = vec![client(1, "x"), client(2, "\"} 9")];
        let mut text = Text::new(Format::OpenMetrics);
        write(&mut text, &TelemetryMetrics { clients, ..TelemetryMetrics::default() });
        let text = text.finish();
        let lines = Vec::from_iter(
            text.lines().filter(|line| line.contains("kafka_client_a") && !line.contains("HELP")),
        );
        let expected = [
            "# TYPE kafka_client_a gauge",
            r#"kafka_client_a{client_id="x",client_instance_id="AAAAAAAAAAAAAAAAAAAAAQ",topic="\\"} 1.5"#,
            r#"kafka_client_a{client_id="\"} 9",client_instance_id="AAAAAAAAAAAAAAAAAAAAAg",topic="\\"} 1.5"#,
            "# TYPE kafka_client_a_total gauge",
        ];
        assert_eq!((&lines[..4], lines.len()), (&expected[..], 6));
    }
}
