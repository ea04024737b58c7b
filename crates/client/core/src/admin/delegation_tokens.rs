//! Delegation tokens (KIP-48). A client logs in with one by SCRAM: its id is the user name, its HMAC in base64 the
//! password, and the JAAS entry has `tokenauth="true"`. Times are ms since 1970.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bytes::Bytes;
pub use klamm_base::base64::{decode as hmac_of_text, encode as text_of_hmac};
use klamm_wire::create_delegation_token::CreatableRenewers;
use klamm_wire::describe_delegation_token::{DescribeDelegationTokenOwner, DescribedDelegationToken};
use klamm_wire::{
    CreateDelegationTokenRequest, DescribeDelegationTokenRequest, ExpireDelegationTokenRequest,
    RenewDelegationTokenRequest,
};

use crate::{ClientFault, Cluster};

/// `User:alice`
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Principal {
    pub principal_type: String,
    pub name: String,
}

/// A text without a colon. `Display` is Kafka's message.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a string in format principalType:principalName but got {text}")]
pub struct NoPrincipal {
    pub text: String,
}

impl FromStr for Principal {
    type Err = NoPrincipal;

    fn from_str(text: &str) -> Result<Principal, NoPrincipal> {
        let (principal_type, name) =
            text.split_once(':').ok_or_else(|| NoPrincipal { text: text.to_owned() })?;
        Ok(principal(principal_type.to_owned(), name.to_owned()))
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.principal_type, self.name)
    }
}

#[derive(Clone, PartialEq, Eq)]
pub struct DelegationToken {
    pub id: String,
    /// The secret of the token.
    pub hmac: Bytes,
    pub owner: Principal,
    pub requester: Principal,
    pub renewers: Vec<Principal>,
    pub issue_ms: i64,
    pub expiry_ms: i64,
    /// Latest expiry that a renewal can set.
    pub max_ms: i64,
}

/// Leaves out the HMAC.
impl fmt::Debug for DelegationToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("DelegationToken");
        fields.field("id", &self.id).field("owner", &self.owner).field("expiry_ms", &self.expiry_ms);
        fields.finish_non_exhaustive()
    }
}

/// A token to create.
#[derive(Clone, Debug, Default)]
pub struct NewToken {
    /// `None`: this client.
    pub owner: Option<Principal>,
    /// Who may renew and expire it besides its owner.
    pub renewers: Vec<Principal>,
    /// `None`: `delegation.token.max.lifetime.ms` of the cluster.
    pub max_lifetime: Option<Duration>,
}

/// # Errors
/// [`ClientFault`]: DELEGATION_TOKEN_REQUEST_NOT_ALLOWED if the client is anonymous or has logged in with a token.
pub async fn create_token(cluster: &Cluster, token: &NewToken) -> Result<DelegationToken, ClientFault> {
    let renewer = |renewer: &Principal| CreatableRenewers {
        principal_type: renewer.principal_type.clone(),
        principal_name: renewer.name.clone(),
    };
    let mut request = CreateDelegationTokenRequest {
        renewers: token.renewers.iter().map(renewer).collect(),
        max_lifetime_ms: millis(token.max_lifetime),
        ..CreateDelegationTokenRequest::default()
    };
    if let Some(Principal { principal_type, name }) = token.owner.clone() {
        request.owner_principal_type = Some(principal_type);
        request.owner_principal_name = Some(name);
    }
    let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
    ClientFault::check(response.error_code, None)?;
    let owner = principal(response.principal_type, response.principal_name);
    Ok(DelegationToken {
        id: response.token_id,
        hmac: response.hmac,
        requester: requester(
            response.token_requester_principal_type,
            response.token_requester_principal_name,
            &owner,
        ),
        owner,
        renewers: token.renewers.clone(),
        issue_ms: response.issue_timestamp_ms,
        expiry_ms: response.expiry_timestamp_ms,
        max_ms: response.max_timestamp_ms,
    })
}

/// Lets a token expire after `period`, and returns that time. `None`: `delegation.token.expiry.time.ms` of the cluster.
///
/// # Errors
/// [`ClientFault`]
pub async fn renew_token(
    cluster: &Cluster,
    hmac: &[u8],
    period: Option<Duration>,
) -> Result<i64, ClientFault> {
    let request =
        RenewDelegationTokenRequest { hmac: Bytes::copy_from_slice(hmac), renew_period_ms: millis(period) };
    let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
    ClientFault::check(response.error_code, None).map(|()| response.expiry_timestamp_ms)
}

/// Lets a token expire after `period`, and returns that time. `None` deletes it at once.
///
/// # Errors
/// [`ClientFault`]
pub async fn expire_token(
    cluster: &Cluster,
    hmac: &[u8],
    period: Option<Duration>,
) -> Result<i64, ClientFault> {
    let hmac = Bytes::copy_from_slice(hmac);
    let request = ExpireDelegationTokenRequest { hmac, expiry_time_period_ms: millis(period) };
    let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
    ClientFault::check(response.error_code, None).map(|()| response.expiry_timestamp_ms)
}

/// The tokens that this client may see and that these principals own or renew; with `None`, all that it may see.
///
/// # Errors
/// [`ClientFault`]
pub async fn describe_tokens(
    cluster: &Cluster,
    owners: Option<&[Principal]>,
) -> Result<Vec<DelegationToken>, ClientFault> {
    let owner = |owner: &Principal| DescribeDelegationTokenOwner {
        principal_type: owner.principal_type.clone(),
        principal_name: owner.name.clone(),
    };
    let request =
        DescribeDelegationTokenRequest { owners: owners.map(|owners| owners.iter().map(owner).collect()) };
    let response = cluster.send_to_any(&request).await?;
    ClientFault::check(response.error_code, None)?;
    Ok(response.tokens.into_iter().map(described).collect())
}

fn described(token: DescribedDelegationToken) -> DelegationToken {
    let owner = principal(token.principal_type, token.principal_name);
    let renewers = token.renewers.into_iter();
    DelegationToken {
        id: token.token_id,
        hmac: token.hmac,
        requester: requester(
            token.token_requester_principal_type,
            token.token_requester_principal_name,
            &owner,
        ),
        owner,
        renewers: renewers.map(|renewer| principal(renewer.principal_type, renewer.principal_name)).collect(),
        issue_ms: token.issue_timestamp,
        expiry_ms: token.expiry_timestamp,
        max_ms: token.max_timestamp,
    }
}

fn principal(principal_type: String, name: String) -> Principal {
    Principal { principal_type, name }
}

/// Responses before version 3 name none, since only the owner could request a token.
fn requester(principal_type: String, name: String, owner: &Principal) -> Principal {
    if principal_type.is_empty() { owner.clone() } else { principal(principal_type, name) }
}

fn millis(period: Option<Duration>) -> i64 {
    period.map_or(-1, |period| i64::try_from(period.as_millis()).unwrap_or(i64::MAX))
}
