//! DescribeDelegationToken (key 41), versions 1-3: tokens with their HMACs. A client sees the tokens that name it as owner,
//! requester or renewer, and those that it has a right to (Kafka: `DelegationTokenManager.filterToken`).
//!
//! | version | adds |
//! |---|---|
//! | 2 | flexible |
//! | 3 | the requester (KIP-373) |

use std::collections::BTreeSet;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_metadata::records::DelegationTokenRecord;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_security::token::TokenKey;
use klamm_wire::describe_delegation_token::{DescribedDelegationToken, DescribedDelegationTokenRenewer};
use klamm_wire::{ApiKey, DescribeDelegationTokenRequest, DescribeDelegationTokenResponse};

use crate::security::token_requests::{check_client, text_of};

pub static API: Api<Common> = Api {
    key: ApiKey::DescribeDelegationToken,
    versions: 1..=3,
    owner: Owner::Node,
    listeners: Listeners::BOTH,
    authorization: Authorization::Resources(&[
        (Operation::Describe, ResourceType::DelegationToken),
        (Operation::DescribeTokens, ResourceType::User),
    ]),
    cost: Cost::Listing,
    handler: handler!(common, |context, request| handle(common, context, &request)),
};

pub fn handle(
    common: &Common,
    context: &RequestContext,
    request: &DescribeDelegationTokenRequest,
) -> DescribeDelegationTokenResponse {
    let response = DescribeDelegationTokenResponse::default();
    match tokens(common, context, request) {
        Ok(tokens) => DescribeDelegationTokenResponse { tokens, ..response },
        Err(error) => DescribeDelegationTokenResponse { error_code: error.code(), ..response },
    }
}

fn tokens(
    common: &Common,
    context: &RequestContext,
    request: &DescribeDelegationTokenRequest,
) -> Result<Vec<DescribedDelegationToken>, ErrorCode> {
    check_client(&context.connection)?;
    let key = TokenKey::of(&common.static_settings.security.tokens)
        .ok_or(ErrorCode::DelegationTokenAuthDisabled)?;
    let asked: Option<BTreeSet<String>> = request.owners.as_ref().map(|owners| {
        owners.iter().map(|owner| format!("{}:{}", owner.principal_type, owner.principal_name)).collect()
    });
    let client = text_of(&context.connection.principal());
    let rights = common.rights(context).quiet();
    let is_shown = |token: &DelegationTokenRecord| {
        asked.as_ref().is_none_or(|asked| token.principals().any(|principal| asked.contains(principal)))
            && (token.principals().any(|principal| principal == client)
                || rights.allow(Operation::Describe, Resource::DelegationToken(&token.token_id))
                || rights.allow(Operation::DescribeTokens, Resource::User(&token.owner)))
    };
    let image = common.image.get();
    let shown = image.delegation_tokens.iter().filter(|token| is_shown(token));
    Ok(shown.map(|token| describe(token, &key, context.api_version)).collect())
}

fn describe(token: &DelegationTokenRecord, key: &TokenKey, version: i16) -> DescribedDelegationToken {
    let split = |principal: &str| {
        let (kind, name) = DelegationTokenRecord::split_principal(principal);
        (kind.to_owned(), name.to_owned())
    };
    let (principal_type, principal_name) = split(&token.owner);
    let (token_requester_principal_type, token_requester_principal_name) =
        if version >= 3 { split(&token.requester) } else { Default::default() };
    let renewers = token.renewers.iter().map(|renewer| {
        let (principal_type, principal_name) = split(renewer);
        DescribedDelegationTokenRenewer { principal_type, principal_name }
    });
    DescribedDelegationToken {
        principal_type,
        principal_name,
        token_requester_principal_type,
        token_requester_principal_name,
        issue_timestamp: token.issue_timestamp,
        expiry_timestamp: token.expiration_timestamp,
        max_timestamp: token.max_timestamp,
        token_id: token.token_id.clone(),
        hmac: Bytes::copy_from_slice(&key.hmac(&token.token_id)),
        renewers: renewers.collect(),
    }
}
