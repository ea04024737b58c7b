//! Ends the transaction of a transactional id through its coordinator.

use klamm_client_core::Cluster;
use klamm_client_core::admin::transactions::terminate_transaction;
use schemars::JsonSchema;
use serde::Deserialize;

use super::transaction::{Transaction, describe};
use crate::brokers::permission::refusal;
use crate::{Change, CommandLine, LocalBoxFuture, Mode, Result};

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

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Transaction>> {
        Box::pin(async move {
            let id = &self.transactional_id;
            // The request would create an id that does not exist.
            let before = describe(cluster, id).await?;
            if mode == Mode::Apply {
                let refused =
                    |fault| refusal(fault, format!("cannot terminate {id}"), "Write on the transactional id");
                terminate_transaction(cluster, id).await.map_err(refused)?;
            }
            Ok(before)
        })
    }
}
