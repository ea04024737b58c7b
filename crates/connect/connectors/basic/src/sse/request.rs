//! Opens an event stream, and follows redirects.

use std::time::Duration;

use klamm_config::tls::TlsOptions;
use klamm_connect_api::{Failure, Problem, Settings};
use klamm_http::client::{Fetch, Fetched, StreamedBody, Url};

use super::settings::{CONNECTION_TIMEOUT_MS, HEADERS, TLS, URL, USER_AGENT, header_fields};
use crate::web;

/// Maximum number of redirects before a stream.
const REDIRECTS_MAX: usize = 5;
const EVENT_STREAM: &str = "text/event-stream";

/// How the stream is requested.
pub struct Request {
    pub url: Url,
    /// The fields of the setting `headers`. They may contain a token, so only the origin of `url` receives
    /// them, and not the target of a redirect elsewhere.
    secret_fields: Vec<(String, String)>,
    user_agent: String,
    tls: TlsOptions,
    timeout: Duration,
}

impl Request {
    /// The messages of problems do not quote the URL, which may contain a secret.
    pub fn from_settings(settings: &Settings) -> Result<Request, Problem> {
        let url =
            Url::parse(settings.text(&URL)).map_err(|fault| Problem::new(&URL, format!("url: {fault}")))?;
        let secret_fields =
            header_fields(settings.text(&HEADERS)).map_err(|reason| Problem::new(&HEADERS, reason))?;
        Ok(Request {
            url,
            secret_fields,
            user_agent: settings.text(&USER_AGENT).to_owned(),
            tls: web::tls_options(settings, "").map_err(|failure| Problem::new(&TLS, failure))?,
            timeout: settings.millis(&CONNECTION_TIMEOUT_MS),
        })
    }

    /// Asks for the events after `last_id`, which may be empty. Returns `None` if the server says with status
    /// 204 that it has no more.
    pub async fn send(&self, last_id: &str) -> Result<Option<StreamedBody>, Failure> {
        let mut url = self.url.clone();
        for _ in 0..=REDIRECTS_MAX {
            let response = self.fetch(&url, last_id)?.send_streamed().await;
            let (head, body) = response.map_err(|fault| web::no_response(&url, &fault))?;
            url = match head.status {
                204 => return Ok(None),
                301..=303 | 307 | 308 => redirected(&url, head.field("location").unwrap_or_default())?,
                _ => {
                    check_stream(&url, &head)?;
                    return Ok(Some(body));
                }
            };
        }
        Err(Failure::fatal(format!("{} redirects more than {REDIRECTS_MAX} times", self.url)))
    }

    fn fetch(&self, url: &Url, last_id: &str) -> Result<Fetch, Failure> {
        let mut fetch = Fetch::get(url.clone());
        fetch.connect_timeout = self.timeout;
        fetch.timeout = self.timeout;
        fetch.tls = if url.is_https() { Some(web::tls_connector(&self.tls)?) } else { None };
        if is_same_origin(url, &self.url) {
            fetch.custom_fields.clone_from(&self.secret_fields);
        }
        let usual = [
            ("User-Agent", self.user_agent.as_str()),
            ("Accept", EVENT_STREAM),
            ("Accept-Encoding", "identity"),
            ("Cache-Control", "no-cache"),
            ("Last-Event-ID", last_id),
        ];
        for (name, value) in usual {
            let is_set_by_user =
                fetch.custom_fields.iter().any(|(given, _)| given.eq_ignore_ascii_case(name));
            if !value.is_empty() && !is_set_by_user {
                fetch.custom_fields.push((name.to_owned(), value.to_owned()));
            }
        }
        Ok(fetch)
    }
}

fn is_same_origin(a: &Url, b: &Url) -> bool {
    a.is_https() == b.is_https() && a.host().eq_ignore_ascii_case(b.host()) && a.port() == b.port()
}

/// Fails unless the response is an event stream.
fn check_stream(url: &Url, head: &Fetched) -> Result<(), Failure> {
    let status = head.status;
    let content_type = head.field("content-type").unwrap_or_default();
    let media_type = content_type.split(';').next().unwrap_or_default().trim();
    let is_compressed =
        head.field("content-encoding").is_some_and(|coding| !coding.eq_ignore_ascii_case("identity"));
    let refusal = match status {
        200 if is_compressed => "a compressed body, which is not supported".to_owned(),
        200 if media_type.eq_ignore_ascii_case(EVENT_STREAM) => return Ok(()),
        200 => format!("the content type \"{media_type}\" instead of {EVENT_STREAM}; check the setting url"),
        401 | 403 => format!("status {status}; check the settings headers and user.agent"),
        _ => format!("status {status}"),
    };
    let message = format!("{url} has responded with {refusal}");
    Err(if web::is_temporary(status) { Failure::transient(message) } else { Failure::fatal(message) })
}

/// Resolves the field `Location`. Segments `..` are left to the server.
pub fn redirected(from: &Url, location: &str) -> Result<Url, Failure> {
    let scheme = if from.is_https() { "https" } else { "http" };
    let authority = from.authority();
    let path = from.target().split('?').next().unwrap_or_default();
    let has_scheme = location.split(['/', '?', '#']).next().is_some_and(|first| first.contains(':'));
    let absolute = match location.as_bytes() {
        [] => return Err(Failure::fatal(format!("{from} redirects without a location"))),
        [b'/', b'/', ..] => format!("{scheme}:{location}"),
        [b'/', ..] => format!("{scheme}://{authority}{location}"),
        [b'?', ..] => format!("{scheme}://{authority}{path}{location}"),
        _ if has_scheme => location.to_owned(),
        _ => {
            let (folder, _) = path.rsplit_once('/').unwrap_or_default();
            format!("{scheme}://{authority}{folder}/{location}")
        }
    };
    let to =
        Url::parse(&absolute).map_err(|fault| Failure::fatal(format!("{from} redirects to an {fault}")))?;
    if from.is_https() && !to.is_https() {
        return Err(Failure::fatal(format!("{from} redirects to {to}, which is not encrypted")));
    }
    Ok(to)
}
