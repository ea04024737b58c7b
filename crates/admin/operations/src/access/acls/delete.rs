//! Deletes ACLs. In Kafka's filters a missing field matches everything; here it does so only on request.

use std::collections::BTreeSet;

use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::{self, AclBinding, AclFilter, Operation};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::list::matching;
use super::selection::AclSelection;
use super::set::{AclSet, grouped};
use crate::access::rights::{check_alter, needing};
use crate::access::visible;
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

const FAILURE: &str = "cannot delete the ACLs";

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteAcls {
    /// Selects exactly the ACLs that it would create. `*` and prefixes are compared as text.
    pub acls: AclSelection,
    /// Lets the missing fields of `acls` match every value. It needs a principal or a resource.
    #[serde(default)]
    pub all_matching: bool,
    /// Nothing is deleted unless this number of ACLs match, such as the `count` of a dry run.
    pub expected_count: Option<usize>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeletedAcls {
    /// Number of ACLs.
    pub count: usize,
    pub deleted: Vec<AclSet>,
}

impl Change for DeleteAcls {
    type Outcome = DeletedAcls;

    fn command(&self) -> CommandLine {
        self.acls.command("acl delete").flag("all-matching", self.all_matching)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedAcls>> {
        Box::pin(async move {
            let selection = self.checked()?;
            let filters = selection.filters()?;
            check_alter(cluster, FAILURE).await?;
            let mut found = matching(cluster, &filters).await?;
            self.check_count(found.len())?;
            if !mode.is_dry_run() {
                found = delete(cluster, &filters).await?;
                visible::until(async || Ok(matching(cluster, &filters).await?.is_empty())).await;
            }
            if found.is_empty() {
                let remedy = "List the ACLs, and compare permission, host, pattern and operations.";
                return Err(Fault::not_found("no ACL matches").with_remedy(remedy));
            }
            Ok(DeletedAcls { count: found.len(), deleted: grouped(found) })
        })
    }
}

impl DeleteAcls {
    pub(super) fn checked(&self) -> Result<AclSelection> {
        let acls = self.acls.with_full_principals()?;
        if !self.all_matching {
            let remedy = "Name it, or delete all matching ACLs, whatever they have in the missing fields (--all-matching).";
            return acls.completed().map_err(|fault| fault.with_remedy(remedy));
        }
        if acls.principals.is_empty() && acls.resources.is_empty() {
            return Err(Fault::invalid("neither a principal nor a resource is given"));
        }
        Ok(acls)
    }

    fn check_count(&self, count: usize) -> Result<()> {
        match self.expected_count {
            Some(expected) if expected != count => {
                let fault =
                    Fault::new(FaultKind::Conflict, format!("{count} ACLs match instead of {expected}"));
                Err(fault.with_remedy("Nothing was deleted. Look at the ACLs again."))
            }
            _ => Ok(()),
        }
    }
}

async fn delete(cluster: &Cluster, filters: &[AclFilter<'_>]) -> Result<BTreeSet<AclBinding>> {
    let results = acls::delete_acls(cluster, filters).await.map_err(needing(Operation::Alter, FAILURE))?;
    let deleted: BTreeSet<AclBinding> = results.iter().flatten().flatten().cloned().collect();
    let failure = match deleted.len() {
        0 => FAILURE.to_owned(),
        count => format!("only {count} ACLs were deleted"),
    };
    let fault = results.into_iter().find_map(|result| result.err());
    fault.map_or(Ok(deleted), |fault| Err(needing(Operation::Alter, &failure)(fault)))
}
