//! What a store takes from its process, as a value. Only [`Environment::of_process`] knows the providers' addresses.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use klamm_base::text::Quoted;
use klamm_config::environment::text_variables;
use klamm_config::jvm::ConnectionOptions;
use klamm_config::store::{Proxy, ProxyAccess};
use klamm_config::tls::{StoreSource, TlsOptions, TrustStore};
use klamm_http::Method;
use klamm_http::client::{Fetch, Url, connector};
use klamm_transport::{TlsConnector, java_options};

use crate::fault::SetupFault;
use crate::text::is_name;

/// Beginnings of the regions outside `amazonaws.com`, and their domains.
const DOMAINS: [(&str, &str); 6] = [
    ("cn-", "amazonaws.com.cn"),
    ("eusc-", "amazonaws.eu"),
    ("eu-isoe-", "cloud.adc-e.uk"),
    ("us-iso-", "c2s.ic.gov"),
    ("us-isob-", "sc2s.sgov.gov"),
    ("us-isof-", "csp.hci.ic.gov"),
];

/// The default has no variables, no home directory and no addresses, so a store reaches only what its settings name.
#[derive(Clone)]
pub struct Environment {
    /// An empty value counts as missing.
    pub variables: BTreeMap<String, String>,
    /// The directory that contains `.aws` and `.config/gcloud`.
    pub home: Option<PathBuf>,
    /// Default URL of S3. `{region}` and `{domain}` stand for the region and its domain, such as `amazonaws.com`.
    pub s3_service: Option<String>,
    /// Default URL of the Security Token Service, in the same form.
    pub token_service: Option<String>,
    /// URL that `AWS_CONTAINER_CREDENTIALS_RELATIVE_URI` is relative to.
    pub container_service: Option<String>,
    /// Default URL of the instance metadata service.
    pub instance_service: Option<String>,
    /// Its URL if `AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE` is `IPv6`.
    pub instance_service_v6: Option<String>,
    /// Default URL of Google Cloud Storage.
    pub google_service: Option<String>,
    /// Default URL at which Google exchanges a user's refresh token.
    pub google_token_service: Option<String>,
    /// Default URL of Google's metadata server.
    pub google_metadata_service: Option<String>,
    /// Default URL of an account of Azure Blob Storage. `{account}` stands for its name.
    pub azure_service: Option<String>,
    /// Default URL of Microsoft Entra ID.
    pub azure_token_service: Option<String>,
    /// Default URL for the tokens of a managed identity.
    pub azure_identity_service: Option<String>,
    /// A file on a local disk in which a directory store notes that its directory exists, so that it is created only once.
    pub directory_note: Option<PathBuf>,
    /// Names the proxies.
    pub java_options: ConnectionOptions,
    /// Replaces the proxies of Java's options. A proxy in the store's settings replaces it in turn.
    pub proxy: Option<Proxy>,
    /// Time without progress after which a request is given up. All shorter limits and pauses are fractions of it.
    pub patience: Duration,
}

impl Default for Environment {
    fn default() -> Environment {
        Environment {
            variables: BTreeMap::new(),
            home: None,
            s3_service: None,
            token_service: None,
            container_service: None,
            instance_service: None,
            instance_service_v6: None,
            google_service: None,
            google_token_service: None,
            google_metadata_service: None,
            azure_service: None,
            azure_token_service: None,
            azure_identity_service: None,
            proxy: None,
            directory_note: None,
            java_options: ConnectionOptions::default(),
            patience: Duration::from_secs(30),
        }
    }
}

/// How a server is reached.
#[derive(Clone)]
pub struct Route {
    tls: Option<TlsConnector>,
    proxy: Option<(String, u16)>,
    proxy_access: ProxyAccess,
}

impl Route {
    pub fn fetch(&self, method: Method, url: Url) -> Fetch {
        let mut fetch = Fetch::new(method, url);
        fetch.tls = self.tls.clone();
        fetch.proxy = self.proxy.clone();
        fetch.proxy_access = self.proxy_access.clone();
        fetch
    }
}

impl Environment {
    /// The variables and home directory of this process, and the addresses of the providers' services.
    pub fn of_process() -> Environment {
        let mut environment = Environment {
            home: std::env::home_dir(),
            s3_service: Some("https://s3.{region}.{domain}".to_owned()),
            token_service: Some("https://sts.{region}.{domain}".to_owned()),
            container_service: Some("http://169.254.170.2".to_owned()),
            instance_service: Some("http://169.254.169.254".to_owned()),
            instance_service_v6: Some("http://[fd00:ec2::254]".to_owned()),
            google_service: Some("https://storage.googleapis.com".to_owned()),
            google_token_service: Some("https://oauth2.googleapis.com/token".to_owned()),
            google_metadata_service: Some("http://metadata.google.internal".to_owned()),
            azure_service: Some("https://{account}.blob.core.windows.net".to_owned()),
            azure_token_service: Some("https://login.microsoftonline.com".to_owned()),
            azure_identity_service: Some("http://169.254.169.254/metadata/identity/oauth2/token".to_owned()),
            java_options: java_options().clone(),
            ..Environment::default()
        };
        for (name, value) in text_variables(std::env::vars_os()) {
            environment.variables.insert(name, value);
        }
        environment
    }

    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    pub(crate) fn is_true(&self, name: &str) -> bool {
        self.variable(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// The URL that the variables give a service, whose own variable is `name`.
    pub(crate) fn endpoint(&self, name: &str) -> Option<&str> {
        let found = self.variable(name).or(self.variable("AWS_ENDPOINT_URL"));
        found.filter(|_| !self.is_true("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"))
    }

    /// The region `first`, else that of the variables, else `last`.
    pub(crate) fn region(&self, first: Option<&str>, last: &str) -> Result<String, SetupFault> {
        match first.or(self.variable("AWS_REGION")).or(self.variable("AWS_DEFAULT_REGION")).unwrap_or(last) {
            // The SDKs' name for the endpoints without a region, which are in this one.
            "aws-global" => Ok("us-east-1".to_owned()),
            region if is_name(region, "-_") => Ok(region.to_owned()),
            region => Err(SetupFault::invalid(
                "the region",
                format!("{} is not a name like eu-west-1", Quoted(region)),
            )),
        }
    }

    /// Fills in one of the default URLs. `remedy` tells how to name another one.
    pub(crate) fn default_url(
        &self,
        template: Option<&str>,
        region: &str,
        remedy: &str,
    ) -> Result<String, SetupFault> {
        for name in ["AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT"] {
            if self.is_true(name) {
                return Err(SetupFault::invalid(name, format!("it is not supported; {remedy}")));
            }
        }
        let missing = || SetupFault::no_address(remedy);
        let partition = DOMAINS.into_iter().find(|(start, _)| region.starts_with(start));
        let domain = partition.map_or("amazonaws.com", |(_, domain)| domain);
        Ok(template.ok_or_else(missing)?.replace("{region}", region).replace("{domain}", domain))
    }

    pub(crate) fn with_proxy(&self, proxy: Option<&Proxy>) -> Environment {
        Environment { proxy: proxy.or(self.proxy.as_ref()).cloned(), ..self.clone() }
    }

    /// The route through the store's proxy, or that of Java's options, if there is one for this host.
    pub(crate) fn route(&self, url: &Url) -> Result<Route, SetupFault> {
        if let Some(Proxy { host, port, access }) = self.proxy.clone() {
            return Ok(Route { proxy: Some((host, port)), proxy_access: access, ..self.direct_route(url)? });
        }
        Ok(Route { proxy: self.java_options.proxy(url.is_https(), url.host()), ..self.direct_route(url)? })
    }

    /// The route without a proxy.
    pub(crate) fn direct_route(&self, url: &Url) -> Result<Route, SetupFault> {
        Ok(Route {
            tls: url.is_https().then(|| self.connector()).transpose()?,
            proxy: None,
            proxy_access: ProxyAccess::default(),
        })
    }

    fn connector(&self) -> Result<TlsConnector, SetupFault> {
        let bundle = self.variable("AWS_CA_BUNDLE");
        let trust_store = bundle.map(|path| TrustStore { source: StoreSource::PemFile(path.into()) });
        connector(&TlsOptions { trust_store, ..TlsOptions::default() }).map_err(|fault| match bundle {
            Some(_) => SetupFault::invalid(
                "AWS_CA_BUNDLE",
                fault.to_string().replace("ssl.truststore.location=", ""),
            ),
            None => {
                SetupFault::invalid("https", format!("{fault}; or name the authorities in AWS_CA_BUNDLE"))
            }
        })
    }
}

/// The host and port of an HTTP proxy; `None` unless the text is `http://HOST[:PORT]`.
pub fn proxy_address(text: &str) -> Option<(String, u16)> {
    let url = Url::parse(text).ok().filter(|url| !url.is_https() && url.target() == "/")?;
    Some((url.host().to_owned(), url.port()))
}
