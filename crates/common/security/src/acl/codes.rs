//! The fields of an ACL that the protocol and the metadata log store as numbers.

/// An enum with the numbers and the names that Kafka has for its variants.
macro_rules! coded {
    ($(#[$doc:meta])* $type:ident { $($(#[$variant_doc:meta])* $variant:ident = $code:literal $name:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(i8)]
        pub enum $type {
            $($(#[$variant_doc])* $variant = $code,)*
        }

        impl $type {
            /// `None` for unknown numbers, and for those that only filters have.
            pub fn from_code(code: i8) -> Option<$type> {
                match code {
                    $($code => Some($type::$variant),)*
                    _ => None,
                }
            }

            pub const fn code(self) -> i8 {
                self as i8
            }

            /// Name of Kafka's constant.
            /// The name in Kafka's log lines and manual, such as `DescribeConfigs`.
            pub const fn title(self) -> &'static str {
                match self {
                    $($type::$variant => stringify!($variant),)*
                }
            }

            pub const fn name(self) -> &'static str {
                match self {
                    $($type::$variant => $name,)*
                }
            }
        }
    };
}

coded! {
    /// Operations on resources (Kafka: `AclOperation`).
    Operation {
        /// An operation of a later release. It allows and denies nothing.
        Unknown = 0 "UNKNOWN",
        /// Every operation; allowed only in ACLs.
        All = 2 "ALL",
        Read = 3 "READ",
        Write = 4 "WRITE",
        Create = 5 "CREATE",
        Delete = 6 "DELETE",
        Alter = 7 "ALTER",
        Describe = 8 "DESCRIBE",
        ClusterAction = 9 "CLUSTER_ACTION",
        DescribeConfigs = 10 "DESCRIBE_CONFIGS",
        AlterConfigs = 11 "ALTER_CONFIGS",
        IdempotentWrite = 12 "IDEMPOTENT_WRITE",
        CreateTokens = 13 "CREATE_TOKENS",
        DescribeTokens = 14 "DESCRIBE_TOKENS",
        TwoPhaseCommit = 15 "TWO_PHASE_COMMIT",
    }
}

coded! {
    /// Types of resources (Kafka: `ResourceType`).
    ResourceType {
        Topic = 2 "TOPIC",
        Group = 3 "GROUP",
        Cluster = 4 "CLUSTER",
        TransactionalId = 5 "TRANSACTIONAL_ID",
        DelegationToken = 6 "DELEGATION_TOKEN",
        User = 7 "USER",
    }
}

coded! {
    /// How the name in an ACL is compared with the name of a resource (Kafka: `PatternType`).
    PatternType {
        /// The names are equal, or the ACL has the name `*`.
        Literal = 3 "LITERAL",
        Prefixed = 4 "PREFIXED",
    }
}

coded! {
    /// Kafka: `AclPermissionType`.
    Permission {
        Deny = 2 "DENY",
        Allow = 3 "ALLOW",
    }
}

impl Operation {
    /// Whether an ACL with this operation is about `asked` itself.
    pub(super) fn includes(self, asked: Operation) -> bool {
        self == asked || self == Operation::All
    }

    /// Whether a principal that is allowed this operation is also allowed `asked`. Denials imply nothing.
    pub(super) fn implies(self, asked: Operation) -> bool {
        use Operation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
        matches!((self, asked), (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs))
    }
}
