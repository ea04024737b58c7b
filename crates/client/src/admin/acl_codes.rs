//! The enums in an ACL.

use klamm_client_core::admin::acls;

/// An enum with the same variants as one of the engine.
macro_rules! mirrored {
    ($(#[$doc:meta])* $own:ident = $engine:ident { $($(#[$variant_doc:meta])* $variant:ident,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum $own {
            $($(#[$variant_doc])* $variant,)*
        }

        impl $own {
            pub(super) fn of(value: acls::$engine) -> $own {
                match value {
                    $(acls::$engine::$variant => $own::$variant,)*
                }
            }

            pub(super) fn into_engine(self) -> acls::$engine {
                match self {
                    $($own::$variant => acls::$engine::$variant,)*
                }
            }
        }
    };
}

mirrored! {
    /// What an ACL allows or denies.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().operation(klamm_client::admin::AclOperation::Write);
    /// ```
    AclOperation = Operation {
        /// Every operation.
        All,
        /// Reading a topic, or being a member of a group. Allows `Describe` too.
        Read,
        /// Writing to a topic, or using a transactional id. Allows `Describe` too.
        Write,
        /// Creating topics.
        Create,
        /// Deleting a topic, its records, or a group. Allows `Describe` too.
        Delete,
        /// Adding partitions to a topic, or changing the cluster. Allows `Describe` too.
        Alter,
        /// Listing and describing the resource.
        Describe,
        /// The requests of nodes to each other.
        ClusterAction,
        /// Reading settings.
        DescribeConfigs,
        /// Changing settings. Allows `DescribeConfigs` too.
        AlterConfigs,
        /// Getting the id of an idempotent producer.
        IdempotentWrite,
        /// Creating delegation tokens for a user.
        CreateTokens,
        /// Describing the delegation tokens of a user.
        DescribeTokens,
        /// Using a transactional id with an external coordinator (KIP-939).
        TwoPhaseCommit,
        /// An operation that this client does not know. The cluster refuses it in ACLs and filters.
        Unknown,
    }
}

mirrored! {
    /// The type of resource that an ACL is about.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().resource_type(klamm_client::admin::AclResourceType::Group);
    /// ```
    AclResourceType = ResourceType {
        /// Topics.
        Topic,
        /// Groups.
        Group,
        /// The cluster.
        Cluster,
        /// Transactional ids.
        TransactionalId,
        /// Delegation tokens, by id.
        DelegationToken,
        /// Principals, as owners of delegation tokens.
        User,
    }
}

mirrored! {
    /// Whether an ACL allows or denies its operation.
    ///
    /// ```
    /// let filter = klamm_client::admin::AclFilter::all().permission(klamm_client::admin::AclPermission::Deny);
    /// ```
    AclPermission = Permission {
        /// Allows it, unless another ACL denies it.
        Allow,
        /// Denies it.
        Deny,
    }
}
