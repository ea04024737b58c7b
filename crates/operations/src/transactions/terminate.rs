//! Ends the transaction of a transactional id through its coordinator.

use klamm_client_core::Cluster;
use klamm_client_core::admin::transactions::terminate_transaction;
use schemars::JsonSchema;
use serde::Deserialize;

use super::transaction::{Transaction, describe};
use crate::{Change, CommandLine, Fault, FaultKind, Mode, Result};

/// Aborts the open transaction of a transactional id, and fences its producer. A commit that has begun is completed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TerminateTransaction {
    pub transactional_id: String,
}

impl Change for TerminateTransaction {
    /// The state before the change.
    type Outcome = Transaction;

    fn command(&self) -> CommandLine {
        CommandLine::new("transaction terminate").operand(&self.transactional_id)
    }

    async fn run(&self, cluster: &Cluster, mode: Mode) -> Result<Transaction> {
        let id = &self.transactional_id;
        // The request would create an id that does not exist.
        let before = describe(cluster, id).await?;
        if mode == Mode::Apply {
            let ended = terminate_transaction(cluster, id).await.map_err(Fault::from);
            ended.map_err(explain).map_err(|fault| fault.context(format!("cannot terminate {id}")))?;
        }
        Ok(before)
    }
}

fn explain(fault: Fault) -> Fault {
    match fault.kind {
        FaultKind::Forbidden => {
            fault.with_remedy("The user needs the permission Write on the transactional id.")
        }
        _ => fault,
    }
}
