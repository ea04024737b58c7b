//! How current a broker's part of the backup in remote storage is.

use klamm_client_core::admin::log_dirs::replicas_request;
use klamm_client_core::{ClientFault, Connection};
use klamm_wire::DescribeLogDirsRequest;
use klamm_wire::describe_log_dirs::BackupState;
use schemars::JsonSchema;
use serde::Serialize;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BrokerBackup {
    /// Age of the oldest part that the broker saves.
    pub age_ms: i64,
    pub interval_ms: i64,
    /// The age is above three intervals plus a minute.
    pub is_behind: bool,
    /// Why the last attempt to save some part has failed.
    pub failure: Option<String>,
}

impl BrokerBackup {
    /// `None` if the broker saves nothing, or is Kafka.
    ///
    /// # Errors
    /// The broker does not respond, or the user may not describe the cluster.
    pub async fn ask(broker: &Connection) -> Result<Option<BrokerBackup>, ClientFault> {
        let request = DescribeLogDirsRequest { klamm_remote: true, ..replicas_request([]) };
        let response = broker.call(&request).await?;
        ClientFault::check(response.error_code, None)?;
        Ok(BrokerBackup::of(response.klamm_backup))
    }

    fn of(state: BackupState) -> Option<BrokerBackup> {
        let is_behind = state.is_behind();
        let BackupState { interval_ms, age_ms, failure } = state;
        (age_ms >= 0).then_some(BrokerBackup { age_ms, interval_ms, is_behind, failure })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_behind_after_three_intervals_and_a_minute() {
        assert!(BrokerBackup::of(BackupState::default()).is_none());
        let of = |age_ms| BrokerBackup::of(BackupState { interval_ms: 1000, age_ms, failure: None }).unwrap();
        assert!(!of(63_000).is_behind && of(63_001).is_behind);
    }
}
