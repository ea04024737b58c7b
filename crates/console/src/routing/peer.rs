//! Asks the console of another node for a user.

use std::time::Duration;

use klamm_http::client::{Fetch, Url};
use klamm_operations::{Fault, FaultKind, Result};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::route::PREFIX;
use crate::options::Options;
use crate::user::User;

/// Maximum time for connecting, and for the response.
const TIME_MAX: Duration = Duration::from_secs(2);
const RESPONSE_BYTES_MAX: usize = 16 << 20;

pub async fn ask<T: DeserializeOwned>(
    options: &Options,
    user: &User,
    console: &str,
    target: &str,
) -> Result<T> {
    let url = Url::parse(&format!("{console}{PREFIX}{target}")).map_err(unavailable)?;
    // Credentials that have arrived encrypted must not travel on unencrypted.
    if url.is_https() != options.listener.is_https {
        let fault = Fault::new(FaultKind::Unsupported, "only one of the two consoles uses https");
        return Err(fault.with_remedy("use the same scheme in klamm.console.listener of all nodes"));
    }
    let mut fetch = Fetch::get(url);
    fetch.fields.extend(user.account.iter().map(|account| ("Authorization", account.authorization.clone())));
    fetch.tls = options.tls.as_ref().map(|(_, connector)| connector.clone());
    (fetch.connect_timeout, fetch.timeout, fetch.body_bytes_max) = (TIME_MAX, TIME_MAX, RESPONSE_BYTES_MAX);
    let response = fetch.send().await.map_err(unavailable)?;
    match response.status {
        200 => serde_json::from_slice(&response.body).map_err(unavailable),
        status => Err(refusal(status, &serde_json::from_slice(&response.body).unwrap_or_default())),
    }
}

/// Never `Unauthenticated`, which would make the pages end a session that is valid here.
fn refusal(status: u16, fault: &Value) -> Fault {
    let kind = match status {
        401 | 403 => FaultKind::Forbidden,
        404 => FaultKind::NotFound,
        _ => FaultKind::Unavailable,
    };
    let message = fault["message"].as_str().map_or_else(|| format!("status {status}"), str::to_owned);
    Fault { remedy: fault["remedy"].as_str().map(str::to_owned), ..Fault::new(kind, message) }
}

fn unavailable(cause: impl std::fmt::Display) -> Fault {
    Fault::new(FaultKind::Unavailable, cause)
}
