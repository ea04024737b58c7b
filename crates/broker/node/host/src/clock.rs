//! The clocks of the machine, for the things that cannot take the time as an argument.
//!
//! * LogAppendTime is read under the partition's lock, where the batch gets its offset (Kafka: `UnifiedLog.append`). So it
//!   follows the order of the log, however long a batch was validated before.
//! * Quotas measure for how long a request runs, and count it when it ends.
//! * Share groups lock and deliver records after a wait of unknown length.

use klamm_base::Mono;

/// Implemented by the server and the simulator.
pub trait WallClock: Send + Sync {
    /// Milliseconds since 1970.
    fn wall_ms(&self) -> i64;

    /// The monotonic time that the host passes to the node.
    fn mono(&self) -> Mono;
}
