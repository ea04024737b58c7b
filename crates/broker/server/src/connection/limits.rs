//! Limits of one connection.

use std::time::Duration;

use klamm_settings::SocketSettings;

/// No limit. Short enough to be added to any `Instant`.
const NEVER: Duration = Duration::from_secs(30 * 365 * 24 * 3600);

/// Limits of one connection.
#[derive(Clone, Copy, Debug)]
pub struct ConnectionLimits {
    /// `socket.request.max.bytes`, of the listener if it has its own.
    pub frame_bytes_max: usize,
    /// The same until the client has authenticated itself with SASL.
    pub unauthenticated_frame_bytes_max: usize,
    /// `klamm.authentication.max.ms`
    pub authentication_max: Duration,
    /// `connections.max.idle.ms`
    pub idle_max: Duration,
    /// `klamm.connection.max.requests.in.flight`; further requests stay in the socket.
    pub in_flight_max: usize,
    /// `klamm.connection.max.request.bytes.in.flight`: maximum bytes of their frames. One request is always read.
    pub in_flight_bytes_max: usize,
    /// `klamm.connection.max.unsent.bytes`: no request begins while more bytes of responses are in memory.
    pub unsent_bytes_max: usize,
    /// No request begins while more pieces of responses (byte strings and slices of files) are unsent.
    pub unsent_pieces_max: usize,
    /// `klamm.first.request.max.ms`
    pub first_request_max: Duration,
    /// `klamm.frame.max.ms`
    pub frame_max: Duration,
    /// `klamm.frame.min.bytes.per.second`
    pub frame_bytes_per_second: u32,
    /// `klamm.send.stall.max.ms`
    pub send_stall_max: Duration,
    /// `socket.receive.buffer.bytes`; `None` leaves the size to the kernel, which adapts it to the round-trip time.
    pub receive_buffer_bytes: Option<usize>,
    /// `socket.send.buffer.bytes`; `None` leaves the size to the kernel.
    pub send_buffer_bytes: Option<usize>,
}

impl ConnectionLimits {
    /// Default values for all other limits.
    pub fn new(frame_bytes_max: usize, idle_max: Duration) -> Self {
        ConnectionLimits {
            frame_bytes_max,
            unauthenticated_frame_bytes_max: frame_bytes_max,
            authentication_max: Duration::from_secs(10),
            idle_max,
            in_flight_max: 64,
            in_flight_bytes_max: 4 * 1024 * 1024,
            unsent_bytes_max: 1024 * 1024,
            unsent_pieces_max: 256,
            first_request_max: Duration::from_secs(600),
            frame_max: Duration::from_secs(600),
            frame_bytes_per_second: 1024,
            send_stall_max: Duration::from_secs(600),
            receive_buffer_bytes: None,
            send_buffer_bytes: None,
        }
    }

    /// The limits that the settings have for connections of listener `name`.
    pub fn of_listener(sockets: &SocketSettings, name: &str) -> Self {
        let connection = &sockets.connection;
        ConnectionLimits {
            in_flight_max: count(connection.max_requests_in_flight),
            in_flight_bytes_max: count(connection.max_request_bytes_in_flight),
            unsent_bytes_max: count(connection.max_unsent_bytes),
            authentication_max: time(connection.authentication_max_ms),
            first_request_max: time(connection.first_request_max_ms),
            frame_max: time(connection.frame_max_ms),
            frame_bytes_per_second: connection.frame_min_bytes_per_second.max(1) as u32,
            send_stall_max: time(connection.send_stall_max_ms),
            receive_buffer_bytes: usize::try_from(sockets.receive_buffer_bytes).ok(),
            send_buffer_bytes: usize::try_from(sockets.send_buffer_bytes).ok(),
            ..ConnectionLimits::new(
                count(sockets.of_listener(name).request_max_bytes),
                time(sockets.connections_max_idle_ms),
            )
        }
    }

    /// Maximum time for receiving a request of which `bytes` bytes have arrived.
    pub fn frame_time(&self, bytes: usize) -> Duration {
        let sending = Duration::from_secs(bytes as u64 / u64::from(self.frame_bytes_per_second));
        (self.frame_max + sending).min(NEVER)
    }
}

fn count(number: i32) -> usize {
    number.max(0) as usize
}

/// A negative time means no limit.
fn time(ms: i64) -> Duration {
    u64::try_from(ms).map_or(NEVER, Duration::from_millis).min(NEVER)
}
