//! SaslHandshake (key 17), versions 0-1: chooses the mechanism, for the first authentication or a later one (KIP-368).
//!
//! After version 0, tokens are frames of their own; after version 1, they are in SaslAuthenticate. Listeners without SASL
//! respond with ILLEGAL_SASL_STATE, and so does a session that needs no further authentication.

use klamm_base::ErrorCode;
use klamm_node_host::Common;
use klamm_node_host::api::{Api, Authorization, Call, Cost, Handler, Listeners, Owner, Undecoded};
use klamm_node_host::outcome::RequestOutcome;
use klamm_security::sasl::Handshake;
use klamm_wire::{ApiKey, SaslHandshakeRequest, SaslHandshakeResponse};

use super::exchange::fail;

pub static API: Api<Common> = Api {
    key: ApiKey::SaslHandshake,
    versions: 0..=1,
    owner: Owner::Node,
    listeners: Listeners::BOTH,
    authorization: Authorization::None,
    cost: Cost::Request,
    handler: Handler(|common, call| Box::pin(handle(common, call))),
};

async fn handle(common: &Common, mut call: Call<'_>) -> Result<RequestOutcome, Undecoded> {
    let request: SaslHandshakeRequest = call.decode()?;
    let context = call.context;
    let outcome = |error: ErrorCode, mechanisms| {
        call.answer(SaslHandshakeResponse { error_code: error.code(), mechanisms })
    };
    let illegal = || outcome(ErrorCode::IllegalSaslState, Vec::new());
    let Some(sasl) = &context.connection.sasl else { return Ok(illegal()) };
    let (handshake, mechanisms) = sasl.change(|session| {
        let handshake = session.handshake(&request.mechanism, context.api_version, context.now.mono);
        (handshake, session.listener().mechanism_names())
    });
    let (last, failure) = match handshake {
        Handshake::Accepted => return Ok(outcome(ErrorCode::None, mechanisms)),
        Handshake::NotNow if sasl.is_open(context.now.mono) => return Ok(illegal()),
        Handshake::NotNow => (illegal(), sasl.change(|session| session.unexpected("SaslHandshake"))),
        Handshake::Unsupported(failure) => {
            (outcome(ErrorCode::UnsupportedSaslMechanism, mechanisms), failure)
        }
    };
    Ok(fail(common, last, failure, context.now).await)
}
