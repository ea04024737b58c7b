//! Settings of client quotas.

use crate::fault::ConfigFault;
use crate::settings::values::Values;

#[derive(Clone, Debug, PartialEq)]
pub struct QuotaSettings {}

impl QuotaSettings {
    pub(super) fn from_values(_values: &Values) -> Result<QuotaSettings, ConfigFault> {
        Ok(QuotaSettings {})
    }
}
