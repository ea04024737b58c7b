//! Options of a connection.

use std::time::Duration;

use crate::runtime::clock::bound;

/// Options of a connection.
#[derive(Clone, Debug)]
pub struct ConnectionOptions {
    pub client_id: String,
    /// Maximum time for the TCP connection, TLS, the exchange of versions and SASL
    /// (Kafka: `socket.connection.setup.timeout.ms`).
    pub setup_timeout: Duration,
    /// Maximum time for each response (Kafka: `request.timeout.ms`).
    pub request_timeout: Duration,
    /// Maximum time without requests; then the client closes the connection before the broker does
    /// (Kafka: `connections.max.idle.ms`).
    pub idle_max: Duration,
    /// Size of the socket's buffer; `None`: the default of the operating system.
    pub send_buffer_bytes: Option<u32>,
    pub receive_buffer_bytes: Option<u32>,
}

impl ConnectionOptions {
    /// Limits the durations, so that they can be added to a time.
    pub(crate) fn bounded(mut self) -> ConnectionOptions {
        bound([&mut self.setup_timeout, &mut self.request_timeout, &mut self.idle_max]);
        self
    }
}

impl Default for ConnectionOptions {
    fn default() -> ConnectionOptions {
        ConnectionOptions {
            client_id: "klamm".to_owned(),
            setup_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(30),
            idle_max: Duration::from_secs(540),
            send_buffer_bytes: None,
            receive_buffer_bytes: None,
        }
    }
}
