//! ACLs, delegation tokens and SCRAM users.

pub mod alter_user_scram_credentials;
pub mod create_acls;
pub mod create_delegation_token;
pub mod delete_acls;
pub mod describe_acls;
pub mod describe_delegation_token;
pub mod describe_user_scram_credentials;
pub mod expire_delegation_token;
pub mod renew_delegation_token;
pub mod token_requests;

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_node_quorum::MetadataManager;

/// Refuses changes of ACLs on a node without an authorizer (Kafka: `AclApis`).
fn check_authorizer(metadata: &MetadataManager) -> Result<(), ApiError> {
    match metadata.common.static_settings.security.authorization.is_enabled {
        true => Ok(()),
        false => Err(ApiError::new(ErrorCode::SecurityDisabled, "No Authorizer is configured.")),
    }
}
