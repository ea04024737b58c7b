//! From the settings of a client to the source of its tokens. Kafka: `OAuthBearerLoginCallbackHandler`.

use std::path::PathBuf;

use klamm_config::sasl::{LoginSettings, RefreshSettings, Secret};

use super::endpoint::{Location, TokenEndpoint};
use super::exchange::{OAuthClient, is_extension};
use super::token::BearerToken;
use super::unsecured::UnsecuredLogin;
use crate::sasl::classes::{self, FILE_RETRIEVER, TOKEN_LOGIN};
use crate::sasl::client::ClientExchange;
use crate::sasl::fault::SetupFault;
use crate::sasl::jaas::{Context, Module};

const URL: &str = "sasl.oauthbearer.token.endpoint.url";

/// Where a client gets its tokens.
#[derive(Clone, Debug)]
pub enum TokenSource {
    /// The client creates its tokens itself, without a signature.
    Unsecured(UnsecuredLogin),
    /// Another program keeps a token in this file.
    File(PathBuf),
    Endpoint(Box<TokenEndpoint>),
}

#[derive(Debug)]
pub struct OAuthLogin {
    pub source: TokenSource,
    /// Pairs that are sent with the token (KIP-342).
    extensions: Vec<(String, Secret)>,
    refresh: RefreshSettings,
}

impl OAuthLogin {
    pub fn new(settings: &LoginSettings, context: &Context) -> Result<OAuthLogin, SetupFault> {
        let entry = context.of(Module::OAuthBearer).next();
        let request = &settings.token_request;
        let is_unsecured = entry.is_some_and(|entry| entry.with_prefix("unsecuredLogin").next().is_some());
        // Kafka needs the handler class too, and fails without it.
        let has_issuer = classes::names(settings.login_handler.as_ref(), TOKEN_LOGIN)
            || (request.url.is_some() && !is_unsecured);
        let (source, prefix) = match (has_issuer, &request.url) {
            (false, _) => (TokenSource::Unsecured(UnsecuredLogin::new(context)?), "unsecuredLoginExtension_"),
            (true, None) => {
                return Err(SetupFault::new(
                    URL,
                    "it is not set",
                    "set it to the URL of the issuer, or to file:PATH",
                ));
            }
            (true, Some(url)) => match Location::parse(URL, url)? {
                Location::File(path) => (TokenSource::File(path), "extension_"),
                Location::Http(_) if classes::names(request.retriever.as_ref(), FILE_RETRIEVER) => {
                    return Err(SetupFault::new(URL, "FileJwtRetriever needs a file", "set it to file:PATH"));
                }
                Location::Http(url) => {
                    (TokenSource::Endpoint(Box::new(TokenEndpoint::new(url, request, entry)?)), "extension_")
                }
            },
        };
        let extensions = entry.into_iter().flat_map(|entry| entry.with_prefix(prefix));
        let extensions = Vec::from_iter(extensions.map(|(name, value)| (name.to_owned(), value.clone())));
        if let Some((name, _)) =
            extensions.iter().find(|(name, value)| name == "auth" || !is_extension(name, value.expose()))
        {
            let remedy =
                "use only letters in its name, which may not be auth, and printable ASCII in its value";
            return Err(context.fault(format!("the extension {name} is invalid"), remedy));
        }
        Ok(OAuthLogin { source, extensions, refresh: settings.refresh })
    }

    pub fn begin(&self, token: &BearerToken) -> Box<dyn ClientExchange> {
        Box::new(OAuthClient::new(&token.value, &self.extensions))
    }

    /// A fraction of the token's lifetime; not within the minimum period, and not within the buffer before the expiry,
    /// unless the token is too short for both. Kafka: `ExpiringCredentialRefreshingLogin`.
    pub fn refresh_at_ms(&self, token: &BearerToken, now_ms: i64) -> i64 {
        let RefreshSettings { window_factor, min_period_ms, buffer_ms } = self.refresh;
        let expires_ms = token.expires_ms;
        let part_from = |start_ms: i64| {
            let part = expires_ms.saturating_sub(start_ms) as f64 * window_factor.clamp(0.0, 1.0);
            start_ms.saturating_add(part as i64)
        };
        let earliest = now_ms.saturating_add(min_period_ms);
        let latest = expires_ms.saturating_sub(buffer_ms);
        match earliest <= latest {
            true => part_from(token.issued_ms.unwrap_or(now_ms)).clamp(earliest, latest),
            false => part_from(now_ms),
        }
    }
}
