//! Sends requests to the catalog with the login, and explains their errors.

use std::cell::RefCell;
use std::time::Duration;

use klamm_base::{base64, percent};
use klamm_config::tls::TlsOptions;
use klamm_connect_api::{Bytes, Failure, FailureKind};
use klamm_http::Method;
use klamm_http::client::{Fetch, Fetched, Pool, Sending, Url, connector};
use klamm_store::{AwsSigner, Environment};
use klamm_transport::TlsConnector;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::Instant;

use crate::options::LoginOptions;

const TIMEOUT: Duration = Duration::from_secs(60);
/// It is shorter than that of common servers, so that a commit is rarely sent on a connection that is just being closed.
const IDLE_TIME: Duration = Duration::from_secs(4);
/// The metadata of a table has about 1 KB for each snapshot.
const RESPONSE_BYTES_MAX: usize = 512 << 20;
const MESSAGE_CHARACTERS_MAX: usize = 500;
/// The pauses before a request is repeated that changes nothing. A failure costs the task the records that it has collected.
const PAUSES_MS: [u64; 4] = [100, 500, 2000, 5000];

/// Why a request has failed.
pub struct Fault {
    /// `None` without a response.
    pub status: Option<u16>,
    pub failure: Failure,
}

impl From<Failure> for Fault {
    fn from(failure: Failure) -> Fault {
        Fault { status: None, failure }
    }
}

/// The parser's message is left out, because it may quote credentials.
pub fn parse<T: DeserializeOwned>(body: &[u8], what: &str) -> Result<T, Failure> {
    serde_json::from_slice(body).map_err(|error| {
        let place = format!("line {}, column {}", error.line(), error.column());
        Failure::fatal(format!("the catalog's response is no {what} that Klamm can read, at {place}"))
    })
}

pub struct Client {
    headers: Vec<(String, String)>,
    login: LoginOptions,
    signer: Option<AwsSigner>,
    /// The token for client credentials, and when it is renewed.
    token: RefCell<Option<(String, Instant)>>,
    tls: RefCell<Option<TlsConnector>>,
    pool: Pool,
}

impl Client {
    /// # Errors
    /// There are no credentials for signatures.
    pub fn new(headers: Vec<(String, String)>, login: LoginOptions) -> Result<Client, Failure> {
        let signer = match &login {
            LoginOptions::Signature { service, settings } => {
                Some(AwsSigner::new(service, settings, &Environment::of_process()).map_err(Failure::fatal)?)
            }
            _ => None,
        };
        Ok(Client {
            headers,
            login,
            signer,
            token: RefCell::default(),
            tls: RefCell::default(),
            pool: Pool::new(IDLE_TIME),
        })
    }

    /// Returns the body of a successful response. Only a GET is repeated after a transient failure.
    ///
    /// # Errors
    /// There is no response, or it has another status than 2xx.
    pub async fn send(&self, method: Method, url: &str, request: Option<&Value>) -> Result<Bytes, Fault> {
        let url =
            Url::parse(url).map_err(|fault| Failure::fatal(format!("the catalog's address: {fault}")))?;
        let body = request.map(|request| Bytes::from(request.to_string()));
        let mut pauses = PAUSES_MS.into_iter().filter(|_| method == Method::Get);
        let mut may_log_in = matches!(self.login, LoginOptions::Client { .. });
        loop {
            let fault = match self.attempt(method, &url, body.clone()).await {
                Ok(body) => return Ok(body),
                Err(fault) => fault,
            };
            // The token may have been revoked, or the catalog may have lost its sessions.
            if matches!(fault.status, Some(401 | 419)) && may_log_in {
                may_log_in = false;
                self.token.take();
                continue;
            }
            match pauses.next().filter(|_| fault.failure.kind == FailureKind::Transient) {
                Some(millis) => tokio::time::sleep(Duration::from_millis(millis)).await,
                None => return Err(fault),
            }
        }
    }

    async fn attempt(&self, method: Method, url: &Url, body: Option<Bytes>) -> Result<Bytes, Fault> {
        let mut fetch = Fetch::new(method, url.clone());
        fetch.custom_fields.clone_from(&self.headers);
        if let Some(signer) = &self.signer {
            let fields = signer.fields(method, url, body.clone().unwrap_or_default()).await;
            fetch.custom_fields.extend(fields.map_err(Failure::transient)?);
        }
        fetch.fields.extend(self.authorization().await?.map(|value| ("Authorization", value)));
        if let Some(body) = body {
            fetch = fetch.with_body("application/json", body);
        }
        self.exchange(fetch, "the catalog").await
    }

    async fn authorization(&self) -> Result<Option<String>, Failure> {
        let (url, form) = match &self.login {
            LoginOptions::None | LoginOptions::Signature { .. } => return Ok(None),
            LoginOptions::Token(token) => return Ok(Some(format!("Bearer {token}"))),
            LoginOptions::Basic { user, password } => {
                return Ok(Some(format!(
                    "Basic {}",
                    base64::encode(format!("{user}:{password}").as_bytes())
                )));
            }
            LoginOptions::Client { url, form } => (url, form),
        };
        if let Some((token, _)) =
            self.token.borrow().as_ref().filter(|(_, renewal)| Instant::now() < *renewal)
        {
            return Ok(Some(format!("Bearer {token}")));
        }
        let pairs: Vec<String> =
            form.iter().map(|(name, value)| format!("{name}={}", percent::encode_form(value))).collect();
        let mut fetch = Fetch::post(url.clone(), "application/x-www-form-urlencoded", pairs.join("&"));
        // Polaris selects its realm by such a field.
        fetch.custom_fields.clone_from(&self.headers);
        let body = self.exchange(fetch, "the server for tokens").await.map_err(|fault| fault.failure)?;
        let response: Value = parse(&body, "token")?;
        let token = response["access_token"].as_str();
        let token = token.ok_or_else(|| Failure::fatal("the server for tokens has sent no access_token"))?;
        let lifetime = Duration::from_secs(response["expires_in"].as_u64().unwrap_or(3600).min(86_400));
        self.token.replace(Some((token.to_owned(), Instant::now() + lifetime / 2)));
        Ok(Some(format!("Bearer {token}")))
    }

    async fn exchange(&self, mut fetch: Fetch, server: &str) -> Result<Bytes, Fault> {
        let server = format!("{server} at {}", fetch.url().authority());
        if fetch.url().is_https() {
            if self.tls.borrow().is_none() {
                self.tls.replace(Some(connector(&TlsOptions::default()).map_err(Failure::fatal)?));
            }
            fetch.tls = self.tls.borrow().clone();
        }
        fetch.timeout = TIMEOUT;
        fetch.body_bytes_max = RESPONSE_BYTES_MAX;
        let sending = Sending { silence_max: TIMEOUT, needs_new_connection: false };
        match self.pool.send(&fetch, sending).await {
            Ok(response) if (200..300).contains(&response.status) => Ok(response.body),
            Ok(response) => Err(refusal(&server, &response)),
            Err(fault) => {
                let message = format!("a request to {server} has failed: {fault}");
                Err(if fault.is_retriable() { Failure::transient(message) } else { Failure::fatal(message) }
                    .into())
            }
        }
    }
}

fn refusal(server: &str, response: &Fetched) -> Fault {
    let status = response.status;
    let document: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    // The forms of Iceberg, of OAuth and of Amazon.
    let texts = [
        &document["error"]["message"],
        &document["error_description"],
        &document["error"],
        &document["message"],
    ];
    let mut message = format!("{server} has responded with status {status}");
    if let Some(text) = texts.into_iter().find_map(Value::as_str) {
        message.push_str(": ");
        message.extend(
            text.chars().take(MESSAGE_CHARACTERS_MAX).map(|it| if it.is_control() { ' ' } else { it }),
        );
    }
    let failure = match status {
        408 | 409 | 429 | 500.. => Failure::transient(message),
        401 | 419 => {
            Failure::fatal(message).remedy("check iceberg.catalog.credential or iceberg.catalog.token")
        }
        _ => Failure::fatal(message),
    };
    Fault { status: Some(status), failure }
}
