//! Creates, renews, expires and removes delegation tokens. Kafka: `DelegationTokenControlManager`, KIP-48, KIP-373.
//!
//! ```text
//! no token   create                                 valid until min(now + expiry time, maximum)
//! valid      renew, or expire with a period ≥ 0     valid until min(now + period, maximum)
//! valid      its time has passed                    expired: cannot log in, cannot be renewed
//! any        expire with a period < 0               no token
//! expired    the periodic check                     no token
//! ```
//! Principals are written as `User:alice`. The caller has checked that the requester may ask for tokens, and computes the
//! HMACs.

use klamm_base::ErrorCode;
use klamm_base::rng::{Rng, random_uuid};

use crate::controller::Controller;
use crate::controller::decision::{ApiError, Decision, TEXT_BYTES_MAX, check_fits_one_batch};
use crate::controller::view::View;
use crate::record::VersionedRecord;
use crate::records::{DelegationTokenRecord, RemoveDelegationTokenRecord};

/// Maximum number of tokens that one decision removes.
const REMOVED_MAX: usize = 1_000;

/// A token that a client asks for.
#[derive(Clone, Debug)]
pub struct NewToken {
    pub owner: String,
    pub requester: String,
    pub renewers: Vec<String>,
    /// 0 or less for the maximum of the settings.
    pub max_lifetime_ms: i64,
}

/// A request to renew or to expire a token.
#[derive(Clone, Copy, Debug)]
pub struct TokenChange<'a> {
    /// `None` if the HMAC of the request belongs to no token.
    pub token_id: Option<&'a str>,
    pub requester: &'a str,
    pub period_ms: i64,
}

impl Controller {
    /// CreateDelegationToken.
    ///
    /// # Errors
    /// Tokens are turned off, or there would be too many.
    pub fn create_delegation_token(
        &self,
        new: NewToken,
        wall_ms: i64,
        rng: &mut dyn Rng,
    ) -> Result<Decision<DelegationTokenRecord>, ApiError> {
        let view = self.view();
        check_enabled(&view)?;
        let settings = &view.settings.security.tokens;
        let max_timestamp = wall_ms.saturating_add(at_most(new.max_lifetime_ms, settings.max_lifetime_ms));
        let token = DelegationTokenRecord {
            owner: new.owner,
            requester: new.requester,
            renewers: new.renewers,
            issue_timestamp: wall_ms,
            max_timestamp,
            expiration_timestamp: max_timestamp.min(wall_ms.saturating_add(settings.expiry_time_ms)),
            token_id: random_uuid(rng).to_string(),
        };
        if token.principals().any(|principal| principal.len() > TEXT_BYTES_MAX) {
            return Err(ApiError::bare(ErrorCode::InvalidRequest));
        }
        if view.image.delegation_tokens.bytes() + token.bytes() > settings.bytes_max {
            return Err(ApiError::bare(ErrorCode::PolicyViolation));
        }
        let records = vec![VersionedRecord::new(token.clone(), 0)];
        check_fits_one_batch(&records)?;
        Ok(Decision::atomic(records, token))
    }

    /// RenewDelegationToken. Returns the new time of expiry.
    ///
    /// # Errors
    /// Tokens are turned off; the token does not exist or has expired; the requester may not renew it.
    pub fn renew_delegation_token(
        &self,
        change: TokenChange<'_>,
        wall_ms: i64,
    ) -> Result<Decision<i64>, ApiError> {
        let view = self.view();
        let token = find(&view, change)?;
        check_not_expired(token, wall_ms)?;
        check_renewer(token, change)?;
        let period_ms = at_most(change.period_ms, view.settings.security.tokens.expiry_time_ms);
        Ok(expire_at(token, wall_ms.saturating_add(period_ms)))
    }

    /// ExpireDelegationToken. Returns the new time of expiry.
    ///
    /// # Errors
    /// As for [`Controller::renew_delegation_token`], but an expired token can be removed.
    pub fn expire_delegation_token(
        &self,
        change: TokenChange<'_>,
        wall_ms: i64,
    ) -> Result<Decision<i64>, ApiError> {
        let view = self.view();
        let token = find(&view, change)?;
        check_renewer(token, change)?;
        if change.period_ms < 0 {
            return Ok(Decision::atomic(vec![removal(token)], wall_ms));
        }
        check_not_expired(token, wall_ms)?;
        Ok(expire_at(token, wall_ms.saturating_add(change.period_ms)))
    }

    /// Removes expired tokens. Returns whether there may be more.
    pub fn remove_expired_delegation_tokens(&self, wall_ms: i64) -> Decision<bool> {
        let expired = self.latest.delegation_tokens.iter().filter(|token| token.is_expired(wall_ms));
        let records: Vec<_> = expired.take(REMOVED_MAX).map(|token| removal(token)).collect();
        let has_more = records.len() == REMOVED_MAX;
        Decision::sequence(records, has_more)
    }
}

/// A time of 0 or less means the maximum.
fn at_most(asked_ms: i64, max_ms: i64) -> i64 {
    if asked_ms > 0 { asked_ms.min(max_ms) } else { max_ms }
}

fn check_enabled(view: &View<'_>) -> Result<(), ApiError> {
    if view.settings.security.tokens.secret_key.is_none() {
        return Err(ApiError::bare(ErrorCode::DelegationTokenAuthDisabled));
    }
    match view.metadata_version().is_delegation_token_supported() {
        true => Ok(()),
        false => Err(ApiError::bare(ErrorCode::UnsupportedVersion)),
    }
}

fn find<'a>(view: &View<'a>, change: TokenChange<'_>) -> Result<&'a DelegationTokenRecord, ApiError> {
    check_enabled(view)?;
    let token = change.token_id.and_then(|token_id| view.image.delegation_tokens.get(token_id));
    token.map(|token| &**token).ok_or(ApiError::bare(ErrorCode::DelegationTokenNotFound))
}

fn check_not_expired(token: &DelegationTokenRecord, wall_ms: i64) -> Result<(), ApiError> {
    if token.is_expired(wall_ms) { Err(ApiError::bare(ErrorCode::DelegationTokenExpired)) } else { Ok(()) }
}

fn check_renewer(token: &DelegationTokenRecord, change: TokenChange<'_>) -> Result<(), ApiError> {
    match token.is_renewable_by(change.requester) {
        true => Ok(()),
        false => Err(ApiError::bare(ErrorCode::DelegationTokenOwnerMismatch)),
    }
}

fn expire_at(token: &DelegationTokenRecord, wall_ms: i64) -> Decision<i64> {
    let expiration_timestamp = wall_ms.min(token.max_timestamp);
    let record = DelegationTokenRecord { expiration_timestamp, ..token.clone() };
    Decision::atomic(vec![VersionedRecord::new(record, 0)], expiration_timestamp)
}

fn removal(token: &DelegationTokenRecord) -> VersionedRecord {
    VersionedRecord::new(RemoveDelegationTokenRecord { token_id: token.token_id.clone() }, 0)
}
