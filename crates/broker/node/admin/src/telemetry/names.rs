//! Makes the texts of clients fit for Prometheus, where one invalid line fails the whole scrape.

/// Begins the name of every metric of a client, so that none can pass for one of the broker.
const PREFIX: &str = "kafka_client_";
/// Begins the names of KIP-714's standard metrics.
const STANDARD_PREFIX: &str = "org.apache.kafka.";
/// Labels that the broker sets.
const OWN_LABELS: [&str; 2] = ["client_id", "client_instance_id"];

/// Maximum length of a name, and of the value of a label.
pub const TEXT_BYTES_MAX: usize = 255;

/// `org.apache.kafka.producer.record.send.total` becomes `kafka_client_producer_record_send_total`.
pub fn metric_name(name: &str) -> String {
    PREFIX.chars().chain(plain(name.strip_prefix(STANDARD_PREFIX).unwrap_or(name))).collect()
}

/// `None` for a name without letters, and for those that the broker sets. Prometheus reserves leading underscores.
pub fn label_name(name: &str) -> Option<String> {
    let name: String = plain(name).skip_while(|c| !c.is_ascii_alphabetic()).collect();
    (!name.is_empty() && !OWN_LABELS.contains(&name.as_str())).then_some(name)
}

/// Cuts a text to the maximum length, and replaces its control characters.
pub fn label_value(text: &str) -> String {
    let text = &text[..text.floor_char_boundary(TEXT_BYTES_MAX)];
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}

fn plain(name: &str) -> impl Iterator<Item = char> {
    name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' })
}
