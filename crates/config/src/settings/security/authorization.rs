//! Settings of the authorizer.

use crate::fault::ConfigFault;
use crate::settings::values::Values;

#[derive(Clone, Debug, PartialEq)]
pub struct AuthorizationSettings {}

impl AuthorizationSettings {
    pub(super) fn from_values(_values: &Values) -> Result<AuthorizationSettings, ConfigFault> {
        Ok(AuthorizationSettings {})
    }
}
