//! What a leader must know of other brokers (Kafka: the part of `MetadataCache` that `Partition` reads).

use klamm_base::Mono;

/// Brokers of the cluster in the current metadata image.
pub trait Brokers {
    /// Epoch of a broker that is registered and not fenced.
    fn alive_epoch(&self, broker: i32) -> Option<i64>;

    /// The same for a broker that may join an ISR: it is also not in controlled shutdown.
    fn eligible_epoch(&self, broker: i32) -> Option<i64>;
}

/// Input of every decision about an ISR.
#[derive(Clone, Copy)]
pub struct IsrContext<'a> {
    pub now: Mono,
    /// `replica.lag.time.max.ms`
    pub lag_max_ms: i64,
    pub brokers: &'a dyn Brokers,
}
