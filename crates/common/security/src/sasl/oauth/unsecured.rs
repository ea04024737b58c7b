//! Tokens without a signature, which any client can make. Kafka uses them unless it is configured otherwise:
//! `OAuthBearerUnsecuredLoginCallbackHandler`, `OAuthBearerUnsecuredValidatorCallbackHandler`.

use klamm_config::sasl::Secret;
use serde_json::{Value, json};

use super::exchange::{Invalid, Valid, Validator};
use super::jwt::{self, Jwt, Object};
use super::token::BearerToken;
use crate::sasl::fault::SetupFault;
use crate::sasl::jaas::{Context, JaasEntry, Module};

const LIFETIME_SECONDS: i64 = 3_600;

/// The claims of the tokens that a client makes.
#[derive(Clone, Debug)]
pub struct UnsecuredLogin {
    claims: Object,
    lifetime_ms: i64,
}

impl UnsecuredLogin {
    pub(super) fn new(context: &Context) -> Result<UnsecuredLogin, SetupFault> {
        let entry = context.require(Module::OAuthBearer)?;
        let mut claims = Object::new();
        for (name, value) in entry.with_prefix("unsecuredLoginStringClaim_") {
            claims.insert(name.to_owned(), value.expose().into());
        }
        for (name, value) in entry.with_prefix("unsecuredLoginNumberClaim_") {
            let number: f64 = value.expose().trim().parse().map_err(|_| no_number(context, name))?;
            claims.insert(name.to_owned(), number.into());
        }
        for (name, value) in entry.with_prefix("unsecuredLoginListClaim_") {
            // The first character separates the elements.
            let mut chars = value.expose().chars();
            let list = chars.next().filter(|_| !chars.as_str().is_empty()).map(|c| chars.as_str().split(c));
            claims.insert(name.to_owned(), Value::from_iter(list.into_iter().flatten()));
        }
        if let Some(name) = ["iat", "exp"].into_iter().find(|name| claims.contains_key(*name)) {
            return Err(
                context.fault(format!("the claim {name} cannot be set"), "use unsecuredLoginLifetimeSeconds")
            );
        }
        let subject = option(entry, "unsecuredLoginPrincipalClaimName").unwrap_or("sub");
        if !claims.contains_key(subject) {
            let remedy = format!(
                "set sasl.oauthbearer.token.endpoint.url, or for tests add unsecuredLoginStringClaim_{subject}=\"NAME\""
            );
            return Err(context.fault("OAUTHBEARER has no source of tokens", remedy));
        }
        let seconds = number(context, entry, "unsecuredLoginLifetimeSeconds")?.unwrap_or(LIFETIME_SECONDS);
        Ok(UnsecuredLogin { claims, lifetime_ms: seconds.saturating_mul(1_000) })
    }

    pub fn token(&self, now_ms: i64) -> BearerToken {
        let expires_ms = now_ms.saturating_add(self.lifetime_ms);
        let mut claims = self.claims.clone();
        for (name, ms) in [("iat", now_ms), ("exp", expires_ms)] {
            claims.insert(name.to_owned(), (ms as f64 / 1_000.0).into());
        }
        let [header, claims] =
            [json!({"alg": "none"}), claims.into()].map(|it| jwt::encode(it.to_string().as_bytes()));
        BearerToken { value: Secret::new(format!("{header}.{claims}.")), expires_ms, issued_ms: Some(now_ms) }
    }
}

pub struct UnsecuredValidator {
    subject_claim: String,
    scope_claim: String,
    required_scopes: Vec<String>,
    clock_skew_ms: i64,
}

impl UnsecuredValidator {
    pub fn new(context: &Context) -> Result<UnsecuredValidator, SetupFault> {
        let entry = context.require(Module::OAuthBearer)?;
        let scopes = option(entry, "unsecuredValidatorRequiredScope").unwrap_or_default();
        Ok(UnsecuredValidator {
            subject_claim: option(entry, "unsecuredValidatorPrincipalClaimName").unwrap_or("sub").to_owned(),
            scope_claim: option(entry, "unsecuredValidatorScopeClaimName").unwrap_or("scope").to_owned(),
            required_scopes: scopes.split_whitespace().map(str::to_owned).collect(),
            clock_skew_ms: number(context, entry, "unsecuredValidatorAllowableClockSkewMs")?
                .unwrap_or(0)
                .max(0),
        })
    }
}

impl Validator for UnsecuredValidator {
    fn validate(&self, token: &str, now_ms: i64) -> Result<Valid, Invalid> {
        let jwt = Jwt::parse(token).ok_or("it is not a JWT")?;
        if jwt.algorithm() != "none" || !jwt.signature.is_empty() {
            return Err("it is signed, but the listener has no sasl.oauthbearer.jwks.endpoint.url".into());
        }
        let user = jwt.subject(&self.subject_claim)?.to_owned();
        let expires_ms = jwt.required_time_ms("exp")?;
        let issued_ms = jwt.time_ms("iat")?;
        if issued_ms.is_some_and(|at| at > now_ms.saturating_add(self.clock_skew_ms) || at >= expires_ms) {
            return Err("it was issued in the future, or after its expiry".into());
        }
        let expires_ms = jwt::end_of_session(expires_ms, self.clock_skew_ms, now_ms)?;
        let scopes = jwt.texts(&self.scope_claim)?;
        let is_granted =
            |required: &&String| scopes.iter().flat_map(|it| it.split(' ')).any(|it| it == *required);
        if let Some(missing) = self.required_scopes.iter().find(|required| !is_granted(required)) {
            let required_scopes = Some(format!("[{}]", self.required_scopes.join(", ")));
            return Err(Invalid { cause: format!("it lacks the scope {missing}"), required_scopes });
        }
        Ok(Valid { user, expires_ms })
    }
}

fn option<'a>(entry: &'a JaasEntry, name: &str) -> Option<&'a str> {
    entry.option(name).map(str::trim).filter(|value| !value.is_empty())
}

fn number(context: &Context, entry: &JaasEntry, name: &str) -> Result<Option<i64>, SetupFault> {
    option(entry, name).map(|text| text.parse().map_err(|_| no_number(context, name))).transpose()
}

fn no_number(context: &Context, name: &str) -> SetupFault {
    context.fault(format!("{name} is not a number"), "correct it")
}
