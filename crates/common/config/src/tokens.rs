//! Settings of delegation tokens.

use super::sasl::Secret;
use crate::fault::ConfigFault;
use crate::settings::values::Values;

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

impl TokenSettings {
    pub(super) fn from_values(values: &Values) -> Result<TokenSettings, ConfigFault> {
        let secret_key = values.text("delegation.token.secret.key").filter(|key| !key.is_empty());
        Ok(TokenSettings {
            secret_key: secret_key.map(Secret::new),
            max_lifetime_ms: values.long("delegation.token.max.lifetime.ms"),
            expiry_time_ms: values.long("delegation.token.expiry.time.ms"),
            expiry_check_interval_ms: values.long("delegation.token.expiry.check.interval.ms"),
            bytes_max: values.int("klamm.max.delegation.token.bytes").unsigned_abs() as usize,
        })
    }
}
