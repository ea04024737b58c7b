//! Settings of encryption, authentication, authorization and quotas.

pub mod authorization;
pub mod quotas;
pub mod sasl;
pub mod tls;
pub mod tokens;
pub mod warnings;

use super::values::Values;
use crate::fault::ConfigFault;
use authorization::AuthorizationSettings;
use quotas::QuotaSettings;
use sasl::SaslSettings;
use tls::TlsSettings;
use tokens::TokenSettings;

#[derive(Clone, Debug, PartialEq)]
pub struct SecuritySettings {
    pub authorization: AuthorizationSettings,
    pub quotas: QuotaSettings,
    pub sasl: SaslSettings,
    pub tls: TlsSettings,
    pub tokens: TokenSettings,
}

impl SecuritySettings {
    pub(super) fn from_values(values: &Values) -> Result<SecuritySettings, ConfigFault> {
        Ok(SecuritySettings {
            authorization: AuthorizationSettings::from_values(values)?,
            quotas: QuotaSettings::from_values(values)?,
            sasl: SaslSettings::from_values(values)?,
            tls: TlsSettings::from_values(values)?,
            tokens: TokenSettings::from_values(values)?,
        })
    }
}
