//! Settings of the authorizer.

#[derive(Clone, Debug, PartialEq)]
pub struct AuthorizationSettings {
    /// Whether requests are checked against the ACLs.
    pub is_enabled: bool,
    /// Principals that may do everything, such as `User:admin`.
    pub super_users: Vec<String>,
    pub allow_everyone_if_no_acl_found: bool,
    /// Listeners that serve super users before the node has loaded the ACLs.
    pub early_start_listeners: Vec<String>,
    /// The group and the topic of the Schema Registry, if they are reserved for it.
    pub reserved: Option<(String, String)>,
    /// `klamm.max.acls`
    pub acls_max: usize,
}
