//! Settings of delegation tokens.

use crate::sasl::Secret;

#[derive(Clone, Debug, PartialEq)]
pub struct TokenSettings {
    /// `delegation.token.secret.key`; `None` if it is missing or empty, which turns tokens off.
    pub secret_key: Option<Secret>,
    /// `delegation.token.max.lifetime.ms`
    pub max_lifetime_ms: i64,
    /// `delegation.token.expiry.time.ms`
    pub expiry_time_ms: i64,
    /// `delegation.token.expiry.check.interval.ms`
    pub expiry_check_interval_ms: i64,
    /// `klamm.max.delegation.token.bytes`
    pub bytes_max: usize,
}
