//! Rights of clients: the interface of an authorizer, and the questions that the APIs ask it (Kafka: `Authorizer`,
//! `AuthHelper`). Without an authorizer every client may do everything.

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_security::acl::{AclIndex, CLUSTER_NAME};
pub use klamm_security::acl::{Operation, ResourceType};

use crate::request::{Connection, RequestContext};

/// A resource with its name (Kafka: `Resource`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Resource<'a> {
    Topic(&'a str),
    Group(&'a str),
    Cluster,
    TransactionalId(&'a str),
    /// The id of a token.
    DelegationToken(&'a str),
    /// The owner of tokens: `User:alice`.
    User(&'a str),
}

impl<'a> Resource<'a> {
    pub fn resource_type(self) -> ResourceType {
        match self {
            Resource::Topic(_) => ResourceType::Topic,
            Resource::Group(_) => ResourceType::Group,
            Resource::Cluster => ResourceType::Cluster,
            Resource::TransactionalId(_) => ResourceType::TransactionalId,
            Resource::DelegationToken(_) => ResourceType::DelegationToken,
            Resource::User(_) => ResourceType::User,
        }
    }

    pub fn name(self) -> &'a str {
        match self {
            Resource::Cluster => CLUSTER_NAME,
            Resource::Topic(name)
            | Resource::Group(name)
            | Resource::TransactionalId(name)
            | Resource::DelegationToken(name)
            | Resource::User(name) => name,
        }
    }
}

/// Decides what clients may do (Kafka: `Authorizer`). The node may call it while it holds the controller's lock.
pub trait Authorizer: Send + Sync {
    /// Whether a client may do something with a resource.
    fn authorize(&self, client: &Connection, operation: Operation, resource: Resource<'_>) -> bool;

    /// Whether a client may do something with at least one resource of a type.
    fn authorize_by_resource_type(
        &self,
        client: &Connection,
        operation: Operation,
        resource_type: ResourceType,
    ) -> bool;

    /// False while it denies clients because it does not have the ACLs yet.
    fn is_ready(&self) -> bool {
        true
    }

    /// Takes the ACLs of an image that is about to be published.
    fn publish(&self, _acls: &AclIndex) {}

    /// Logs that a request was denied something that it has asked for.
    fn log_denial(&self, _context: &RequestContext, _operation: Operation, _resource: Resource<'_>) {}

    /// Logs that a request was allowed something, if the level of the authorizer's logger asks for that.
    fn log_grant(&self, _context: &RequestContext, _operation: Operation, _resource: Resource<'_>) {}
}

/// The rights of one client.
#[derive(Clone, Copy)]
pub struct AuthorizationContext<'a> {
    checked: Option<(&'a dyn Authorizer, &'a Connection)>,
    /// The request for which decisions are logged.
    logged: Option<&'a RequestContext>,
    /// Whether denials are left out of the logs.
    is_quiet: bool,
}

impl<'a> AuthorizationContext<'a> {
    /// Every right, as without an authorizer.
    pub const ALL: AuthorizationContext<'static> =
        AuthorizationContext { checked: None, logged: None, is_quiet: false };

    /// Rights whose denials are not logged.
    pub fn new(authorizer: Option<&'a dyn Authorizer>, client: &'a Connection) -> AuthorizationContext<'a> {
        AuthorizationContext {
            checked: authorizer.map(|authorizer| (authorizer, client)),
            ..AuthorizationContext::ALL
        }
    }

    /// The same rights, whose denials are logged.
    pub fn logged_for(self, request: &'a RequestContext) -> AuthorizationContext<'a> {
        AuthorizationContext { logged: Some(request), ..self }
    }

    /// The same rights without a log of denials, for checks that only filter a response, or that another check follows (Kafka:
    /// `logIfDenied`).
    pub fn quiet(self) -> AuthorizationContext<'a> {
        AuthorizationContext { is_quiet: true, ..self }
    }

    /// Whether there is no authorizer.
    pub fn are_all(self) -> bool {
        self.checked.is_none()
    }

    pub fn allow(self, operation: Operation, resource: Resource<'_>) -> bool {
        let Some((authorizer, client)) = self.checked else { return true };
        let is_allowed = authorizer.authorize(client, operation, resource);
        if let Some(change) = self.logged.and_then(|request| request.change.get())
            && (is_allowed || !self.is_quiet)
        {
            change.checked(if is_allowed {
                Ok(())
            } else {
                Err(Denied::Resource(resource.resource_type()).into())
            });
        }
        match self.logged {
            Some(request) if is_allowed => authorizer.log_grant(request, operation, resource),
            Some(request) if !self.is_quiet => authorizer.log_denial(request, operation, resource),
            _ => {}
        }
        is_allowed
    }

    /// Whether the client has the right to at least one resource of the type.
    pub fn allow_any(self, operation: Operation, resource_type: ResourceType) -> bool {
        self.checked.is_none_or(|(authorizer, client)| {
            authorizer.authorize_by_resource_type(client, operation, resource_type)
        })
    }

    /// # Errors
    /// The client does not have the right.
    pub fn check(self, operation: Operation, resource: Resource<'_>) -> Result<(), Denied> {
        // Read first, because the ACLs may arrive during the decision.
        let is_ready = self.checked.is_none_or(|(authorizer, _)| authorizer.is_ready());
        match self.allow(operation, resource) {
            true => Ok(()),
            false if is_ready => Err(Denied::Resource(resource.resource_type())),
            false => Err(Denied::NotReady),
        }
    }

    /// The operations that the client may do with a resource, as bits (KIP-430).
    pub fn operations(self, resource: Resource<'_>) -> i32 {
        let unlogged = AuthorizationContext { logged: None, ..self };
        let allowed = supported(resource.resource_type()).iter().filter(|&&o| unlogged.allow(o, resource));
        allowed.fold(0, |bits, &operation| bits | 1 << operation as i32)
    }

    /// [`AuthorizationContext::operations`] on the cluster. Clients that may not describe the cluster see none.
    pub fn cluster_operations(self) -> i32 {
        match self.allow(Operation::Describe, Resource::Cluster) {
            true => self.operations(Resource::Cluster),
            false => 0,
        }
    }
}

/// Kafka: `AclEntry.supportedOperations`.
fn supported(resource_type: ResourceType) -> &'static [Operation] {
    use Operation::*;
    match resource_type {
        ResourceType::Topic => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
        ResourceType::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
        ResourceType::Cluster => {
            &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite]
        }
        ResourceType::TransactionalId => &[Write, Describe, TwoPhaseCommit],
        ResourceType::DelegationToken => &[Describe],
        ResourceType::User => &[CreateTokens, DescribeTokens],
    }
}

/// Why a client is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Denied {
    /// It does not have a right to a resource of this type.
    Resource(ResourceType),
    /// The ACLs are not loaded yet. This is no authorization error, at which a node of Kafka would stop.
    NotReady,
}

impl Denied {
    /// The error code, and Kafka's text for it.
    fn error(self) -> (ErrorCode, &'static str) {
        use ErrorCode as E;
        match self {
            Denied::NotReady => (E::UnknownServerError, "The authorizer has not loaded the ACLs yet."),
            Denied::Resource(ResourceType::Topic) => {
                (E::TopicAuthorizationFailed, "Topic authorization failed.")
            }
            Denied::Resource(ResourceType::Group) => {
                (E::GroupAuthorizationFailed, "Group authorization failed.")
            }
            Denied::Resource(ResourceType::Cluster) => {
                (E::ClusterAuthorizationFailed, "Cluster authorization failed.")
            }
            Denied::Resource(ResourceType::TransactionalId) => {
                (E::TransactionalIdAuthorizationFailed, "Transactional Id authorization failed.")
            }
            Denied::Resource(ResourceType::DelegationToken | ResourceType::User) => {
                (E::DelegationTokenAuthorizationFailed, "Delegation Token authorization failed.")
            }
        }
    }
}

impl From<Denied> for ErrorCode {
    fn from(denied: Denied) -> ErrorCode {
        denied.error().0
    }
}

impl From<Denied> for ApiError {
    fn from(denied: Denied) -> ApiError {
        let (error, message) = denied.error();
        ApiError::new(error, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bits that Kafka 4.4 sends without an authorizer.
    #[test]
    fn without_an_authorizer_all_operations_are_allowed() {
        let operations = |resource| AuthorizationContext::ALL.operations(resource);
        assert_eq!(operations(Resource::Topic("t")), 3576);
        assert_eq!(operations(Resource::Group("g")), 3400);
        assert_eq!(AuthorizationContext::ALL.cluster_operations(), 8096);
    }
}
