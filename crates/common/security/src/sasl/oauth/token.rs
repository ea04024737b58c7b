//! A token as its client sees it. Kafka: `ClientJwtValidator`, `JwtResponseParser`.

use klamm_config::sasl::Secret;
use klamm_java::java_trim;

use super::jwt::{self, Jwt, Object};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BearerToken {
    pub value: Secret,
    /// Milliseconds since 1970.
    pub expires_ms: i64,
    pub issued_ms: Option<i64>,
}

/// Why a file or a response has no usable token. It quotes nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct TokenFault(String);

impl BearerToken {
    /// Reads a token that stands alone, as in a file.
    ///
    /// # Errors
    /// It is not a JWT with an expiry.
    pub fn parse(bytes: &[u8]) -> Result<BearerToken, TokenFault> {
        let text = str::from_utf8(bytes).unwrap_or_default().trim_start_matches('\u{feff}').trim();
        let jwt = Jwt::parse(text).ok_or_else(|| TokenFault("the token is not a JWT".into()))?;
        let expires_ms = jwt.required_time_ms("exp").map_err(TokenFault)?;
        Ok(BearerToken {
            value: Secret::new(text),
            expires_ms,
            issued_ms: jwt.time_ms("iat").map_err(TokenFault)?,
        })
    }

    /// The name of the user in this claim, as a listener takes it from a signed token. The signature is not checked.
    ///
    /// # Errors
    /// The claim is missing.
    pub fn subject(&self, claim: &str) -> Result<String, String> {
        Jwt::parse(self.value.expose())
            .ok_or("the token is not a JWT")?
            .subject(claim)
            .map(|name| java_trim(name).to_owned())
    }

    /// Reads the response of a token endpoint.
    ///
    /// # Errors
    /// It has no JWT with an expiry.
    pub fn from_response(body: &[u8]) -> Result<BearerToken, TokenFault> {
        let response: Object = serde_json::from_slice(body)
            .map_err(|_| TokenFault("the response is not a JSON object".into()))?;
        let mut tokens =
            ["access_token", "id_token"].into_iter().filter_map(|name| jwt::text(&response, name));
        let token = tokens.find(|token| !token.trim().is_empty());
        BearerToken::parse(
            token.ok_or_else(|| TokenFault("the response has no access_token".into()))?.as_bytes(),
        )
    }
}
