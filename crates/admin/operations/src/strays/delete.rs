//! Deletes `-stray` directories.

use klamm_base::Uuid;
use klamm_client_core::{Cluster, ErrorCode};
use klamm_wire::alter_replica_log_dirs::DELETE_STRAY;
use schemars::JsonSchema;
use serde::Serialize;

use super::list::{StrayList, list};
use super::{Stray, requests};
use crate::brokers::ask::Missing;
use crate::brokers::permission;
use crate::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};

const PERMISSION: &str = "Alter on the cluster";

/// Deletes the directories with these names, whatever their verdicts are. Without names, deletes all that are safe to delete.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeleteStrays {
    pub names: Vec<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeletedStrays {
    pub deleted: Vec<Stray>,
    /// Without names: the directories that are not safe to delete.
    pub kept: Vec<Stray>,
    pub missing: Vec<Missing>,
    pub warnings: Vec<String>,
}

impl Change for DeleteStrays {
    type Outcome = DeletedStrays;

    fn command(&self) -> CommandLine {
        self.names.iter().fold(CommandLine::new("stray delete"), CommandLine::operand)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedStrays>> {
        Box::pin(async move {
            let allowed = permission::may_alter_cluster(cluster).await;
            allowed
                .map_err(|fault| permission::refusal(fault, "cannot delete stray directories", PERMISSION))?;
            let outcome = self.select(list(cluster, None).await?)?;
            if mode == Mode::Apply {
                delete(cluster, &outcome.deleted).await?;
            }
            Ok(outcome)
        })
    }
}

impl DeleteStrays {
    fn select(&self, list: StrayList) -> Result<DeletedStrays> {
        let StrayList { mut strays, missing } = list;
        if self.names.is_empty() {
            let (deleted, kept) = strays.into_iter().partition(Stray::is_safe_to_delete);
            return Ok(DeletedStrays { deleted, kept, missing, warnings: Vec::new() });
        }
        strays.retain(|stray| self.names.contains(&stray.name));
        if strays.is_empty() {
            let fault =
                Fault::not_found(format!("no broker reports a stray directory {}", self.names.join(" or ")));
            return Err(fault.with_remedy("`klamm stray list -o name` shows the names."));
        }
        // An interrupted run may have deleted them.
        let absent = self.names.iter().filter(|name| !strays.iter().any(|stray| stray.name == **name));
        let mut warnings: Vec<_> = absent.map(|name| format!("no broker reports {name}")).collect();
        let unsafe_ones = strays.iter().filter(|stray| !stray.is_safe_to_delete());
        warnings
            .extend(unsafe_ones.map(|stray| format!("the records of {} may exist nowhere else", stray.name)));
        Ok(DeletedStrays { deleted: strays, kept: Vec::new(), missing, warnings })
    }
}

async fn delete(cluster: &Cluster, strays: &[Stray]) -> Result<()> {
    for (done, stray) in strays.iter().enumerate() {
        match requests::change(cluster, stray, DELETE_STRAY, Uuid::ZERO).await {
            // Another run may have been faster.
            Err(fault) if fault.code != Some(ErrorCode::ResourceNotFound.name()) => {
                let place = format!("{} on broker {}", stray.name, stray.broker);
                let failure = format!("cannot delete {place}, after {done} of {} directories", strays.len());
                return Err(permission::refusal(fault, failure, PERMISSION));
            }
            _ => {}
        }
    }
    Ok(())
}
