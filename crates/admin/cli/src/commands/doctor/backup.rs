//! The age and the failures of each broker's backup. They show whether the store accepts the broker.

use klamm_client_core::ErrorCode;
use klamm_client_core::runtime::concurrent::join_all;
use klamm_operations::cluster::backup::BrokerBackup;

use super::brokers::Broker;
use super::check::Check;
use super::tiered_topic::NAME;
use crate::output::units::millis;

const REMEDY: &str = "A restore would lack newer records and group offsets. The broker keeps trying, and its log has \
                      details. On its machine, `klamm serve --check FILE` tests the store with its credentials.";

/// A check for each broker that saves something.
pub async fn examine(brokers: &[Broker]) -> Vec<Check> {
    let asked = brokers.iter().map(|broker| BrokerBackup::ask(&broker.connection));
    let mut checks = Vec::new();
    for (broker, found) in brokers.iter().zip(join_all(asked.collect()).await) {
        match found {
            Ok(backup) => checks.extend(backup.map(|backup| judge(broker.id, &backup))),
            // Clients do not need this permission.
            Err(fault) if fault.error_code() == Some(ErrorCode::ClusterAuthorizationFailed) => {}
            Err(fault) => {
                checks.push(Check::unknown(NAME, format!("the backup of broker {}: {fault}", broker.id)))
            }
        }
    }
    checks
}

fn judge(broker: i32, backup: &BrokerBackup) -> Check {
    let age = format!("the backup of broker {broker} is {} old", millis(backup.age_ms));
    match &backup.failure {
        Some(failure) if backup.age_ms <= backup.interval_ms => {
            Check::warning(NAME, format!("the backup of broker {broker} is incomplete: {failure}"), REMEDY)
        }
        Some(failure) => Check::warning(
            NAME,
            format!("the backup of broker {broker} has been behind for {}: {failure}", millis(backup.age_ms)),
            REMEDY,
        ),
        None if backup.is_behind => {
            Check::warning(NAME, format!("{age}, but is due every {}", millis(backup.interval_ms)), REMEDY)
        }
        None => Check::ok(NAME, age),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_reported_before_the_backup_is_old() {
        let current = BrokerBackup { age_ms: 6000, interval_ms: 60_000, is_behind: false, failure: None };
        assert_eq!(judge(1, &current).remedy, None);
        assert!(judge(1, &BrokerBackup { is_behind: true, ..current.clone() }).remedy.is_some());
        let failing = judge(1, &BrokerBackup { failure: Some("wrong key".to_owned()), ..current });
        assert!(failing.remedy.is_some() && failing.evidence.ends_with("wrong key"));
    }
}
