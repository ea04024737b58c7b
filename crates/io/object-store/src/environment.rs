//! What a store takes from its process, as a value. Only [`Environment::of_process`] knows Amazon's addresses.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use klamm_base::text::Quoted;
use klamm_config::environment::text_variables;
use klamm_config::jvm::ConnectionOptions;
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
    /// The directory that contains `.aws`.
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
    /// A file on a local disk in which a directory store notes that its directory exists, so that it is created only once.
    pub directory_note: Option<PathBuf>,
    /// Names the proxies.
    pub java_options: ConnectionOptions,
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
}

impl Route {
    pub fn fetch(&self, method: Method, url: Url) -> Fetch {
        let mut fetch = Fetch::new(method, url);
        fetch.tls = self.tls.clone();
        fetch.proxy = self.proxy.clone();
        fetch
    }
}

impl Environment {
    /// The variables and home directory of this process, and the addresses of Amazon's services.
    pub fn of_process() -> Environment {
        let mut environment = Environment {
            home: std::env::home_dir(),
            s3_service: Some("https://s3.{region}.{domain}".to_owned()),
            token_service: Some("https://sts.{region}.{domain}".to_owned()),
            container_service: Some("http://169.254.170.2".to_owned()),
            instance_service: Some("http://169.254.169.254".to_owned()),
            instance_service_v6: Some("http://[fd00:ec2::254]".to_owned()),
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
        let missing = || SetupFault::invalid("the default address", format!("there is none; {remedy}"));
        let partition = DOMAINS.into_iter().find(|(start, _)| region.starts_with(start));
        let domain = partition.map_or("amazonaws.com", |(_, domain)| domain);
        Ok(template.ok_or_else(missing)?.replace("{region}", region).replace("{domain}", domain))
    }

    /// The route through the proxy of Java's options, if there is one for this host.
    pub(crate) fn route(&self, url: &Url) -> Result<Route, SetupFault> {
        Ok(Route { proxy: self.java_options.proxy(url.is_https(), url.host()), ..self.direct_route(url)? })
    }

    /// The route without a proxy.
    pub(crate) fn direct_route(&self, url: &Url) -> Result<Route, SetupFault> {
        Ok(Route { tls: url.is_https().then(|| self.connector()).transpose()?, proxy: None })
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
