//! Settings of delegation tokens.

use crate::fault::ConfigFault;
use crate::settings::values::Values;

#[derive(Clone, Debug, PartialEq)]
pub struct TokenSettings {}

impl TokenSettings {
    pub(super) fn from_values(_values: &Values) -> Result<TokenSettings, ConfigFault> {
        Ok(TokenSettings {})
    }
}
