//! The workers of a Connect cluster: their URLs, the login for each, and TLS.

use klamm_base::base64;
use klamm_client_core::properties::{Effect, Resolved, effect};
use klamm_client_core::security::{TlsConnector, TlsOptions};
use klamm_config::Properties;
use klamm_http::client::Url;

use crate::{Fault, Result};

const PREFIX: &str = "connect.";
pub const URL: &str = "connect.url";
pub const USER_INFO: &str = "connect.basic.auth.user.info";
pub const TOKEN: &str = "connect.bearer.auth.token";

/// Whether the client of the workers reads this property.
pub fn is_setting(name: &str) -> bool {
    let is_of_tls = |rest: &str| rest.starts_with("ssl.") && effect(rest) == Effect::Applied;
    [URL, USER_INFO, TOKEN].contains(&name) || name.strip_prefix(PREFIX).is_some_and(is_of_tls)
}

#[derive(Clone)]
pub struct Worker {
    /// The URL without credentials and without a final slash.
    pub base: String,
    /// The value of the header field.
    pub authorization: Option<String>,
    is_https: bool,
}

/// At least one worker, from URLs between commas.
pub fn parse(urls: &str) -> Result<Vec<Worker>> {
    let mut workers = Vec::new();
    for url in urls.split(',').map(str::trim).filter(|url| !url.is_empty()) {
        workers.push(worker(url).map_err(|fault| {
            fault.context(URL).with_remedy("Write it as http://connect-1:8083,http://connect-2:8083.")
        })?);
    }
    if workers.is_empty() { Err(Fault::invalid(format_args!("{URL} is not set"))) } else { Ok(workers) }
}

/// Its errors do not quote the URL, which may contain a password.
fn worker(url: &str) -> Result<Worker> {
    let (scheme, rest) = url.split_once("://").unwrap_or(("", url));
    let (login, rest) = match rest.split('/').next().unwrap_or_default().rfind('@') {
        Some(at) => (Some(&rest[..at]), &rest[at + 1..]),
        None => (None, rest),
    };
    if rest.contains(['?', '#', '@']) {
        return Err(Fault::invalid("invalid URL: it has a query, a fragment, or an @ after a slash"));
    }
    let base = format!("{scheme}://{}", rest.trim_end_matches('/'));
    let is_https = Url::parse(&base).map_err(Fault::invalid)?.is_https();
    let decoded = |login: &str| klamm_base::percent::decode(login).unwrap_or_else(|| login.to_owned());
    Ok(Worker { base, authorization: login.map(|login| basic(&decoded(login))), is_https })
}

fn basic(user_info: &str) -> String {
    format!("Basic {}", base64::encode(user_info.as_bytes()))
}

/// The workers that the properties name. The login in a URL takes precedence, and is only for that URL.
pub fn read(given: &Properties) -> Result<(Vec<Worker>, Option<TlsConnector>)> {
    let mut selected = given.clone();
    selected.retain(|name, _| is_setting(name) || name.starts_with("config.providers"));
    let properties = Resolved::of(&selected).map_err(Fault::invalid)?.properties;
    let text = |name: &str| properties.get(name).map(|value| value.trim()).filter(|value| !value.is_empty());
    let login = match (text(USER_INFO), text(TOKEN)) {
        (Some(_), Some(_)) => {
            return Err(Fault::invalid(format_args!("set {USER_INFO} or {TOKEN}, not both")));
        }
        (Some(user_info), None) => Some(basic(user_info)),
        (None, token) => token.map(|token| format!("Bearer {token}")),
    };
    let mut workers = parse(text(URL).unwrap_or_default())?;
    for worker in workers.iter_mut().filter(|worker| worker.authorization.is_none()) {
        worker.authorization.clone_from(&login);
    }
    let tls = workers.iter().any(|worker| worker.is_https).then(|| connector(&properties)).transpose();
    Ok((workers, tls.map_err(|fault| fault.context("connect.ssl.*"))?))
}

fn connector(properties: &Properties) -> Result<TlsConnector> {
    let mut of_tls = Properties::new();
    for (name, value) in properties {
        if let Some(name) = name.strip_prefix(PREFIX).filter(|name| name.starts_with("ssl.")) {
            of_tls.insert(name.to_owned(), value.clone());
        }
    }
    let options = TlsOptions::from_properties(&of_tls).map_err(Fault::invalid)?;
    klamm_http::client::connector(&options).map_err(Fault::invalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_login_in_a_url_is_only_for_that_url() {
        let workers = parse("http://ann:p%2Fw@d@a:1/prefix/, http://b").unwrap();
        let found = Vec::from_iter(workers.iter().map(|it| (it.base.as_str(), it.authorization.clone())));
        assert_eq!(found, [("http://a:1/prefix", Some(basic("ann:p/w@d"))), ("http://b", None)]);
        for text in
            [" , ", "a:8083", "http://", "http://a?secret", "http://ann:1/secret@a", "http://a:secret,b@c"]
        {
            assert!(parse(text).is_err_and(|fault| !fault.message.contains("secret")), "{text}");
        }
    }
}
