//! SaslAuthenticate (key 36), versions 0-2: one token of the mechanism that SaslHandshake has chosen.
//!
//! From version 1 on, the last response says when the client has to authenticate itself again.

use klamm_base::ErrorCode;
use klamm_node_host::api::{Api, Authorization, Call, Cost, Handler, Listeners, Owner, Undecoded};
use klamm_node_host::outcome::RequestOutcome;
use klamm_node_quorum::MetadataManager;
use klamm_wire::{ApiKey, SaslAuthenticateRequest, SaslAuthenticateResponse};

use super::exchange::{Accepted, fail, take_token};

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::SaslAuthenticate,
    versions: 0..=2,
    owner: Owner::Node,
    listeners: Listeners::BOTH,
    authorization: Authorization::None,
    cost: Cost::Request,
    handler: Handler(|metadata, call| Box::pin(handle(metadata, call))),
};

async fn handle(metadata: &MetadataManager, mut call: Call<'_>) -> Result<RequestOutcome, Undecoded> {
    let request: SaslAuthenticateRequest = call.decode()?;
    let connection = &*call.context.connection;
    let now = call.context.now;
    let Some(sasl) = connection.sasl.as_deref().filter(|sasl| sasl.is_exchanging_tokens()) else {
        let message = "SaslAuthenticate request received after successful authentication";
        return Ok(call.answer(refusal(ErrorCode::IllegalSaslState, message)));
    };
    Ok(match take_token(metadata, connection, sasl, &request.auth_bytes, now) {
        Ok(Accepted { token, lifetime_ms }) => call.answer(SaslAuthenticateResponse {
            auth_bytes: token.unwrap_or_default().into(),
            session_lifetime_ms: lifetime_ms,
            ..SaslAuthenticateResponse::default()
        }),
        Err(failure) => {
            let last = call.answer(refusal(ErrorCode::SaslAuthenticationFailed, &failure.message));
            fail(&metadata.common, last, failure, now).await
        }
    })
}

fn refusal(error: ErrorCode, message: &str) -> SaslAuthenticateResponse {
    let error_message = Some(message.to_owned());
    SaslAuthenticateResponse {
        error_code: error.code(),
        error_message,
        ..SaslAuthenticateResponse::default()
    }
}
