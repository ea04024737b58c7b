//! Requests OAuth tokens with client credentials (RFC 6749, 4.4; Kafka: `HttpJwtRetriever`).

use std::time::Duration;

use klamm_config::tls::TlsOptions;
use klamm_http::client::{Fetch, Fetched, Url};
use klamm_security::sasl::{BearerToken, TokenEndpoint};
use tokio::time::Instant;

use super::fault::SecurityFault;
use crate::runtime::clock::bounded;

pub const SETTING: &str = "sasl.oauthbearer.token.endpoint.url";
/// Maximum length of what a fault quotes from a response.
const QUOTED_CHARS_MAX: usize = 200;

pub struct Endpoint {
    fetch: Fetch,
    /// Pause before the second attempt; it doubles with each further one.
    backoff: Duration,
    /// Time after which no further attempt begins.
    backoff_max: Duration,
}

/// A failed attempt.
struct Failure {
    cause: String,
    is_retriable: bool,
}

impl Endpoint {
    pub fn new(settings: &TokenEndpoint) -> Result<Endpoint, SecurityFault> {
        let url =
            Url::parse(&settings.url).map_err(|fault| SecurityFault::Sasl(format!("{SETTING}: {fault}")))?;
        let mut fetch = Fetch::post(url, "application/x-www-form-urlencoded", settings.body());
        fetch.fields.push(("Accept", "application/json".to_owned()));
        fetch.fields.push(("Authorization", settings.authorization().expose().to_owned()));
        if fetch.url().is_https() {
            let options = TlsOptions::from_properties(&settings.tls_properties())?;
            fetch.tls = Some(klamm_http::client::connector(&options).map_err(SecurityFault::tls)?);
        }
        let millis = |ms: i64| bounded(Duration::from_millis(u64::try_from(ms).unwrap_or(0)));
        let limit = |ms: Option<i64>, default| ms.filter(|ms| *ms > 0).map_or(default, millis);
        fetch.connect_timeout = limit(settings.connect_timeout_ms, fetch.connect_timeout);
        fetch.timeout = limit(settings.read_timeout_ms, fetch.timeout);
        let backoff = millis(settings.retry_backoff_ms.max(1));
        Ok(Endpoint { fetch, backoff, backoff_max: millis(settings.retry_backoff_max_ms) })
    }

    /// A new token, or the cause of the last failure. Temporary failures are retried.
    pub async fn request(&self) -> Result<BearerToken, String> {
        let end = Instant::now() + self.backoff_max;
        let mut pause = self.backoff;
        loop {
            match self.attempt().await {
                Ok(token) => return Ok(token),
                Err(failure) if failure.is_retriable && Instant::now() + pause < end => {
                    tokio::time::sleep(pause).await;
                    pause *= 2;
                }
                Err(Failure { cause, .. }) => {
                    return Err(format!(
                        "cannot get an OAuth token from {} ({SETTING}): {cause}",
                        self.fetch.url()
                    ));
                }
            }
        }
    }

    async fn attempt(&self) -> Result<BearerToken, Failure> {
        let sent = self.fetch.send().await;
        let Fetched { status, body, .. } =
            sent.map_err(|fault| Failure { cause: fault.to_string(), is_retriable: fault.is_retriable() })?;
        if !matches!(status, 200 | 201) {
            let cause = format!("HTTP status {status}{}", explanation(status, &body));
            return Err(Failure { cause, is_retriable: matches!(status, 408 | 429 | 500 | 502..=504) });
        }
        BearerToken::from_response(&body)
            .map_err(|fault| Failure { cause: fault.to_string(), is_retriable: false })
    }
}

/// The standard fields of an error response (RFC 6749, 5.2). Other contents may repeat the request with its secret.
fn explanation(status: u16, body: &[u8]) -> String {
    if (300..400).contains(&status) {
        return "; redirects are not followed".to_owned();
    }
    let json: serde_json::Value = serde_json::from_slice(body).unwrap_or_default();
    let fields = ["error", "error_description"].into_iter().filter_map(|name| json.get(name)?.as_str());
    let text: String = fields.flat_map(|text| [": ", text]).collect();
    text.chars().take(QUOTED_CHARS_MAX).map(|letter| if letter.is_control() { ' ' } else { letter }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_quote_only_the_standard_fields() {
        let body = br#"{"error":"invalid_client","error_description":"no\nway","request":"secret"}"#;
        assert_eq!(explanation(401, body), ": invalid_client: no way");
        assert_eq!(explanation(500, b"<html>secret</html>"), "");
        assert_eq!(explanation(302, body), "; redirects are not followed");
    }
}
