//! Broker properties: authorization.

use klamm_config::definition::{Definition, int, string};

pub(super) const ROWS: &[Definition] = &[
    string("authorizer.class.name", "").partly(
        "other classes than `org.apache.kafka.metadata.authorizer.StandardAuthorizer` are refused",
        "Authorizer that checks requests against the ACLs; empty allows every request.",
    ),
    int("klamm.max.acls", 1_000_000)
        .at_least(0)
        .works("Maximum number of ACLs of the cluster; more are refused."),
];
