//! Delegation tokens (KIP-48).

use std::fmt;
use std::time::Duration;

use klamm_client_core::admin::delegation_tokens::{self as tokens, Principal};

use super::client::Admin;
use super::outcome::cannot;
use crate::error::{Error, ErrorKind, Result};

/// A token to create. Principals are written as `User:alice`.
///
/// ```
/// let token = klamm_client::admin::NewToken::new().renewer("User:scheduler");
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct NewToken {
    owner: Option<String>,
    renewers: Vec<String>,
    max_lifetime: Option<Duration>,
}

impl NewToken {
    /// A token of this client's principal, with the cluster's `delegation.token.max.lifetime.ms`.
    pub fn new() -> NewToken {
        NewToken::default()
    }

    /// The principal as which the token logs in.
    ///
    /// ```
    /// let token = klamm_client::admin::NewToken::new().owner("User:alice");
    /// ```
    pub fn owner(self, principal: impl Into<String>) -> NewToken {
        NewToken { owner: Some(principal.into()), ..self }
    }

    /// Adds a principal that may renew and expire the token.
    ///
    /// ```
    /// let token = klamm_client::admin::NewToken::new().renewer("User:scheduler");
    /// ```
    pub fn renewer(mut self, principal: impl Into<String>) -> NewToken {
        self.renewers.push(principal.into());
        self
    }

    /// Maximum time for which the token can be renewed.
    pub fn max_lifetime(self, lifetime: Duration) -> NewToken {
        NewToken { max_lifetime: Some(lifetime), ..self }
    }
}

/// A token. A client logs in with it by SCRAM: the id is the user name, the HMAC is the password, and the entry in
/// `sasl.jaas.config` has `tokenauth="true"`. Times are in milliseconds since 1970. `Debug` does not show the HMAC.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let token = admin.create_token(klamm_client::admin::NewToken::new()).await?;
/// println!("{} expires at {}", token.id, token.expiry_ms);
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DelegationToken {
    /// The id of the token.
    pub id: String,
    /// The principal as which it logs in.
    pub owner: String,
    /// The principal that has created it.
    pub requester: String,
    /// Further principals that may renew and expire it.
    pub renewers: Vec<String>,
    /// Time of its creation.
    pub issue_ms: i64,
    /// Time at which it expires, unless it is renewed.
    pub expiry_ms: i64,
    /// Latest expiry that a renewal can set.
    pub max_expiry_ms: i64,
    hmac: Secret,
}

#[derive(Clone)]
struct Secret(String);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl DelegationToken {
    /// The secret of the token, in base64.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let token = admin.create_token(klamm_client::admin::NewToken::new()).await?;
    /// let (user, password) = (&token.id, token.hmac());
    /// # Ok(()) }
    /// ```
    pub fn hmac(&self) -> &str {
        &self.hmac.0
    }

    fn of(token: tokens::DelegationToken) -> DelegationToken {
        DelegationToken {
            id: token.id,
            owner: token.owner.to_string(),
            requester: token.requester.to_string(),
            renewers: token.renewers.iter().map(Principal::to_string).collect(),
            issue_ms: token.issue_ms,
            expiry_ms: token.expiry_ms,
            max_expiry_ms: token.max_ms,
            hmac: Secret(tokens::text_of_hmac(&token.hmac)),
        }
    }
}

fn principal(text: String) -> Result<Principal> {
    let invalid =
        |_| Error::new(ErrorKind::Usage, format_args!("{text} is not a principal such as User:alice"));
    text.parse().map_err(invalid)
}

fn decoded(hmac: &str) -> Result<Vec<u8>> {
    tokens::hmac_of_text(hmac)
        .ok_or_else(|| Error::new(ErrorKind::Usage, "the HMAC of the token is not base64"))
}

impl Admin {
    /// Creates a delegation token.
    ///
    /// # Errors
    /// `DELEGATION_TOKEN_AUTH_DISABLED` if the cluster has no `delegation.token.secret.key`;
    /// `DELEGATION_TOKEN_REQUEST_NOT_ALLOWED` if this client is anonymous, or has logged in with a token.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let token = admin.create_token(klamm_client::admin::NewToken::new().owner("User:alice")).await?;
    /// # Ok(()) }
    /// ```
    pub async fn create_token(&self, token: NewToken) -> Result<DelegationToken> {
        let token = tokens::NewToken {
            owner: token.owner.map(principal).transpose()?,
            renewers: token.renewers.into_iter().map(principal).collect::<Result<_>>()?,
            max_lifetime: token.max_lifetime,
        };
        let created = tokens::create_token(self.cluster(), &token).await;
        created.map(DelegationToken::of).map_err(|fault| cannot("create a token", fault))
    }

    /// The tokens that this client owns, may renew or may describe, sorted by id.
    ///
    /// # Errors
    /// The same errors as [`create_token`](Admin::create_token).
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for token in admin.list_tokens().await? {
    ///     println!("{} of {}", token.id, token.owner);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_tokens(&self) -> Result<Vec<DelegationToken>> {
        let listed = tokens::describe_tokens(self.cluster(), None).await;
        let mut listed = listed.map_err(|fault| cannot("list tokens", fault))?;
        listed.sort_by(|a, b| a.id.cmp(&b.id));
        Ok(listed.into_iter().map(DelegationToken::of).collect())
    }

    /// Lets the token with this [HMAC](DelegationToken::hmac) expire after a period, and returns its new
    /// [`expiry_ms`](DelegationToken::expiry_ms). The cluster's `delegation.token.expiry.time.ms` is the default and the
    /// maximum of the period.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`]; `DELEGATION_TOKEN_EXPIRED`; `DELEGATION_TOKEN_OWNER_MISMATCH` if this client may not renew it.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for token in admin.list_tokens().await? {
    ///     admin.renew_token(token.hmac(), None).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn renew_token(&self, hmac: &str, period: Option<Duration>) -> Result<i64> {
        let renewed = tokens::renew_token(self.cluster(), &decoded(hmac)?, period).await;
        renewed.map_err(|fault| cannot("renew the token", fault))
    }

    /// Lets the token with this [HMAC](DelegationToken::hmac) expire after a period, and returns that time. Without a period,
    /// it is deleted at once.
    ///
    /// # Errors
    /// The same errors as [`renew_token`](Admin::renew_token).
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for token in admin.list_tokens().await? {
    ///     admin.expire_token(token.hmac(), None).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn expire_token(&self, hmac: &str, period: Option<Duration>) -> Result<i64> {
        let expired = tokens::expire_token(self.cluster(), &decoded(hmac)?, period).await;
        expired.map_err(|fault| cannot("expire the token", fault))
    }
}
