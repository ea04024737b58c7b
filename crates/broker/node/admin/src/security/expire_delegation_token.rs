//! ExpireDelegationToken (key 40), versions 1-2: removes a token, or sets the time at which it expires. Only for its
//! owner and its renewers.

use klamm_metadata::controller::security::delegation_tokens::TokenChange;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_wire::{ApiKey, ExpireDelegationTokenRequest, ExpireDelegationTokenResponse};

use crate::security::token_requests::{check_client, forward_to_controller, text_of, token_with};

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::ExpireDelegationToken,
    versions: 1..=2,
    owner: Owner::ControllerAfterBroker,
    listeners: Listeners::BOTH,
    authorization: Authorization::None,
    cost: Cost::Cluster,
    handler: handler!(metadata, |context, request| handle(metadata, context, request).await),
};

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: ExpireDelegationTokenRequest,
) -> ExpireDelegationTokenResponse {
    let response = ExpireDelegationTokenResponse::default();
    if let Err(error) = check_client(&context.connection) {
        return ExpireDelegationTokenResponse {
            error_code: error.code(),
            expiry_timestamp_ms: -1,
            ..response
        };
    }
    if let Some(response) = forward_to_controller(metadata, context, &request).await {
        return response;
    }
    let token_id = token_with(&metadata.common, &request.hmac);
    let requester = text_of(&context.connection.principal());
    let change = TokenChange {
        token_id: token_id.as_deref(),
        requester: &requester,
        period_ms: request.expiry_time_period_ms,
    };
    let now = context.now;
    match metadata
        .controller
        .decide(now, |controller, _| controller.expire_delegation_token(change, now.wall_ms))
        .await
    {
        Ok(expiry_timestamp_ms) => ExpireDelegationTokenResponse { expiry_timestamp_ms, ..response },
        Err(error) => ExpireDelegationTokenResponse { error_code: error.error.code(), ..response },
    }
}
