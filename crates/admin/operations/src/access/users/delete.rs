//! Deletes the credentials of a user.

use klamm_client_core::Cluster;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::credentials::{self, Credential};
use crate::access::rights::check_alter;
use crate::access::{acls, visible};
use crate::{Change, CommandLine, LocalBoxFuture, Mode, Result};

/// Connections that are open stay so. ACLs and quotas stay too.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteUser {
    pub name: String,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeletedUser {
    pub name: String,
    pub credentials: Vec<Credential>,
    /// Number of ACLs that stay, and would apply to a new user of this name. Null if the ACLs cannot be read.
    pub acl_count: Option<usize>,
}

impl Change for DeleteUser {
    type Outcome = DeletedUser;

    fn command(&self) -> CommandLine {
        CommandLine::new("user delete").operand(&self.name)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedUser>> {
        Box::pin(async move {
            let name = &self.name;
            check_alter(cluster, "cannot delete the user").await?;
            let credentials = credentials::of_existing_user(cluster, name).await?;
            let acl_count = acls::count_of(cluster, &format!("User:{name}")).await.ok();
            if !mode.is_dry_run() {
                for credential in &credentials {
                    credentials::remove(cluster, name, credential.mechanism).await?;
                }
                visible::until(async || Ok(credentials::of_user(cluster, name).await?.is_empty())).await;
            }
            Ok(DeletedUser { name: name.clone(), credentials, acl_count })
        })
    }
}
