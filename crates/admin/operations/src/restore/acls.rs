//! Creates the ACLs of a backup.

use std::collections::BTreeSet;

use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::{
    AclBinding, AclEntry, AclFilter, Operation, PatternType, Permission, ResourcePattern, ResourceType,
    create_acls, describe_acls,
};
use klamm_remote::backup::SavedAcl;

use crate::brokers::permission::refusal;
use crate::{Fault, FaultKind, Result};

/// Maximum number of ACLs in a request, as in Kafka's controller.
const REQUEST_MAX: usize = 10_000;

/// The ACLs that the cluster lacks, denials first, so that an interruption allows nothing that was denied.
pub async fn missing(
    cluster: &Cluster,
    saved: &[SavedAcl],
    warnings: &mut Vec<String>,
) -> Result<Vec<AclBinding>> {
    if saved.is_empty() {
        return Ok(Vec::new());
    }
    let skip = "--skip-acls restores the topics without them.";
    let unknown =
        || Fault::invalid("the backup has ACLs that need a later release of Klamm").with_remedy(skip);
    let wanted: BTreeSet<AclBinding> =
        saved.iter().map(binding).collect::<Option<_>>().ok_or_else(unknown)?;
    let existing = describe_acls(cluster, &AclFilter::default()).await.map_err(|fault| {
        match refusal(fault, "cannot restore the ACLs", "Describe on the cluster") {
            fault if fault.kind == FaultKind::Unsupported => {
                fault.with_remedy(format!("Set authorizer.class.name. {skip}"))
            }
            fault => fault,
        }
    });
    let existing: BTreeSet<AclBinding> = existing?.into_iter().collect();
    let mut missing = Vec::from_iter(wanted.difference(&existing).cloned());
    if !missing.is_empty() && !existing.is_empty() {
        warnings.push(format!(
            "this cluster already has ACLs, and gets those of the backup too, even if it has revoked them; {skip}"
        ));
    }
    missing.sort_by_key(|acl| acl.entry.permission != Permission::Deny);
    Ok(missing)
}

pub async fn create(cluster: &Cluster, acls: &[AclBinding]) -> Result<()> {
    for some in acls.chunks(REQUEST_MAX) {
        let created: std::result::Result<(), _> =
            create_acls(cluster, some).await.and_then(|results| results.into_iter().collect());
        created.map_err(|fault| refusal(fault, "cannot restore all ACLs", "Alter on the cluster"))?;
    }
    Ok(())
}

fn binding(acl: &SavedAcl) -> Option<AclBinding> {
    Some(AclBinding {
        pattern: ResourcePattern {
            resource_type: ResourceType::from_code(acl.resource_type)?,
            name: acl.name.clone(),
            pattern_type: PatternType::from_code(acl.pattern_type)?,
        },
        entry: AclEntry {
            principal: acl.principal.clone(),
            host: acl.host.clone(),
            operation: Operation::from_code(acl.operation)?,
            permission: Permission::from_code(acl.permission)?,
        },
    })
}
