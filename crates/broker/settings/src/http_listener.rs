//! The listeners of the Schema Registry, the console and the REST API.

use klamm_config::addresses::host_and_port;

/// The address of a listener for `http` or `https`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpListener {
    pub is_https: bool,
    /// The host; empty for all interfaces.
    pub host: String,
    /// 0 = any free port.
    pub port: u16,
}

impl HttpListener {
    /// Reads `http://host:port` or `https://host:port`. The host may be empty.
    pub fn parse(text: &str) -> Option<HttpListener> {
        let (scheme, address) = text.trim_end_matches('/').split_once("://")?;
        let is_https = scheme.eq_ignore_ascii_case("https");
        let (host, port) =
            host_and_port(address).filter(|_| is_https || scheme.eq_ignore_ascii_case("http"))?;
        Some(HttpListener { is_https, host, port: port.parse().ok()? })
    }

    pub fn is_loopback(&self) -> bool {
        self.host == "localhost" || self.host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback())
    }

    pub fn is_on_all_interfaces(&self) -> bool {
        ["", "0.0.0.0", "::"].contains(&self.host.as_str())
    }
}

impl std::fmt::Display for HttpListener {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let scheme = if self.is_https { "https" } else { "http" };
        match self.host.as_str() {
            "" => write!(f, "{scheme}://0.0.0.0:{}", self.port),
            host if host.contains(':') => write!(f, "{scheme}://[{host}]:{}", self.port),
            host => write!(f, "{scheme}://{host}:{}", self.port),
        }
    }
}
