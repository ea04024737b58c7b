//! Settings of encryption, authentication, authorization and quotas.

pub mod authorization;
pub mod sasl;
pub mod tls;
pub mod warnings;

use klamm_config::authorization::AuthorizationSettings;
use klamm_config::quotas::{QuotaSettings, QuotaWindow};
use klamm_config::sasl::Secret;
use klamm_config::tokens::TokenSettings;

use super::values::Values;
use crate::fault::SettingsFault;
use sasl::SaslSettings;
use tls::TlsSettings;

#[derive(Clone, Debug, PartialEq)]
pub struct SecuritySettings {
    pub authorization: AuthorizationSettings,
    pub quotas: QuotaSettings,
    pub sasl: SaslSettings,
    pub tls: TlsSettings,
    pub tokens: TokenSettings,
}

impl SecuritySettings {
    pub(super) fn from_values(values: &Values) -> Result<SecuritySettings, SettingsFault> {
        Ok(SecuritySettings {
            authorization: authorization::read(values)?,
            quotas: quotas(values),
            sasl: SaslSettings::from_values(values)?,
            tls: TlsSettings::from_values(values)?,
            tokens: tokens(values),
        })
    }
}

fn quotas(values: &Values) -> QuotaSettings {
    let window = |samples, seconds| QuotaWindow {
        samples: values.int(samples).unsigned_abs(),
        sample_ms: values.long(seconds) * 1000,
    };
    QuotaSettings {
        window: window("quota.window.num", "quota.window.size.seconds"),
        controller_window: window("controller.quota.window.num", "controller.quota.window.size.seconds"),
        bytes_max: values.int("klamm.max.quota.bytes").unsigned_abs() as usize,
        usage_bytes_max: values.int("klamm.max.quota.usage.bytes").unsigned_abs() as usize,
    }
}

fn tokens(values: &Values) -> TokenSettings {
    let secret_key = values.text("delegation.token.secret.key").filter(|key| !key.is_empty());
    TokenSettings {
        secret_key: secret_key.map(Secret::new),
        max_lifetime_ms: values.long("delegation.token.max.lifetime.ms"),
        expiry_time_ms: values.long("delegation.token.expiry.time.ms"),
        expiry_check_interval_ms: values.long("delegation.token.expiry.check.interval.ms"),
        bytes_max: values.int("klamm.max.delegation.token.bytes").unsigned_abs() as usize,
    }
}
