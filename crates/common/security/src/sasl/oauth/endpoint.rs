//! The request for a token with client credentials (RFC 6749, section 4.4). Kafka: `ClientCredentialsJwtRetriever`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use klamm_base::base64;
use klamm_base::percent::encode_form;
use klamm_config::Properties;
use klamm_config::sasl::{Secret, TokenRequestSettings};

use crate::sasl::fault::SetupFault;
use crate::sasl::jaas::JaasEntry;

/// What a URL in a setting refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Location {
    File(PathBuf),
    Http(String),
}

impl Location {
    pub(super) fn parse(setting: &str, url: &str) -> Result<Location, SetupFault> {
        match url.split_once(':').map(|(scheme, rest)| (scheme.to_ascii_lowercase(), rest)) {
            Some((scheme, path)) if scheme == "file" => {
                Ok(Location::File(path.strip_prefix("//").unwrap_or(path).replace("%20", " ").into()))
            }
            Some((scheme, _)) if scheme == "http" || scheme == "https" => Ok(Location::Http(url.to_owned())),
            _ => Err(SetupFault::new(setting, "it is not a URL", "begin it with https://, http:// or file:")),
        }
    }
}

/// The options `ssl.*` of a JAAS entry, which apply to the connections to the issuer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TlsOptions(BTreeMap<String, Secret>);

impl TlsOptions {
    pub fn of(entry: Option<&JaasEntry>) -> TlsOptions {
        let options = entry.into_iter().flat_map(|entry| entry.with_prefix("ssl."));
        TlsOptions(options.map(|(name, value)| (format!("ssl.{name}"), value.clone())).collect())
    }

    pub fn properties(&self) -> Properties {
        self.0.iter().map(|(name, value)| (name.clone(), value.expose().to_owned())).collect()
    }
}

/// Where and how a client asks for tokens.
#[derive(Clone, Debug)]
pub struct TokenEndpoint {
    pub url: String,
    pub connect_timeout_ms: Option<i64>,
    pub read_timeout_ms: Option<i64>,
    pub retry_backoff_ms: i64,
    pub retry_backoff_max_ms: i64,
    authorization: Secret,
    scope: Option<String>,
    tls: TlsOptions,
}

impl TokenEndpoint {
    /// Settings win over the older options of the JAAS entry.
    pub(super) fn new(
        url: String,
        settings: &TokenRequestSettings,
        entry: Option<&JaasEntry>,
    ) -> Result<TokenEndpoint, SetupFault> {
        if let Some(setting) = &settings.assertion_setting {
            let remedy =
                "use a client secret, or a token file with sasl.oauthbearer.token.endpoint.url=file:PATH";
            return Err(SetupFault::new(setting, "client assertions are not supported", remedy));
        }
        let option =
            |name| entry.and_then(|entry| entry.option(name)).map(str::trim).filter(|it| !it.is_empty());
        let credential = |set: Option<&str>, name: &str, older| {
            let setting = format!("sasl.oauthbearer.client.credentials.client.{name}");
            let missing =
                || SetupFault::new(setting, "it is not set", "set it to what the token issuer has assigned");
            let value = set.or(option(older)).ok_or_else(missing)?;
            Ok::<_, SetupFault>(if settings.is_url_encoded { encode_form(value) } else { value.to_owned() })
        };
        let id = credential(settings.client_id.as_deref(), "id", "clientId")?;
        let secret =
            credential(settings.client_secret.as_ref().map(Secret::expose), "secret", "clientSecret")?;
        Ok(TokenEndpoint {
            url,
            connect_timeout_ms: settings.connect_timeout_ms,
            read_timeout_ms: settings.read_timeout_ms,
            retry_backoff_ms: settings.retry_backoff_ms,
            retry_backoff_max_ms: settings.retry_backoff_max_ms,
            authorization: Secret::new(format!(
                "Basic {}",
                base64::encode(format!("{id}:{secret}").as_bytes())
            )),
            // Kafka sends the scope as it is, so users may have encoded it themselves.
            scope: (settings.scope.as_deref().or(option("scope")))
                .map(|scope| if settings.is_url_encoded { encode_form(scope) } else { scope.to_owned() }),
            tls: TlsOptions::of(entry),
        })
    }

    /// The value of the header `Authorization`.
    pub fn authorization(&self) -> Secret {
        self.authorization.clone()
    }

    /// The form that is sent by POST.
    pub fn body(&self) -> String {
        let scope = self.scope.as_ref().map(|scope| format!("&scope={scope}"));
        format!("grant_type=client_credentials{}", scope.unwrap_or_default())
    }

    /// The settings `ssl.*` for an endpoint with HTTPS.
    pub fn tls_properties(&self) -> Properties {
        self.tls.properties()
    }
}
