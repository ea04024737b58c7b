//! Settings of TLS.

use crate::fault::ConfigFault;
use crate::settings::values::Values;

#[derive(Clone, Debug, PartialEq)]
pub struct TlsSettings {}

impl TlsSettings {
    pub(super) fn from_values(_values: &Values) -> Result<TlsSettings, ConfigFault> {
        Ok(TlsSettings {})
    }
}
