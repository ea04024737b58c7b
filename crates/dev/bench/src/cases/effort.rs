//! The amount of work in a round.

use std::time::Duration;

#[derive(Clone, Copy)]
pub struct Effort {
    /// Bytes of records that all producers of a case send.
    pub flow_bytes: usize,
    /// Number of requests of `ping`.
    pub pings: usize,
    /// Number of requests of `spread-1000`.
    pub spreads: usize,
    /// Number of transactions.
    pub transactions: usize,
    /// Maximum duration of a case that produces at full speed. A slow server gets less work.
    pub produce_max: Duration,
    /// Duration of `e2e`.
    pub paced_for: Duration,
    /// Duration of `handshakes`.
    pub handshakes_for: Duration,
}

impl Effort {
    pub const FULL: Effort = Effort {
        flow_bytes: 1 << 30,
        pings: 120_000,
        spreads: 100,
        transactions: 2_000,
        produce_max: Duration::from_secs(4),
        paced_for: Duration::from_secs(3),
        handshakes_for: Duration::from_secs(3),
    };
    /// The full effort with fewer bytes, because encryption takes time.
    pub const TLS: Effort = Effort { flow_bytes: 512 << 20, ..Effort::FULL };
    /// Processor time is reported in hundredths of a second; a shorter round is too inaccurate.
    pub const SHORT: Effort = Effort {
        flow_bytes: 256 << 20,
        pings: 32_000,
        spreads: 40,
        transactions: 1_000,
        produce_max: Duration::from_secs(2),
        paced_for: Duration::from_millis(1_500),
        handshakes_for: Duration::from_secs(1),
    };
}
