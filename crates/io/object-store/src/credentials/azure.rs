//! Tokens of Microsoft Entra ID, which the library fetches and renews. The variables are those of Azure's SDKs.

use std::fmt;

use async_trait::async_trait;
use object_store::azure::{AzureCredentialProvider, MicrosoftAzureBuilder};
use object_store::client::{HttpClient, HttpError, HttpRequest, HttpResponse, HttpService};

use super::services::{Service, parse};
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};
use crate::library::{Connector, http_error, to_fetch};

const CLIENT_ID: &str = "AZURE_CLIENT_ID";
const CLIENT_SECRET: &str = "AZURE_CLIENT_SECRET";
const TOKEN_FILE: &str = "AZURE_FEDERATED_TOKEN_FILE";
const CERTIFICATE: &str = "AZURE_CLIENT_CERTIFICATE_PATH";
const AUTHORITY: &str = "AZURE_AUTHORITY_HOST";
const IDENTITY_ENDPOINT: &str = "IDENTITY_ENDPOINT";

/// The tokens of a client secret, else of a workload identity, else of the managed identity; and the name of that source.
pub fn tokens(
    mut builder: MicrosoftAzureBuilder,
    environment: &Environment,
) -> Result<(AzureCredentialProvider, &'static str), SetupFault> {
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
    let (service, source) = if secret.or(environment.variable(TOKEN_FILE)).is_some() {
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
        (Service::direct(url, environment)?, "the managed identity")
    };
    let client = HttpClient::new(TokenTransport { service, secret: secret.unwrap_or_default().to_owned() });
    // The library hands out its source of tokens only as a part of a store.
    let store = builder
        .with_http_connector(Connector(client))
        .build()
        .map_err(|error| unusable(error.to_string()))?;
    Ok((store.credentials().clone(), source))
}

/// Sends the library's requests for tokens.
struct TokenTransport {
    service: Service,
    secret: String,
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
        Ok(HttpResponse::new(body.into()))
    }
}
