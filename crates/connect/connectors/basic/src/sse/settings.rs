//! The settings of the source for server-sent events.

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Importance, Setting};

/// The header fields that the client writes itself, and that the setting `headers` may not contain.
const RESERVED_FIELDS: [&str; 6] =
    ["host", "connection", "content-length", "transfer-encoding", "last-event-id", "accept-encoding"];

pub const URL: Setting =
    Setting::string("url").required().doc("URL of the event stream, with http:// or https://.");
pub const TOPIC: Setting =
    Setting::string("topic").required().rule(Rule::NotEmpty).doc("Topic for the events.");
pub const EVENT_TYPES: Setting = Setting::list("event.types")
    .default("")
    .doc("Types of the events to send; by default all. An event without a type has the type message.");
pub const HEADERS: Setting = Setting::password("headers")
    .doc("Header fields of the request, one per line, such as Authorization: Bearer TOKEN.");
pub const USER_AGENT: Setting = Setting::string("user.agent")
    .default(concat!("klamm-connect/", env!("CARGO_PKG_VERSION")))
    .rule(Rule::NotEmpty)
    .doc("Value of the header field User-Agent. Some servers require a way to reach the operator in it.");
pub const EVENT_MAX_BYTES: Setting = Setting::int("event.max.bytes")
    .default("1000000")
    .rule(Rule::Range(1, 1 << 30))
    .doc("Maximum size of an event's data.");
pub const ON_OVERSIZED: Setting = Setting::string("behavior.on.oversized.events")
    .default("fail")
    .rule(Rule::OneOfAnyCase(&["fail", "warn"]))
    .doc("What follows an event above event.max.bytes: fail stops the task, warn logs and skips it.");
pub const RETRY_MS: Setting =
    Setting::long("retry.ms").default("1000").at_least(0).importance(Importance::Low).doc(
        "Time between the end of a stream and the next request, until the server sends the field retry.",
    );
pub const IDLE_TIMEOUT_MS: Setting = Setting::int("idle.timeout.ms")
    .default("60000")
    .at_least(1)
    .doc("Maximum time without a byte from the server. After it, the task connects again.");
pub const CONNECTION_TIMEOUT_MS: Setting = Setting::int("connection.timeout.ms")
    .default("30000")
    .at_least(1)
    .importance(Importance::Low)
    .doc("Maximum time for the connection, and again for the head of the response.");
pub const TLS: Setting = Setting::prefix("ssl.").doc("TLS settings, as for Kafka's clients.");

pub const TABLE: &[Setting] = &[
    URL,
    TOPIC,
    EVENT_TYPES,
    HEADERS,
    USER_AGENT,
    EVENT_MAX_BYTES,
    ON_OVERSIZED,
    RETRY_MS,
    IDLE_TIMEOUT_MS,
    CONNECTION_TIMEOUT_MS,
    TLS,
    Setting::password("ssl.keystore.password").doc("Password of the key store."),
    Setting::password("ssl.keystore.key").doc("Private key of the client, as PEM."),
    Setting::password("ssl.key.password").doc("Password of the private key."),
    Setting::password("ssl.truststore.password").doc("Password of the trust store."),
];

/// The fields of [`HEADERS`], or why they are invalid. The reason quotes nothing, because any part may be a secret.
pub fn header_fields(text: &str) -> Result<Vec<(String, String)>, String> {
    let mut fields = Vec::new();
    for (index, line) in text.lines().enumerate() {
        let line = line.trim();
        if line.is_empty() {
            continue;
        }
        let number = index + 1;
        let Some((name, value)) = split_header(line) else {
            return Err(format!("line {number} of headers is not of the form Name: value"));
        };
        if let Some(reserved) = RESERVED_FIELDS.iter().find(|reserved| reserved.eq_ignore_ascii_case(name)) {
            return Err(format!(
                "line {number} of headers sets {reserved}, which only the connector may set"
            ));
        }
        fields.push((name.to_owned(), value.to_owned()));
    }
    Ok(fields)
}

/// Splits `Name: value`. Returns `None` if HTTP does not allow the name or the value.
fn split_header(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once(':')?;
    let value = value.trim();
    let is_token_byte = |byte: u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte);
    let is_valid_name = !name.is_empty() && name.bytes().all(is_token_byte);
    let is_valid_value = !value.contains(char::is_control);
    if is_valid_name && is_valid_value { Some((name, value)) } else { None }
}
