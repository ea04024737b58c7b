//! What the requests about delegation tokens have in common (Kafka: `KafkaApis.allowTokenRequests`, `DelegationTokenCache`).

use klamm_base::ErrorCode;
use klamm_node_host::Common;
use klamm_node_host::request::{Connection, ListenerRole, Principal, RequestContext};
use klamm_node_quorum::{MetadataManager, forward};
use klamm_security::token::TokenKey;
use klamm_wire::Request;

/// A client must have proved who it is, and not with a token: otherwise it could extend its own access for ever.
///
/// # Errors
/// DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
pub fn check_client(connection: &Connection) -> Result<(), ErrorCode> {
    match connection.is_token_authenticated() || connection.principal() == Principal::anonymous() {
        true => Err(ErrorCode::DelegationTokenRequestNotAllowed),
        false => Ok(()),
    }
}

/// A principal as it is written in the records of tokens and in the names of resources: `User:alice`.
pub fn text_of(principal: &Principal) -> String {
    format!("{}:{}", principal.kind, principal.name)
}

/// The response of the active controller; `None` if this node has to decide.
pub async fn forward_to_controller<Q: Request>(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: &Q,
) -> Option<Q::Response> {
    match context.connection.role {
        ListenerRole::Broker => forward::message(metadata, context, request).await,
        ListenerRole::Controller => None,
    }
}

/// The id of the token with this HMAC. It computes the HMAC of each token, so it runs outside the controller's lock.
pub fn token_with(common: &Common, hmac: &[u8]) -> Option<String> {
    let key = TokenKey::of(&common.static_settings.security.tokens)?;
    let image = common.image.get();
    let token = image.delegation_tokens.iter().find(|token| key.is_hmac_of(&token.token_id, hmac))?;
    Some(token.token_id.clone())
}
