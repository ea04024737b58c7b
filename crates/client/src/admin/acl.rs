//! Creates ACLs, and lists and deletes them by filters.

use klamm_client_core::admin::acls::{self, AclBinding, PatternFilter};

use super::acl_binding::{Acl, AclResource};
use super::acl_codes::{AclOperation, AclPermission, AclResourceType};
use super::client::Admin;
use super::outcome::{cannot, only};
use crate::error::Result;

/// Selects the ACLs that meet all conditions. Values are compared literally: `User:alice` does not select ACLs for `User:*`.
///
/// ```
/// use klamm_client::admin::{AclFilter, AclResource};
///
/// let filter = AclFilter::all().principal("User:alice").resource(AclResource::topic("orders"));
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct AclFilter {
    resource_type: Option<AclResourceType>,
    name: Option<String>,
    pattern: PatternFilter,
    principal: Option<String>,
    host: Option<String>,
    operation: Option<AclOperation>,
    permission: Option<AclPermission>,
}

impl AclFilter {
    /// No conditions.
    pub fn all() -> AclFilter {
        AclFilter {
            resource_type: None,
            name: None,
            pattern: PatternFilter::Any,
            principal: None,
            host: None,
            operation: None,
            permission: None,
        }
    }

    /// Only this ACL.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::admin::{Acl, AclFilter, AclOperation, AclResource};
    ///
    /// let acl = Acl::allow("User:alice", AclOperation::Read, AclResource::topic("orders"));
    /// admin.delete_acls(&AclFilter::exactly(&acl)).await?;
    /// # Ok(()) }
    /// ```
    pub fn exactly(acl: &Acl) -> AclFilter {
        let filter =
            AclFilter::all().resource(acl.resource.clone()).principal(&acl.principal).host(&acl.host);
        filter.operation(acl.operation).permission(acl.permission)
    }

    /// Selects the ACLs for resources of this type.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().resource_type(klamm_client::admin::AclResourceType::Topic);
    /// ```
    pub fn resource_type(self, resource_type: AclResourceType) -> AclFilter {
        AclFilter { resource_type: Some(resource_type), ..self }
    }

    /// Selects the ACLs that were created with exactly this resource or prefix.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().resource(klamm_client::admin::AclResource::cluster());
    /// ```
    pub fn resource(self, resource: AclResource) -> AclFilter {
        let pattern = PatternFilter::Exactly(resource.pattern_type());
        AclFilter { pattern, name: Some(resource.name), ..self.resource_type(resource.resource_type) }
    }

    /// Selects the ACLs that apply to the resource with this name: by the name, by a prefix, or by `*`.
    ///
    /// ```
    /// use klamm_client::admin::{AclFilter, AclResourceType};
    ///
    /// let filter = AclFilter::all().applying_to(AclResourceType::Topic, "orders");
    /// ```
    pub fn applying_to(self, resource_type: AclResourceType, name: impl Into<String>) -> AclFilter {
        AclFilter {
            pattern: PatternFilter::Match,
            name: Some(name.into()),
            ..self.resource_type(resource_type)
        }
    }

    /// Selects the ACLs with this principal.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().principal("User:alice");
    /// ```
    pub fn principal(self, principal: impl Into<String>) -> AclFilter {
        AclFilter { principal: Some(principal.into()), ..self }
    }

    /// Selects the ACLs with this host.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().host("10.0.0.7");
    /// ```
    pub fn host(self, host: impl Into<String>) -> AclFilter {
        AclFilter { host: Some(host.into()), ..self }
    }

    /// Selects the ACLs with this operation.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().operation(klamm_client::admin::AclOperation::Read);
    /// ```
    pub fn operation(self, operation: AclOperation) -> AclFilter {
        AclFilter { operation: Some(operation), ..self }
    }

    /// Selects the ACLs that allow, or the ACLs that deny.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().permission(klamm_client::admin::AclPermission::Allow);
    /// ```
    pub fn permission(self, permission: AclPermission) -> AclFilter {
        AclFilter { permission: Some(permission), ..self }
    }

    fn to_engine(&self) -> acls::AclFilter<'_> {
        acls::AclFilter {
            resource_type: self.resource_type.map(AclResourceType::into_engine),
            name: self.name.as_deref(),
            pattern: self.pattern,
            principal: self.principal.as_deref(),
            host: self.host.as_deref(),
            operation: self.operation.map(AclOperation::into_engine),
            permission: self.permission.map(AclPermission::into_engine),
        }
    }
}

fn sorted(bindings: Vec<AclBinding>) -> Vec<Acl> {
    let mut acls: Vec<Acl> = bindings.into_iter().map(Acl::of).collect();
    acls.sort();
    acls
}

impl Admin {
    /// Creates an ACL, unless it exists.
    ///
    /// # Errors
    /// `SECURITY_DISABLED` if the cluster has no authorizer; `INVALID_REQUEST` for an invalid principal or name.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::admin::{Acl, AclOperation, AclResource};
    ///
    /// admin.create_acl(&Acl::allow("User:alice", AclOperation::Write, AclResource::topic("orders"))).await?;
    /// # Ok(()) }
    /// ```
    pub async fn create_acl(&self, acl: &Acl) -> Result<()> {
        let bindings = [acl.to_engine()];
        let results = acls::create_acls(self.cluster(), &bindings).await;
        let result = results.and_then(|results| only(results.into_iter().enumerate()));
        result.map_err(|fault| cannot(format_args!("create the ACL {}", bindings[0]), fault))
    }

    /// The ACLs that a filter selects, sorted.
    ///
    /// # Errors
    /// `SECURITY_DISABLED` if the cluster has no authorizer.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for acl in admin.list_acls(&klamm_client::admin::AclFilter::all()).await? {
    ///     println!("{acl:?}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>> {
        let listed = acls::describe_acls(self.cluster(), &filter.to_engine()).await;
        listed.map(sorted).map_err(|fault| cannot("list ACLs", fault))
    }

    /// Deletes the ACLs that a filter selects, and returns them, sorted.
    ///
    /// # Errors
    /// `SECURITY_DISABLED` if the cluster has no authorizer.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let deleted = admin.delete_acls(&klamm_client::admin::AclFilter::all().principal("User:alice")).await?;
    /// # Ok(()) }
    /// ```
    pub async fn delete_acls(&self, filter: &AclFilter) -> Result<Vec<Acl>> {
        let results = acls::delete_acls(self.cluster(), &[filter.to_engine()]).await;
        let deleted = results.and_then(|results| only(results.into_iter().enumerate()));
        deleted.map(sorted).map_err(|fault| cannot("delete ACLs", fault))
    }
}
