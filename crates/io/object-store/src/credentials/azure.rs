//! Tokens of Microsoft Entra ID, which the library fetches. The variables are those of Azure's SDKs.
//!
//! The library's cache is not used: when a renewal fails, it returns the error although its token is still valid.

use std::fmt;
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use object_store::azure::{AzureCredential, AzureCredentialProvider, MicrosoftAzureBuilder};
use object_store::client::{HttpClient, HttpError, HttpRequest, HttpResponse, HttpService};
use serde_json::Value;

use super::keys::Keys;
use super::services::{Service, parse};
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};
use crate::library::{Connector, find_cause, http_error, to_fetch};
use crate::time;

const CLIENT_ID: &str = "AZURE_CLIENT_ID";
const CLIENT_SECRET: &str = "AZURE_CLIENT_SECRET";
const TOKEN_FILE: &str = "AZURE_FEDERATED_TOKEN_FILE";
const CERTIFICATE: &str = "AZURE_CLIENT_CERTIFICATE_PATH";
const AUTHORITY: &str = "AZURE_AUTHORITY_HOST";
const IDENTITY_ENDPOINT: &str = "IDENTITY_ENDPOINT";

pub struct AzureSource {
    builder: MicrosoftAzureBuilder,
    service: Arc<Service>,
    secret: String,
    /// Completes "credentials from".
    pub name: &'static str,
}

/// The tokens of a client secret, else of a workload identity, else of the managed identity.
pub fn tokens(
    mut builder: MicrosoftAzureBuilder,
    environment: &Environment,
) -> Result<AzureSource, SetupFault> {
    let unusable = |cause: String| SetupFault::invalid("the credentials for Azure", cause);
    let required = |name| environment.variable(name).ok_or_else(|| unusable(format!("{name} is not set")));
    let address = |name, default: &Option<String>| {
        let url = environment.variable(name).or(default.as_deref());
        parse(name, url.ok_or_else(|| SetupFault::no_address(&format!("set {name}")))?)
    };
    let secret = environment.variable(CLIENT_SECRET);
    // The next source could be another identity with other rights.
    if secret.is_none() && environment.variable(CERTIFICATE).is_some() {
        return Err(unusable(format!("{CERTIFICATE} is not supported; use {CLIENT_SECRET}")));
    }
    let (service, name) = if secret.or(environment.variable(TOKEN_FILE)).is_some() {
        let url = address(AUTHORITY, &environment.azure_token_service)?;
        builder = builder
            .with_authority_host(url.to_string().trim_end_matches('/'))
            .with_client_id(required(CLIENT_ID)?)
            .with_tenant_id(required("AZURE_TENANT_ID")?);
        builder = match secret {
            Some(secret) => builder.with_client_secret(secret),
            None => builder.with_federated_token_file(required(TOKEN_FILE)?),
        };
        (Service::remote(url, environment)?, if secret.is_some() { CLIENT_SECRET } else { TOKEN_FILE })
    } else {
        let url = address(IDENTITY_ENDPOINT, &environment.azure_identity_service)?;
        builder = builder.with_msi_endpoint(url.to_string());
        if let Some(id) = environment.variable(CLIENT_ID) {
            builder = builder.with_client_id(id);
        }
        (Service::azure_identity(url, environment)?, "the managed identity")
    };
    let secret = secret.unwrap_or_default().to_owned();
    let source = AzureSource { builder, service: Arc::new(service), secret, name };
    source.provider(Arc::default()).map_err(|failure| unusable(failure.cause))?;
    Ok(source)
}

impl AzureSource {
    pub async fn fetch(&self) -> Result<Keys, Failure> {
        let expires_at = Arc::new(OnceLock::new());
        let provider = self.provider(expires_at.clone())?;
        let credential = provider.get_credential().await.map_err(|error| {
            // The library's own messages may quote the response with the token.
            find_cause::<Failure>(&error).unwrap_or_else(|| Failure::unavailable("the token cannot be read"))
        })?;
        let keys = match &*credential {
            AzureCredential::BearerToken(token) => Keys::bearer(token, None),
            _ => None,
        };
        Ok(Keys { expires_at: expires_at.get().copied(), ..self.service.keys(keys)? })
    }

    /// A provider with an empty cache. The library hands it out only as a part of a store.
    fn provider(&self, expires_at: Arc<OnceLock<i64>>) -> Result<AzureCredentialProvider, Failure> {
        let transport =
            TokenTransport { service: self.service.clone(), secret: self.secret.clone(), expires_at };
        let builder = self.builder.clone().with_http_connector(Connector(HttpClient::new(transport)));
        let store = builder.build().map_err(|error| Failure::refused(error.to_string()))?;
        Ok(store.credentials().clone())
    }
}

/// When the token of a response expires, in seconds since 1970. The managed identity sends a time as text, and Entra ID
/// a lifetime as a number.
fn expiry(body: &[u8]) -> Option<i64> {
    let document: Value = serde_json::from_slice(body).ok()?;
    match document["expires_on"].as_str() {
        Some(text) => text.parse().ok(),
        None => time::now().checked_add(document["expires_in"].as_i64()?),
    }
}

/// Sends the library's request for one token.
struct TokenTransport {
    service: Arc<Service>,
    secret: String,
    /// Receives the token's expiry, which the library does not return.
    expires_at: Arc<OnceLock<i64>>,
}

impl fmt::Debug for TokenTransport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TokenTransport").finish_non_exhaustive()
    }
}

#[async_trait]
impl HttpService for TokenTransport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let fetch = to_fetch(request, &self.service.route).await.map_err(http_error)?;
        // The library has default addresses of its own, but only the environment may name a server.
        if fetch.url().authority() != self.service.url.authority() {
            return Err(http_error(Failure::refused(format!(
                "{} is not the configured service",
                fetch.url()
            ))));
        }
        let body = self.service.send(fetch, &self.secret).await.map_err(http_error)?;
        if let Some(seconds) = expiry(&body) {
            self.expires_at.get_or_init(|| seconds);
        }
        Ok(HttpResponse::new(body.into()))
    }
}
