//! Asks the console of another node for a user.

use std::time::Duration;

use klamm_http::client::{Fetch, Url};
use klamm_operations::{Fault, FaultKind, Result};
use klamm_settings::HttpListener;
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
    check_route(&options.listener, &url)?;
    let mut fetch = Fetch::get(url);
    fetch.proxy = None;
    fetch.fields.extend(user.account.iter().map(|account| ("Authorization", account.authorization.clone())));
    fetch.tls = options.tls.as_ref().map(|(_, connector)| connector.clone());
    fetch.connect_timeout = TIME_MAX;
    fetch.timeout = TIME_MAX;
    fetch.body_bytes_max = RESPONSE_BYTES_MAX;
    let response = fetch.send().await.map_err(unavailable)?;
    match response.status {
        200 => serde_json::from_slice(&response.body).map_err(unavailable),
        status => Err(refusal(status, &serde_json::from_slice(&response.body).unwrap_or_default())),
    }
}

/// Credentials must not travel on with less protection than they have arrived with.
fn check_route(own: &HttpListener, url: &Url) -> Result<()> {
    let peer = HttpListener { is_https: url.is_https(), host: url.host().to_owned(), port: url.port() };
    let cause = if peer.is_https != own.is_https {
        "only one of the two consoles uses https"
    } else if !peer.is_https && own.is_loopback() && !peer.is_loopback() {
        "your credentials would leave this machine unencrypted"
    } else {
        return Ok(());
    };
    Err(Fault::new(FaultKind::Unsupported, cause)
        .with_remedy("use https in klamm.console.listener of all nodes"))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_keep_their_protection() {
        let allows =
            |own, peer| check_route(&HttpListener::parse(own).unwrap(), &Url::parse(peer).unwrap()).is_ok();
        assert!(allows("https://localhost:1", "https://b:1") && allows("http://a:1", "http://b:1"));
        assert!(allows("http://localhost:1", "http://127.0.0.1:2"));
        assert!(!allows("https://a:1", "http://b:1") && !allows("http://localhost:1", "http://b:1"));
    }
}
