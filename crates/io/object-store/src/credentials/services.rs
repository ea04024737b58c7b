//! The services that hand out temporary keys. Those of the container and the instance are never asked through a proxy.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use klamm_http::Method;
use klamm_http::client::{Fetch, Url};
use serde_json::Value;

use super::files;
use super::keys::Keys;
use crate::blocking::Threads;
use crate::environment::{Environment, Route};
use crate::fault::{Failure, SetupFault};
use crate::text::{encode_query, quote, random};
use crate::xml::Element;

pub const TOKEN_FILE: &str = "AWS_WEB_IDENTITY_TOKEN_FILE";
pub const RELATIVE_URI: &str = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
pub const FULL_URI: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

/// The agents of ECS and of EKS Pod Identity.
const CONTAINER_AGENTS: [&str; 3] = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23"];

/// Codes of STS after which another attempt may succeed. STS may not know a new key of the identity provider yet.
const TEMPORARY_CODES: [&str; 3] = ["IDPCommunicationError", "InvalidIdentityToken", "Throttling"];

pub const FORM: &str = "application/x-www-form-urlencoded";

pub struct Service {
    pub url: Url,
    pub route: Route,
    /// Maximum time for the connection, and again for the response.
    time_max: Duration,
    /// Statuses after which another attempt may succeed, in addition to 408, 429 and 5xx.
    temporary_statuses: &'static [u16],
}

impl Service {
    /// A service outside the machine, which may need the proxy.
    pub fn remote(url: Url, environment: &Environment) -> Result<Service, SetupFault> {
        Ok(Service {
            route: environment.route(&url)?,
            url,
            time_max: environment.patience / 3,
            temporary_statuses: &[],
        })
    }

    /// Amazon's Security Token Service. `region` is that of the bucket. The process's own comes first: a private network
    /// may reach STS only there.
    pub fn sts(environment: &Environment, region: &str) -> Result<Service, SetupFault> {
        const ENDPOINT: &str = "AWS_ENDPOINT_URL_STS";
        let url = match environment.endpoint(ENDPOINT) {
            Some(url) => url.to_owned(),
            None => {
                let template = environment.token_service.as_deref();
                let region = environment.region(None, region)?;
                environment.default_url(template, &region, "name the endpoint in AWS_ENDPOINT_URL_STS")?
            }
        };
        Service::remote(parse(ENDPOINT, &url)?, environment)
    }

    pub fn direct(url: Url, environment: &Environment) -> Result<Service, SetupFault> {
        Ok(Service {
            route: environment.direct_route(&url)?,
            url,
            time_max: environment.patience / 15,
            temporary_statuses: &[],
        })
    }

    /// The endpoint of Azure's managed identity. It may have to ask Entra ID, so it gets the time of a remote service.
    /// During its updates, it responds with 404 or 410.
    pub fn azure_identity(url: Url, environment: &Environment) -> Result<Service, SetupFault> {
        let direct = Service::direct(url, environment)?;
        Ok(Service { time_max: environment.patience / 3, temporary_statuses: &[404, 410], ..direct })
    }

    /// The service in messages. The path is left out: in ECS, it is the secret that gives a task its credentials.
    fn origin(&self) -> String {
        format!("{}://{}", if self.url.is_https() { "https" } else { "http" }, self.url.authority())
    }

    /// The body of a successful response. `secret` is a part of the request.
    pub async fn send(&self, mut fetch: Fetch, secret: &str) -> Result<Bytes, Failure> {
        fetch.connect_timeout = self.time_max;
        fetch.timeout = self.time_max;
        let url = self.origin();
        let fetched = Box::pin(fetch.send()).await.map_err(|fault| Failure::of_fetch(&url, &fault))?;
        if fetched.status == 200 {
            return Ok(fetched.body);
        }
        let document = Element::parse(&fetched.body);
        let json: Value = serde_json::from_slice(&fetched.body).unwrap_or_default();
        // STS explains an error in XML, and the OAuth services of Google and Azure in JSON.
        let text = |element, member: &str| {
            let of_xml = document.as_ref().and_then(|root| root.child("Error")?.text(element));
            of_xml.or(json[member].as_str()).map(|text| quote(text, &[secret]))
        };
        let code = text("Code", "error");
        let mut cause = format!("{url} has responded with status {}", fetched.status);
        if let Some(code) = &code {
            cause += &format!(" {code}: {}", text("Message", "error_description").unwrap_or_default());
        }
        let is_temporary = matches!(fetched.status, 408 | 429 | 500..)
            || self.temporary_statuses.contains(&fetched.status)
            || code.is_some_and(|code| TEMPORARY_CODES.contains(&code.as_str()));
        Err(if is_temporary { Failure::unavailable(cause) } else { Failure::refused(cause) })
    }

    pub fn keys(&self, keys: Option<Keys>) -> Result<Keys, Failure> {
        keys.ok_or_else(|| {
            Failure::unavailable(format!("the response of {} has no valid credentials", self.origin()))
        })
    }
}

pub fn parse(variable: &str, url: &str) -> Result<Url, SetupFault> {
    Url::parse(url).map_err(|fault| SetupFault::invalid(variable, fault))
}

fn missing(variables: &str) -> SetupFault {
    SetupFault::Credentials(format!("{variables} is not set"))
}

/// Tokens in files are replaced while the process runs.
async fn read_token(path: PathBuf, threads: &Threads) -> Result<String, Failure> {
    threads.run(move |_| files::token(&path)).await
}

/// Exchanges a token of Kubernetes or another OpenID provider at the Security Token Service.
pub struct WebIdentity {
    service: Service,
    token_file: PathBuf,
    pub role: String,
    session_name: String,
}

impl WebIdentity {
    pub fn new(environment: &Environment, region: &str) -> Result<WebIdentity, SetupFault> {
        let required = |name| environment.variable(name).ok_or_else(|| missing(name));
        let token_file = required(TOKEN_FILE)?.into();
        let role = required("AWS_ROLE_ARN")?.to_owned();
        let service = Service::sts(environment, region)?;
        let session_name = environment.variable("AWS_ROLE_SESSION_NAME");
        let session_name = session_name.map_or_else(|| format!("klamm-{:016x}", random()), str::to_owned);
        Ok(WebIdentity { service, token_file, role, session_name })
    }

    pub async fn fetch(&self, threads: &Threads) -> Result<Keys, Failure> {
        let token = read_token(self.token_file.clone(), threads).await?;
        let form = encode_query(&[
            ("Action", "AssumeRoleWithWebIdentity".to_owned()),
            ("Version", "2011-06-15".to_owned()),
            ("RoleArn", self.role.clone()),
            ("RoleSessionName", self.session_name.clone()),
            ("WebIdentityToken", token.clone()),
        ]);
        let fetch = self.service.route.fetch(Method::Post, self.service.url.clone());
        let body = self.service.send(fetch.with_body(FORM, form), &token).await?;
        self.service.keys(Keys::of_xml(&body))
    }
}

/// The role of an ECS task or of a pod with EKS Pod Identity.
pub struct Container {
    service: Service,
    token_file: Option<PathBuf>,
    token: Option<String>,
}

impl Container {
    pub fn new(environment: &Environment) -> Result<Container, SetupFault> {
        let url = match (environment.variable(RELATIVE_URI), environment.variable(FULL_URI)) {
            (Some(path), _) => match &environment.container_service {
                Some(service) if path.starts_with('/') => parse(RELATIVE_URI, &format!("{service}{path}"))?,
                Some(_) => return Err(SetupFault::invalid(RELATIVE_URI, "it does not begin with a slash")),
                None => return Err(SetupFault::invalid(RELATIVE_URI, "there is no default address")),
            },
            (None, Some(url)) => Some(parse(FULL_URI, url)?).filter(is_allowed).ok_or_else(|| {
                let agents = CONTAINER_AGENTS.join(", ");
                SetupFault::invalid(
                    FULL_URI,
                    format!("without https, the host must be loopback or one of {agents}"),
                )
            })?,
            (None, None) => return Err(missing(&format!("{RELATIVE_URI} or {FULL_URI}"))),
        };
        Ok(Container {
            service: Service::direct(url, environment)?,
            token_file: environment.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE").map(PathBuf::from),
            token: environment.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(str::to_owned),
        })
    }

    pub async fn fetch(&self, threads: &Threads) -> Result<Keys, Failure> {
        let token = match &self.token_file {
            Some(path) => Some(read_token(path.clone(), threads).await?),
            None => self.token.clone(),
        };
        let mut fetch = self.service.route.fetch(Method::Get, self.service.url.clone());
        fetch.fields.extend(token.clone().map(|token| ("Authorization", token)));
        let body = self.service.send(fetch, &token.unwrap_or_default()).await?;
        self.service.keys(Keys::of_json(&body))
    }
}

/// Whether a container's token may be sent there, by the rule of Amazon's SDKs.
fn is_allowed(url: &Url) -> bool {
    let is_agent = |host: IpAddr| CONTAINER_AGENTS.iter().any(|agent| agent.parse() == Ok(host));
    let is_local = url.host().parse().is_ok_and(|host: IpAddr| host.is_loopback() || is_agent(host));
    url.is_https() || is_local || url.host().eq_ignore_ascii_case("localhost")
}

/// The role of an EC2 instance, from version 2 of its metadata service.
pub struct Instance(Service);

impl Instance {
    pub fn new(environment: &Environment) -> Result<Instance, SetupFault> {
        const ENDPOINT: &str = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
        if environment.is_true("AWS_EC2_METADATA_DISABLED") {
            return Err(SetupFault::Credentials("AWS_EC2_METADATA_DISABLED is true".to_owned()));
        }
        let usual = match environment.variable("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE") {
            Some(mode) if mode.eq_ignore_ascii_case("IPv6") => &environment.instance_service_v6,
            _ => &environment.instance_service,
        };
        let url = environment.variable(ENDPOINT).or(usual.as_deref());
        Service::direct(parse(ENDPOINT, url.ok_or_else(|| missing(ENDPOINT))?)?, environment).map(Instance)
    }

    pub async fn fetch(&self) -> Result<Keys, Failure> {
        const ROLES: &str = "meta-data/iam/security-credentials/";
        let mut fetch = self.request(Method::Put, "api/token")?.with_body("text/plain", Bytes::new());
        fetch.fields.push(("x-aws-ec2-metadata-token-ttl-seconds", "300".to_owned()));
        let token = self.0.send(fetch, "").await.map_err(|failure| {
            failure.and(
                "outside EC2, configure other credentials; in a container on EC2, raise the hop limit to 2",
            )
        })?;
        let token = String::from_utf8_lossy(&token);
        let roles =
            self.get(ROLES, &token).await.map_err(|failure| failure.and("give the instance a role"))?;
        let path = format!("{ROLES}{}", String::from_utf8_lossy(&roles).lines().next().unwrap_or_default());
        self.0.keys(Keys::of_json(&self.get(&path, &token).await?))
    }

    async fn get(&self, path: &str, token: &str) -> Result<Bytes, Failure> {
        let mut fetch = self.request(Method::Get, path)?;
        fetch.fields.push(("x-aws-ec2-metadata-token", token.trim().to_owned()));
        self.0.send(fetch, token).await
    }

    fn request(&self, method: Method, path: &str) -> Result<Fetch, Failure> {
        let service = self.0.url.to_string();
        let url = Url::parse(&format!("{}/latest/{path}", service.trim_end_matches('/')));
        Ok(self.0.route.fetch(method, url.map_err(|fault| Failure::of_fetch(&service, &fault))?))
    }
}
