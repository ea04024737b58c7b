//! CreateDelegationToken (key 38), versions 1-3. The broker checks the client before it forwards the request, because a
//! controller of Kafka trusts brokers with this check.
//!
//! | version | adds |
//! |---|---|
//! | 2 | flexible |
//! | 3 | an owner other than the requester (KIP-373) |

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_metadata::controller::security::delegation_tokens::NewToken;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::{Principal, RequestContext};
use klamm_node_quorum::MetadataManager;
use klamm_security::token::TokenKey;
use klamm_wire::{ApiKey, CreateDelegationTokenRequest, CreateDelegationTokenResponse};

use crate::security::token_requests::{check_client, forward_to_controller, text_of};

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::CreateDelegationToken,
    versions: 1..=3,
    owner: Owner::ControllerAfterBroker,
    listeners: Listeners::BOTH,
    authorization: Authorization::Resources(&[(Operation::CreateTokens, ResourceType::User)]),
    cost: Cost::Cluster,
    handler: handler!(metadata, |context, request| handle(metadata, context, request).await),
};

/// The type of all owners and renewers.
const USER: &str = "User";

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: CreateDelegationTokenRequest,
) -> CreateDelegationTokenResponse {
    let requester = context.connection.principal();
    let owner = owner_of(&request).unwrap_or_else(|| requester.clone());
    let response = naming(context.api_version, &owner, &requester);
    if let Err(error) = check(&metadata.common, context, &request, &owner) {
        let issue_timestamp_ms = -1;
        let expiry_timestamp_ms = -1;
        let max_timestamp_ms = -1;
        let error_code = error.code();
        return CreateDelegationTokenResponse {
            error_code,
            issue_timestamp_ms,
            expiry_timestamp_ms,
            max_timestamp_ms,
            ..response
        };
    }
    if let Some(response) = forward_to_controller(metadata, context, &request).await {
        return response;
    }
    let new = NewToken {
        owner: text_of(&owner),
        requester: text_of(&requester),
        renewers: request
            .renewers
            .iter()
            .map(|renewer| format!("{USER}:{}", renewer.principal_name))
            .collect(),
        max_lifetime_ms: request.max_lifetime_ms,
    };
    create(metadata, context, new, response).await
}

async fn create(
    metadata: &MetadataManager,
    context: &RequestContext,
    new: NewToken,
    response: CreateDelegationTokenResponse,
) -> CreateDelegationTokenResponse {
    let now = context.now;
    let decided = metadata
        .controller
        .decide(now, |controller, rng| controller.create_delegation_token(new, now.wall_ms, rng));
    let token = match decided.await {
        Ok(token) => token,
        Err(error) => return CreateDelegationTokenResponse { error_code: error.error.code(), ..response },
    };
    // Without a key, the controller has refused.
    let key = TokenKey::of(&metadata.common.static_settings.security.tokens);
    CreateDelegationTokenResponse {
        issue_timestamp_ms: token.issue_timestamp,
        expiry_timestamp_ms: token.expiration_timestamp,
        max_timestamp_ms: token.max_timestamp,
        hmac: key.map(|key| Bytes::copy_from_slice(&key.hmac(&token.token_id))).unwrap_or_default(),
        token_id: token.token_id,
        ..response
    }
}

fn owner_of(request: &CreateDelegationTokenRequest) -> Option<Principal> {
    let name = request.owner_principal_name.as_deref().filter(|name| !name.is_empty())?;
    Some(Principal {
        kind: request.owner_principal_type.as_deref().unwrap_or_default().into(),
        name: name.into(),
    })
}

/// Kafka accepts an owner of any type, and logs its clients in as the user with that name. So the right to create tokens
/// for `Group:admin` would be the right to act as `User:admin`.
fn check(
    common: &Common,
    context: &RequestContext,
    request: &CreateDelegationTokenRequest,
    owner: &Principal,
) -> Result<(), ErrorCode> {
    check_client(&context.connection)?;
    if *owner != context.connection.principal() {
        common.rights(context).check(Operation::CreateTokens, Resource::User(&text_of(owner)))?;
    }
    let are_users =
        &*owner.kind == USER && request.renewers.iter().all(|renewer| renewer.principal_type == USER);
    if are_users { Ok(()) } else { Err(ErrorCode::InvalidPrincipalType) }
}

/// A response with only the principals.
fn naming(version: i16, owner: &Principal, requester: &Principal) -> CreateDelegationTokenResponse {
    let mut response = CreateDelegationTokenResponse {
        principal_type: owner.kind.to_string(),
        principal_name: owner.name.to_string(),
        ..CreateDelegationTokenResponse::default()
    };
    if version >= 3 {
        response.token_requester_principal_type = requester.kind.to_string();
        response.token_requester_principal_name = requester.name.to_string();
    }
    response
}
