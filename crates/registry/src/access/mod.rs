//! Finds out who sends a request, and what they may do.
//!
//! - `options`: who decides; `logins`: checks passwords and tokens
//! - `rights`: from subjects to ACLs; `acls`: the ACLs of another process

mod acls;
mod logins;
mod options;
mod rights;

use std::convert::Infallible;
use std::time::Duration;

use klamm_client_core::Cluster;
use klamm_http::{Request, Response};
use klamm_security::sasl::{Credentials, Mechanism};
use tracing::warn;

use crate::api::Fault;
use acls::Acls;
use logins::{LoginFault, Logins};
pub use options::{AccessOptions, Authority, Broker, UserOfCertificate};
pub use rights::Rights;
use rights::Source;

pub struct Access {
    options: AccessOptions,
    cluster: Cluster,
    logins: Logins,
    acls: Acls,
}

impl Access {
    pub fn new(options: AccessOptions, cluster: Cluster) -> Access {
        Access { options, cluster, logins: Logins::new(), acls: Acls::default() }
    }

    /// Whether some clients are refused, or have fewer rights than others.
    pub fn is_restricted(&self) -> bool {
        let AccessOptions { allows_anonymous, needs_certificates, mechanisms, applies_acls, .. } =
            &self.options;
        !allows_anonymous || *needs_certificates || !mechanisms.is_empty() || *applies_acls
    }

    /// Keeps the copy of the ACLs up to date, if there is one.
    pub async fn follow(&self) -> Infallible {
        match self.options.authority {
            Authority::Cluster { .. } if self.options.applies_acls => self.acls.follow(&self.cluster).await,
            _ => std::future::pending().await,
        }
    }

    /// The rights of a request's sender, or the response that refuses it.
    pub async fn rights(&self, request: &Request, limit: Duration) -> Result<Rights, Response> {
        if klamm_http::is_cross_site_change(&request.head) {
            return Err(Fault::forbidden("Pages of other origins cannot send this request").response());
        }
        let user = self.user(request).await?;
        let source = match &self.options.authority {
            _ if !self.options.applies_acls => Source::None,
            Authority::Broker(broker) => Source::Broker(broker.clone()),
            Authority::Cluster { policy, .. } => {
                let acls = self
                    .acls
                    .current(limit)
                    .await
                    .map_err(|fault| Fault::store(fault.to_string()).response())?;
                acls.map_or(Source::None, |acls| Source::Copy(policy.clone(), acls))
            }
        };
        Ok(Rights { user, address: request.peer.address.ip().to_canonical(), source })
    }

    /// Credentials come before the certificate, which may be that of a node that forwards the request.
    async fn user(&self, request: &Request) -> Result<String, Response> {
        let field = request.head.field("authorization");
        let refused = |cause: &str| {
            warn!(
                "Failed authentication with {} at the Schema Registry ({cause})",
                request.peer.address.ip()
            );
            self.unauthorized("Invalid credentials")
        };
        if !field.is_empty() && !self.options.mechanisms.is_empty() {
            let credentials = Credentials::parse(&field).ok_or_else(|| refused("malformed Authorization"))?;
            return self
                .logins
                .user(credentials, request.peer.address.ip(), &self.options, &self.cluster)
                .await
                .map_err(|fault| match fault {
                    LoginFault::Refused(cause) => refused(&cause),
                    LoginFault::Unavailable(cause) => {
                        warn!("cannot check the credentials of a client: {cause}");
                        Fault::store("The cluster cannot check the credentials now").response()
                    }
                });
        }
        match &request.peer.certificate_name {
            Some(name) => (self.options.user_of_certificate)(name)
                .ok_or_else(|| refused("no rule of ssl.principal.mapping.rules applies to its certificate")),
            None if self.options.allows_anonymous => Ok("ANONYMOUS".to_owned()),
            None => Err(self.unauthorized("The registry needs the credentials of a user of the cluster")),
        }
    }

    fn unauthorized(&self, text: &str) -> Response {
        let mechanisms = &self.options.mechanisms;
        let has_passwords = mechanisms.iter().any(|it| matches!(it, Mechanism::Plain | Mechanism::Scram(_)));
        let schemes = [("Basic", has_passwords), ("Bearer", mechanisms.contains(&Mechanism::OAuthBearer))];
        let offered = schemes.into_iter().filter(|(_, is_offered)| *is_offered);
        offered.fold(Fault::unauthorized(text).response(), |response, (scheme, _)| {
            response.with_field("www-authenticate", format!("{scheme} realm=\"Schema Registry\""))
        })
    }
}
