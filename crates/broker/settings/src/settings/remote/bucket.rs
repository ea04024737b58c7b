//! The options that S3, Google and Azure share. Names that begin with `klamm.` are not the plug-in's.

use klamm_config::store::{Proxy, ProxyAccess};
use klamm_config::tls::Password;

use super::options::{Options, setting};
use super::url::{ENDPOINT, is_endpoint};
use crate::fault::RemoteFault;

pub(super) const KMS_KEY: &str = "klamm.sse.kms.key.id";
const PROXY_HOST: &str = "storage.proxy.host";
const PROXY_PORT: &str = "storage.proxy.port";
const PROXY_USER: &str = "storage.proxy.username";
const PROXY_PASSWORD: &str = "storage.proxy.password";
const PROXY_PROTOCOL: &str = "klamm.proxy.protocol";

pub(super) const NAMES: [&str; 6] =
    [KMS_KEY, PROXY_HOST, PROXY_PORT, PROXY_USER, PROXY_PASSWORD, PROXY_PROTOCOL];

/// The endpoint in Klamm's setting or in the plug-in's `option`.
pub(super) fn endpoint(options: &mut Options<'_>, option: &str) -> Option<String> {
    let url = "http://HOST[:PORT] or https://HOST[:PORT], without a login or parameters";
    either(options, ENDPOINT, option, is_endpoint, url)
}

/// The value of Klamm's setting or of the plug-in's option with the same meaning.
pub(super) fn either(
    options: &mut Options<'_>,
    own: &str,
    option: &str,
    is_valid: fn(&str) -> bool,
    expected: &str,
) -> Option<String> {
    let of_own = setting(options.file, own);
    let of_option = options.any_text(option);
    options.used.push(own.to_owned());
    let text = of_own.or(of_option)?;
    if !is_valid(text) {
        let name = if of_own.is_some() { own.to_owned() } else { options.full_name(option) };
        options.faults.push(RemoteFault::Invalid { name, expected: expected.to_owned() });
    } else if of_option.is_some_and(|other| other.trim_end_matches('/') != text.trim_end_matches('/')) {
        options.contradict(option, own);
    }
    Some(text.to_owned())
}

/// Aiven's plug-in: `ProxyConfig`, which knows only SOCKS5.
pub(super) fn proxy(options: &mut Options<'_>) -> Option<Proxy> {
    options.check_needs(&[
        (PROXY_HOST, PROXY_PORT),
        (PROXY_PORT, PROXY_HOST),
        (PROXY_PROTOCOL, PROXY_HOST),
        (PROXY_USER, PROXY_HOST),
        (PROXY_USER, PROXY_PASSWORD),
        (PROXY_PASSWORD, PROXY_USER),
    ]);
    let host = options.text(PROXY_HOST).and_then(|host| {
        options.valid(PROXY_HOST, Some(host).filter(|host| !host.contains(['/', '@'])), "a host, not a URL")
    });
    let port = options.number(PROXY_PORT, 1, u16::MAX.into());
    let access = ProxyAccess {
        is_socks5: options.one_of(PROXY_PROTOCOL, &["socks5", "http"]) != Some("http"),
        login: options
            .text(PROXY_USER)
            .map(str::to_owned)
            .zip(options.text(PROXY_PASSWORD).map(Password::new)),
    };
    Some(Proxy { host: host?.to_owned(), port: port? as u16, access })
}
