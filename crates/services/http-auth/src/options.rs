//! Who may use a service, and who decides it.

use std::net::IpAddr;
use std::sync::Arc;

use klamm_audit::Audit;
use klamm_security::acl::{Operation, Policy, ResourceType};
use klamm_security::sasl::{Identity, Login, Mechanism};

pub struct AccessOptions {
    /// The mechanisms that check passwords and tokens. Without any, `Authorization` is ignored.
    pub mechanisms: Vec<Mechanism>,
    /// Whether clients without credentials and certificate are served, as `User:ANONYMOUS`.
    pub allows_anonymous: bool,
    /// Whether the listeners refuse clients without a certificate.
    pub needs_certificates: bool,
    /// Whether the cluster's ACLs apply, if it has an authorizer.
    pub applies_acls: bool,
    pub user_of_certificate: UserOfCertificate,
    pub authority: Authority,
    /// Gets the logins. The service adds its changes and denials.
    pub audit: Audit,
}

/// Maps the distinguished name in a certificate to the name of its user; `None` refuses the client.
pub type UserOfCertificate = Box<dyn Fn(&str) -> Option<String> + Send>;

pub enum Authority {
    /// The broker in this process.
    Broker(Arc<dyn Broker>),
    /// The cluster that the service uses. It logs in to it with the caller's credentials, and reads its ACLs.
    Cluster {
        policy: Policy,
        /// The claim of a token that names its user.
        subject_claim: String,
    },
}

/// What a service asks the broker in its process.
pub trait Broker: Send + Sync {
    /// Authenticates a client as a listener would. May take long.
    ///
    /// # Errors
    /// The credentials are refused. The text is the cause, for the log.
    fn log_in(&self, login: &Login) -> Result<Identity, String>;

    fn allows(
        &self,
        user: &str,
        address: IpAddr,
        operation: Operation,
        resource: (ResourceType, &str),
    ) -> bool;
}
