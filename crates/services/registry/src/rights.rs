//! Applies the ACLs of topics to subjects: `T-key` and `T-value` count as the topic `T`, any other subject as the topic
//! with its name.
//!
//! | Request | Right to the subject's topic | Right to the cluster, without a subject |
//! |---|---|---|
//! | read schemas or settings, check compatibility | Describe | none; lists leave other subjects out |
//! | register | Write | Alter |
//! | import a schema with its id | Write, and Alter to the cluster | |
//! | delete | Delete | Alter |
//! | change compatibility or mode | AlterConfigs | AlterConfigs |

use klamm_access::{Refusal, Rights, Service};
use klamm_base::text::Quoted;
use klamm_security::acl::{CLUSTER_NAME, Operation, ResourceType};

use crate::api::{self, Fault};

/// The registry's name and responses for requests without valid credentials.
pub const SERVICE: Service = Service {
    title: "Schema Registry",
    noun: "registry",
    audited_as: klamm_audit::Service::Registry,
    refuse: |refusal, text| match refusal {
        Refusal::Unauthorized => Fault::unauthorized(text).response(),
        Refusal::Unavailable => Fault::store(text).response(),
    },
};

/// # Errors
/// The text names the missing right.
pub fn check(rights: &Rights, operation: api::Operation, subject: Option<&str>) -> Result<(), String> {
    use api::Operation as O;
    let needed = match (operation, subject) {
        (O::Read | O::DescribeConfig, None) => return Ok(()),
        (O::Read | O::DescribeConfig, Some(_)) => Operation::Describe,
        (O::Write, Some(_)) => Operation::Write,
        (O::Delete, Some(_)) => Operation::Delete,
        (O::Write | O::Delete, None) => Operation::Alter,
        (O::AlterConfig, _) => Operation::AlterConfigs,
    };
    let user = &rights.user;
    let name = needed.name();
    match subject.map(topic_of) {
        Some(topic) if !rights.allows(needed, (ResourceType::Topic, topic)) => {
            Err(format!("User:{user} needs the right {name} to topic {}", Quoted(topic)))
        }
        None if !rights.allows(needed, (ResourceType::Cluster, CLUSTER_NAME)) => {
            Err(format!("User:{user} needs the right {name} to the cluster"))
        }
        _ => Ok(()),
    }
}

/// A context is part of the name, so the rights to a topic do not extend to other contexts.
fn topic_of(subject: &str) -> &str {
    subject.strip_suffix("-value").or_else(|| subject.strip_suffix("-key")).unwrap_or(subject)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use klamm_access::Source;
    use klamm_base::Uuid;
    use klamm_security::acl::{Acl, AclIndex, PatternType, Permission, Policy, ResourcePattern};

    use super::*;
    use api::Operation as O;

    #[test]
    fn the_producer_of_a_topic_may_read_and_register_its_subjects_only() {
        let mut acls = AclIndex::default();
        let pattern = ResourcePattern {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Literal,
            name: "t",
        };
        let (operation, permission) = (Operation::Write, Permission::Allow);
        acls.insert(Uuid::ONE, Acl { pattern, principal: "User:app", host: "*", operation, permission });
        let source = Source::Copy(Policy::default(), Arc::new(acls));
        let rights = Rights { user: "app".into(), address: [127, 0, 0, 1].into(), source };
        let allowed = |subject| {
            [O::Read, O::Write, O::Delete, O::AlterConfig].map(|it| check(&rights, it, subject).is_ok())
        };
        for subject in ["t-value", "t-key", "t"] {
            assert_eq!(allowed(Some(subject)), [true, true, false, false], "{subject}");
        }
        for subject in ["u-value", "t-key-value", ":.other:t-value"] {
            assert_eq!(allowed(Some(subject)), [false; 4], "{subject}");
        }
        assert_eq!(allowed(None), [true, false, false, false]);
    }
}
