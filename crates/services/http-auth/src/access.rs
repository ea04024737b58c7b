//! From a request to the rights of its sender.

use std::convert::Infallible;
use std::time::Duration;

use klamm_audit::{Audit, Client, Event};
use klamm_client_core::Cluster;
use klamm_http::{Request, Response, Status};
use klamm_security::sasl::{Credentials, Mechanism};
use tracing::warn;

use crate::acls::Acls;
use crate::check::{LoginFault, identify};
use crate::logins::Logins;
use crate::options::{AccessOptions, Authority};
use crate::rights::{Rights, Source};

/// Time for which valid credentials are not checked again.
const VALID_TIME: Duration = Duration::from_secs(30);

const ANONYMOUS: &str = "ANONYMOUS";

/// Why a request is refused before its rights are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The credentials are missing or wrong.
    Unauthorized,
    /// The cluster cannot be asked.
    Unavailable,
}

/// The service that is protected.
#[derive(Clone, Copy)]
pub struct Service {
    /// Its name in log lines and in the realm of a login.
    pub title: &'static str,
    /// Its name in sentences, after "the".
    pub noun: &'static str,
    /// Its name in the audit log.
    pub audited_as: klamm_audit::Service,
    /// Makes its response for a refusal with this text.
    pub refuse: fn(Refusal, &str) -> Response,
}

/// Authenticates the requests of one service.
pub struct Access {
    service: Service,
    options: AccessOptions,
    cluster: Cluster,
    logins: Logins,
    acls: Acls,
}

impl Access {
    pub fn new(service: Service, options: AccessOptions, cluster: Cluster) -> Access {
        Access { service, options, cluster, logins: Logins::new(VALID_TIME), acls: Acls::default() }
    }

    /// Whether some clients are refused, or have fewer rights than others.
    pub fn is_restricted(&self) -> bool {
        let AccessOptions { allows_anonymous, needs_certificates, mechanisms, applies_acls, .. } =
            &self.options;
        !allows_anonymous || *needs_certificates || !mechanisms.is_empty() || *applies_acls
    }

    pub fn audit(&self) -> &Audit {
        &self.options.audit
    }

    /// The sender of a request, for the audit log.
    pub fn client(&self, user: &str, request: &Request) -> Client {
        Client::new(self.service.audited_as, user, request.peer.address.ip())
    }

    /// Keeps the copy of the ACLs up to date, if there is one.
    pub async fn follow(&self) -> Infallible {
        match self.options.authority {
            Authority::Cluster { .. } if self.options.applies_acls => {
                self.acls.follow(&self.cluster, self.service.noun).await
            }
            _ => std::future::pending().await,
        }
    }

    /// The rights of a request's sender, or the response that refuses it.
    pub async fn rights(&self, request: &Request, limit: Duration) -> Result<Rights, Response> {
        let user = self.user(request).await?;
        let source = match &self.options.authority {
            _ if !self.options.applies_acls => Source::None,
            Authority::Broker(broker) => Source::Broker(broker.clone()),
            Authority::Cluster { policy, .. } => {
                let acls = self
                    .acls
                    .current(limit)
                    .await
                    .map_err(|fault| (self.service.refuse)(Refusal::Unavailable, &fault.to_string()))?;
                acls.map_or(Source::None, |acls| Source::Copy(policy.clone(), acls))
            }
        };
        Ok(Rights { user, address: request.peer.address.ip().to_canonical(), source })
    }

    /// Credentials come before the certificate, which may be that of a node that forwards the request.
    async fn user(&self, request: &Request) -> Result<String, Response> {
        let field = request.head.field("authorization");
        let refused = |user: &str, scheme: &str, cause: &str| {
            let address = request.peer.address.ip();
            let title = self.service.title;
            warn!("Failed authentication with {address} at the {title} ({cause})");
            self.audit().failed_login(&self.client(user, request), scheme, cause);
            self.unauthorized("Invalid credentials")
        };
        let accepted = |user: String, scheme: &str| {
            if self.audit().is_on() {
                self.audit().login(&self.client(&user, request), scheme);
            }
            user
        };
        if !field.is_empty() && !self.options.mechanisms.is_empty() {
            let credentials =
                Credentials::parse(&field).ok_or_else(|| refused("", "", "malformed Authorization"))?;
            let check = Box::pin(identify(&credentials, &self.options, &self.cluster));
            return match self.logins.user(&credentials, request.peer.address.ip(), check).await {
                Ok(user) => Ok(accepted(user, credentials.scheme())),
                Err(LoginFault::Refused(cause)) => {
                    Err(refused(credentials.user(), credentials.scheme(), &cause))
                }
                Err(LoginFault::Unavailable(cause)) => {
                    warn!("cannot check the credentials of a client: {cause}");
                    Err((self.service.refuse)(
                        Refusal::Unavailable,
                        "The cluster cannot check the credentials now",
                    ))
                }
            };
        }
        match &request.peer.certificate_name {
            Some(name) => match (self.options.user_of_certificate)(name) {
                Some(user) => Ok(accepted(user, "TLS")),
                None => Err(refused(
                    name,
                    "TLS",
                    "no rule of ssl.principal.mapping.rules applies to its certificate",
                )),
            },
            None if self.options.allows_anonymous => Ok(ANONYMOUS.to_owned()),
            None => {
                // This is no failed login: many clients send their credentials only after this response.
                let client = self.client(ANONYMOUS, request);
                let event =
                    Event::of_http(client, request.head.method.name(), &request.head.path, Vec::new());
                self.audit().denial(event, Status::Unauthorized.code());
                let noun = self.service.noun;
                Err(self.unauthorized(&format!("The {noun} needs the credentials of a user of the cluster")))
            }
        }
    }

    fn unauthorized(&self, text: &str) -> Response {
        let mechanisms = &self.options.mechanisms;
        let has_passwords = mechanisms.iter().any(|it| matches!(it, Mechanism::Plain | Mechanism::Scram(_)));
        let schemes = [("Basic", has_passwords), ("Bearer", mechanisms.contains(&Mechanism::OAuthBearer))];
        let offered = schemes.into_iter().filter(|(_, is_offered)| *is_offered);
        offered.fold((self.service.refuse)(Refusal::Unauthorized, text), |response, (scheme, _)| {
            response.with_field("www-authenticate", format!("{scheme} realm=\"{}\"", self.service.title))
        })
    }
}
