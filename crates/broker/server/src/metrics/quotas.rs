//! Rates and throttle times of the clients with quotas. Kafka's beans are `kafka.server:type=Produce,user=...,client-id=...`.

use klamm_security::quota::{QuotaKind, UsageMetrics};

use super::text::Text;

/// Maximum number of clients that are shown for each kind of quota, because clients choose their ids.
const CLIENTS_MAX: usize = 1_000;
/// Maximum length of the client ids that are shown.
const CLIENT_ID_MAX: usize = 255;

/// Attribute of the beans, help, and the kinds that have it.
const ATTRIBUTES: [(&str, &str, &[QuotaKind]); 4] = [
    ("byte_rate", "Bytes per second of a client with a quota.", &[QuotaKind::Produce, QuotaKind::Fetch]),
    (
        "request_time",
        "Time for the requests of a client with a quota, in percent of a thread.",
        &[QuotaKind::Request],
    ),
    (
        "mutation_rate",
        "Partitions per second that a client with a quota creates and deletes.",
        &[QuotaKind::ControllerMutation],
    ),
    (
        THROTTLE_TIME,
        "Mean throttle time of a client's throttled requests in the last minute, in ms.",
        &QuotaKind::ALL,
    ),
];
const THROTTLE_TIME: &str = "throttle_time";

pub fn write(text: &mut Text, usage: Vec<UsageMetrics>) {
    let usage = busiest(usage);
    for (attribute, help, kinds) in ATTRIBUTES {
        let value = |of: &UsageMetrics| if attribute == THROTTLE_TIME { of.throttle_ms } else { of.rate };
        let clients = || usage.iter().filter(|of| kinds.contains(&of.kind));
        let name = format!("kafka_server_quota_{attribute}");
        let mut family = text.gauge(&name, help);
        for of in clients() {
            let mut labels = labels(of, "clientId");
            labels.push(("resource", resource(of.kind)));
            family.add(&labels, value(of));
        }
        for of in clients() {
            let name = format!("kafka_server_{}_{attribute}", resource(of.kind));
            text.bean_sample(&name, &labels(of, "client_id"), value(of));
        }
    }
}

/// The clients with the highest rates.
fn busiest(mut usage: Vec<UsageMetrics>) -> Vec<UsageMetrics> {
    usage.retain(|of| of.sharing.client_id.len() <= CLIENT_ID_MAX);
    usage.sort_by(|a, b| a.kind.cmp(&b.kind).then(b.rate.total_cmp(&a.rate)));
    usage
        .chunk_by(|a, b| a.kind == b.kind)
        .flat_map(|of_kind| of_kind.iter().take(CLIENTS_MAX))
        .cloned()
        .collect()
}

/// A bean has no property for an empty name.
fn labels<'a>(of: &'a UsageMetrics, client_id: &'a str) -> Vec<(&'a str, &'a str)> {
    let labels = [(client_id, &*of.sharing.client_id), ("user", &*of.sharing.user)];
    labels.into_iter().filter(|(_, name)| !name.is_empty()).collect()
}

fn resource(kind: QuotaKind) -> &'static str {
    match kind {
        QuotaKind::Produce => "Produce",
        QuotaKind::Fetch => "Fetch",
        QuotaKind::Request => "Request",
        QuotaKind::ControllerMutation => "ControllerMutation",
    }
}

#[cfg(test)]
mod tests {
    use klamm_security::quota::Sharing;

    use super::*;
    use crate::metrics::text::Format;

    #[test]
    fn the_busiest_clients_of_each_kind_are_shown() {
        let of = |kind, user: &str, client_id: &str, rate| UsageMetrics {
            kind,
            sharing: Sharing { user: user.into(), client_id: client_id.into() },
            rate,
            throttle_ms: 7.0,
        };
        let mut usage: Vec<_> =
            (0..2_000).map(|at| of(QuotaKind::Produce, "", &at.to_string(), at.into())).collect();
        usage.push(of(QuotaKind::Request, "alice", "", 0.5));
        let mut text = Text::new(Format::Prometheus);
        write(&mut text, usage);
        let text = text.finish();
        assert_eq!(text.lines().filter(|line| !line.starts_with('#')).count(), 2 * (CLIENTS_MAX + 1));
        for line in [
            r#"kafka_server_quota_byte_rate{clientId="1999",resource="Produce"} 1999"#,
            r#"kafka_server_quota_request_time{user="alice",resource="Request"} 0.5"#,
            r#"kafka_server_quota_throttle_time{user="alice",resource="Request"} 7"#,
        ] {
            assert!(text.contains(line), "{line}");
        }
    }
}
