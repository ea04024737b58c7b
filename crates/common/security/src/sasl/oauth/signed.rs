//! Checks signed tokens: signature, times, issuer, audience. Kafka: `BrokerJwtValidator`.

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_config::Properties;
use klamm_config::sasl::JwtSettings;
use klamm_java::java_trim;

use super::endpoint::{Location, TlsOptions};
use super::exchange::{Invalid, Valid, Validator};
use super::jwt::{self, Jwt};
use super::keys::KeySet;
use crate::sasl::fault::SetupFault;
use crate::sasl::jaas::{Context, Module};
use crate::sasl::server::QuotedText;

const URL: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// The current keys of an issuer. The server fetches them.
pub trait KeySource: Send + Sync {
    fn keys(&self) -> Arc<KeySet>;

    /// A token names a key that is not among them, so they should be fetched again soon. Any client can cause this call.
    fn note_unknown_key(&self);
}

/// Where the keys of an issuer are, and how often they are fetched.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyEndpoint {
    pub location: Location,
    pub refresh_ms: i64,
    pub retry_backoff_ms: i64,
    pub retry_backoff_max_ms: i64,
    tls: TlsOptions,
}

impl KeyEndpoint {
    /// The setting with the location.
    pub const SETTING: &str = URL;

    /// The settings `ssl.*` for an endpoint with HTTPS.
    pub fn tls_properties(&self) -> Properties {
        self.tls.properties()
    }
}

pub struct SignedValidator {
    settings: JwtSettings,
    keys: Arc<dyn KeySource>,
}

impl SignedValidator {
    /// Fails if the settings leave out a check without saying so.
    pub fn new(
        settings: &JwtSettings,
        context: &Context,
        key_source: &mut dyn FnMut(KeyEndpoint) -> Arc<dyn KeySource>,
    ) -> Result<SignedValidator, SetupFault> {
        let Some(url) = &settings.jwks_url else {
            let cause = "it is not set, so signatures of tokens cannot be checked";
            return Err(SetupFault::new(URL, cause, "set it to the URL of the issuer's keys"));
        };
        for (claim, is_set, is_waived) in [
            ("audience", !settings.audiences.is_empty(), settings.allows_any_audience),
            ("issuer", settings.issuer.is_some(), settings.allows_any_issuer),
        ] {
            if !is_set && !is_waived {
                return Err(SetupFault::new(
                    format!("sasl.oauthbearer.expected.{claim}"),
                    format!("it is not set, so tokens with any {claim} would be accepted"),
                    format!("set it, or set sasl.oauthbearer.allow.unverified.{claim}=true"),
                ));
            }
        }
        let keys = key_source(KeyEndpoint {
            location: Location::parse(URL, url)?,
            refresh_ms: settings.jwks_refresh_ms,
            retry_backoff_ms: settings.jwks_retry_backoff_ms,
            retry_backoff_max_ms: settings.jwks_retry_backoff_max_ms,
            tls: TlsOptions::of(context.of(Module::OAuthBearer).next()),
        });
        Ok(SignedValidator { settings: settings.clone(), keys })
    }

    fn check_parties(&self, jwt: &Jwt<'_>) -> Result<(), String> {
        let JwtSettings { issuer, audiences, .. } = &self.settings;
        let actual = jwt::text(&jwt.claims, "iss");
        if issuer.is_some() && actual != issuer.as_deref() {
            let actual = QuotedText(actual.unwrap_or_default());
            return Err(format!("its issuer {actual} is not sasl.oauthbearer.expected.issuer"));
        }
        if audiences.is_empty() {
            return Ok(());
        }
        let actual = jwt.texts("aud")?;
        if !audiences.iter().any(|audience| actual.contains(&audience.as_str())) {
            let actual = actual.join(",");
            return Err(format!(
                "its audience {} is not in sasl.oauthbearer.expected.audience",
                QuotedText(&actual)
            ));
        }
        Ok(())
    }

    /// Scopes grant nothing, but like Kafka this refuses empty and repeated ones, and ignores a claim of another type.
    fn check_scopes(&self, jwt: &Jwt<'_>) -> Result<(), String> {
        let claim = &self.settings.scope_claim;
        let mut seen = BTreeSet::new();
        if !jwt.claims.get(claim).is_some_and(|value| value.is_string() || value.is_array()) {
            return Ok(());
        }
        let mut scopes = jwt.texts(claim)?.into_iter().map(java_trim);
        match scopes.all(|scope| !scope.is_empty() && seen.insert(scope)) {
            true => Ok(()),
            false => Err(format!("the claim {claim} has an empty or repeated scope")),
        }
    }
}

impl Validator for SignedValidator {
    fn validate(&self, token: &str, now_ms: i64) -> Result<Valid, Invalid> {
        let jwt = Jwt::parse(token).ok_or("it is not a JWT")?;
        if let Err(unverified) = self.keys.keys().verify(&jwt) {
            if unverified.is_key_unknown {
                self.keys.note_unknown_key();
            }
            return Err(unverified.cause.into());
        }
        let skew_ms = self.settings.clock_skew_ms;
        let end_ms = jwt.required_time_ms("exp")?;
        let expires_ms = jwt::end_of_session(end_ms, skew_ms, now_ms)?;
        if end_ms < jwt.required_time_ms("iat")?.max(jwt.time_ms("nbf")?.unwrap_or(0)) {
            return Err("it expires before it begins".into());
        }
        if jwt.time_ms("nbf")?.is_some_and(|from_ms| from_ms > now_ms.saturating_add(skew_ms)) {
            return Err("it is not valid yet".into());
        }
        self.check_parties(&jwt)?;
        self.check_scopes(&jwt)?;
        Ok(Valid { user: java_trim(jwt.subject(&self.settings.subject_claim)?).to_owned(), expires_ms })
    }
}
