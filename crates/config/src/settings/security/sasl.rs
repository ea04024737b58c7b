//! Settings of SASL.

use crate::fault::ConfigFault;
use crate::settings::values::Values;

#[derive(Clone, Debug, PartialEq)]
pub struct SaslSettings {}

impl SaslSettings {
    pub(super) fn from_values(_values: &Values) -> Result<SaslSettings, ConfigFault> {
        Ok(SaslSettings {})
    }
}
