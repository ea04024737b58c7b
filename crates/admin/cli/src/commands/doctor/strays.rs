//! The `-stray` directories of the brokers, which use disk space and may have the last copy of records.

use klamm_client_core::admin::log_dirs::{call_log_dirs, replicas_request};
use klamm_client_core::runtime::concurrent::join_all;
use klamm_client_core::{ClientFault, ErrorCode};
use klamm_wire::DescribeLogDirsRequest;
use klamm_wire::describe_log_dirs::STRAY_SIZES;

use super::brokers::Broker;
use super::check::Check;
use crate::output::units::bytes;

const NAME: &str = "stray directories";
const REMEDY: &str = "`klamm stray list` says which of them are safe to delete, and `klamm stray delete` removes those. \
                      The others may be the only copy of their records, which `klamm stray restore` brings back.";
/// How the name of an old metadata log begins.
const METADATA_PREFIX: &str = "__cluster_metadata-";
const METADATA_REMEDY: &str =
    "This is an old metadata log. When you no longer need it, remove it with `klamm stray delete NAME`.";
/// Maximum number of directories of a broker that get a line of their own.
const SHOWN_MAX: usize = 20;

/// A warning for each directory. Kafka's brokers report none.
pub async fn examine(brokers: &[Broker]) -> Vec<Check> {
    let mut checks = Vec::new();
    for (broker, found) in brokers.iter().zip(join_all(brokers.iter().map(find).collect()).await) {
        match found {
            Ok(strays) => checks.extend(describe(broker.id, &strays)),
            // Clients do not need this permission.
            Err(fault) if fault.error_code() == Some(ErrorCode::ClusterAuthorizationFailed) => {}
            Err(fault) => checks.push(Check::unknown(NAME, format_args!("broker {}: {fault}", broker.id))),
        }
    }
    checks
}

/// The path and the size of each directory.
async fn find(broker: &Broker) -> Result<Vec<(String, i64)>, ClientFault> {
    let request = DescribeLogDirsRequest { klamm_strays: STRAY_SIZES, ..replicas_request([]) };
    let response = call_log_dirs(&broker.connection, &request).await?;
    let mut strays = Vec::new();
    for directory in response.results {
        let found = directory.klamm_strays.into_iter().flatten();
        strays.extend(found.map(|stray| (format!("{}/{}", directory.log_dir, stray.name), stray.size_bytes)));
    }
    Ok(strays)
}

fn describe(broker: i32, strays: &[(String, i64)]) -> Vec<Check> {
    let (shown, rest) = strays.split_at(strays.len().min(SHOWN_MAX));
    let warning =
        |what: String, remedy: &str| Check::warning(NAME, format!("broker {broker} has {what}"), remedy);
    let mut checks = Vec::new();
    for (path, size) in shown {
        checks.push(warning(format!("{} in {path}", bytes(*size)), remedy_for(path)));
    }
    if !rest.is_empty() {
        let size = bytes(rest.iter().map(|(_, size)| size).sum::<i64>());
        checks.push(warning(format!("{size} in {} more", rest.len()), REMEDY));
    }
    checks
}

/// `klamm stray restore` refuses old metadata logs.
fn remedy_for(path: &str) -> &'static str {
    let name = path.rsplit('/').next().unwrap_or(path);
    if name.starts_with(METADATA_PREFIX) { METADATA_REMEDY } else { REMEDY }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restore_is_not_suggested_for_an_old_metadata_log() {
        assert!(!remedy_for("/data/__cluster_metadata-0.0123-stray").contains("restore"));
        assert!(remedy_for("/data/orders-0.0123-stray").contains("klamm stray restore"));
    }
}
