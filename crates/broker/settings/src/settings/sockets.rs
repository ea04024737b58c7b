//! The settings of connections. Kafka: `SocketServerConfigs`.

use std::collections::BTreeMap;

use crate::settings::listeners::pairs;
use crate::settings::values::Values;

/// Limits of sockets. Sizes in bytes; a buffer of -1 is left to the system. Times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SocketSettings {
    pub send_buffer_bytes: i32,
    pub receive_buffer_bytes: i32,
    pub listen_backlog: i32,
    /// Negative = never closed for being idle.
    pub connections_max_idle_ms: i64,
    /// Limits over all listeners.
    pub all_listeners: ListenerLimits,
    /// Limits of single listeners by their names in lower case: `listener.name.<name>.max.connections`,
    /// `....max.connection.creation.rate` and `....socket.request.max.bytes`.
    pub single_listeners: BTreeMap<String, ListenerLimits>,
    pub max_connections_per_ip: i32,
    /// Host and count; `max.connections.per.ip.overrides`.
    pub max_connections_per_ip_overrides: Vec<(String, i32)>,
    /// Maximum memory of all requests that are received or answered; 0 or less = no limit.
    pub queued_max_request_bytes: i64,
    /// Maximum memory of all responses that clients have not read.
    pub queued_max_response_bytes: i64,
    pub connection: ConnectionSettings,
}

/// Limits that can be set for one listener with the prefix `listener.name.<name>.`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerLimits {
    /// Maximum number of connections.
    pub max_connections: i32,
    /// Maximum number of new connections per second.
    pub max_connection_creation_rate: i32,
    /// Maximum size of a request. Kafka has this limit only for all listeners.
    pub request_max_bytes: i32,
}

/// Limits of a single connection; `klamm.*`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionSettings {
    pub max_requests_in_flight: i32,
    pub max_request_bytes_in_flight: i32,
    pub max_unsent_bytes: i32,
    pub authentication_max_ms: i64,
    pub first_request_max_ms: i64,
    pub frame_max_ms: i64,
    pub frame_min_bytes_per_second: i32,
    pub send_stall_max_ms: i64,
}

const MAX_CONNECTIONS: &str = "max.connections";
const MAX_CREATION_RATE: &str = "max.connection.creation.rate";
const REQUEST_MAX_BYTES: &str = "socket.request.max.bytes";

impl SocketSettings {
    pub(super) fn from_values(values: &Values) -> SocketSettings {
        SocketSettings {
            send_buffer_bytes: values.int("socket.send.buffer.bytes"),
            receive_buffer_bytes: values.int("socket.receive.buffer.bytes"),
            listen_backlog: values.int("socket.listen.backlog.size"),
            connections_max_idle_ms: values.long("connections.max.idle.ms"),
            all_listeners: ListenerLimits::of_all(values),
            single_listeners: single_listeners(values),
            max_connections_per_ip: values.int("max.connections.per.ip"),
            max_connections_per_ip_overrides: connection_overrides(values),
            queued_max_request_bytes: values.long("queued.max.request.bytes"),
            queued_max_response_bytes: values.long("klamm.queued.max.response.bytes"),
            connection: ConnectionSettings::from_values(values),
        }
    }

    /// The limits of one listener: its own, else those of all listeners.
    pub fn of_listener(&self, name: &str) -> ListenerLimits {
        self.single_listeners.get(&name.to_lowercase()).copied().unwrap_or(self.all_listeners)
    }
}

impl ListenerLimits {
    fn of_all(values: &Values) -> ListenerLimits {
        ListenerLimits {
            max_connections: values.int(MAX_CONNECTIONS),
            max_connection_creation_rate: values.int(MAX_CREATION_RATE),
            request_max_bytes: values.int(REQUEST_MAX_BYTES),
        }
    }
}

impl ConnectionSettings {
    fn from_values(values: &Values) -> ConnectionSettings {
        ConnectionSettings {
            max_requests_in_flight: values.int("klamm.connection.max.requests.in.flight"),
            max_request_bytes_in_flight: values.int("klamm.connection.max.request.bytes.in.flight"),
            max_unsent_bytes: values.int("klamm.connection.max.unsent.bytes"),
            authentication_max_ms: values.long("klamm.authentication.max.ms"),
            first_request_max_ms: values.long("klamm.first.request.max.ms"),
            frame_max_ms: values.long("klamm.frame.max.ms"),
            frame_min_bytes_per_second: values.int("klamm.frame.min.bytes.per.second"),
            send_stall_max_ms: values.long("klamm.send.stall.max.ms"),
        }
    }
}

/// Whether `name` sets a limit of a single listener.
pub(super) fn is_limit_of_a_listener(name: &str) -> bool {
    listener_limit(name).is_some()
}

/// The listener's name and the property of `listener.name.<name>.<property>`, of those that are limits.
fn listener_limit(name: &str) -> Option<(&str, &str)> {
    let (listener, property) = name.strip_prefix("listener.name.")?.split_once('.')?;
    [MAX_CONNECTIONS, MAX_CREATION_RATE, REQUEST_MAX_BYTES]
        .contains(&property)
        .then_some((listener, property))
}

/// Skips invalid values: dynamic ones are checked when they are set.
fn single_listeners(values: &Values) -> BTreeMap<String, ListenerLimits> {
    let mut limits = BTreeMap::new();
    for (name, text) in values.originals() {
        if let (Some((listener, property)), Ok(count)) = (listener_limit(name), text.trim().parse()) {
            let own = limits.entry(listener.to_lowercase()).or_insert(ListenerLimits::of_all(values));
            match property {
                MAX_CONNECTIONS => own.max_connections = count,
                MAX_CREATION_RATE => own.max_connection_creation_rate = count,
                _ => own.request_max_bytes = count,
            }
        }
    }
    limits
}

/// Skips invalid entries, which `rules` refuses.
fn connection_overrides(values: &Values) -> Vec<(String, i32)> {
    const NAME: &str = "max.connections.per.ip.overrides";
    let entries = pairs(NAME, values.text(NAME).unwrap_or_default()).unwrap_or_default();
    entries.into_iter().filter_map(|(host, count)| Some((host, count.parse().ok()?))).collect()
}
