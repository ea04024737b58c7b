//! The `-stray` directories of the brokers, which use disk space and may have the last copy of records.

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
    let request = DescribeLogDirsRequest { topics: Some(Vec::new()), klamm_strays: STRAY_SIZES };
    let response = broker.connection.call(&request).await?;
    ClientFault::check(response.error_code, None)?;
    let mut strays = Vec::new();
    for directory in response.results {
        let found = directory.klamm_strays.into_iter().flatten();
        strays.extend(found.map(|stray| (format!("{}/{}", directory.log_dir, stray.name), stray.size_bytes)));
    }
    Ok(strays)
}

fn describe(broker: i32, strays: &[(String, i64)]) -> Vec<Check> {
    let (shown, rest) = strays.split_at(strays.len().min(SHOWN_MAX));
    let mut lines: Vec<_> = shown.iter().map(|(path, size)| format!("{} in {path}", bytes(*size))).collect();
    if !rest.is_empty() {
        let size = bytes(rest.iter().map(|(_, size)| size).sum::<i64>());
        lines.push(format!("{size} in {} more", rest.len()));
    }
    lines
        .iter()
        .map(|line| Check::warning(NAME, format_args!("broker {broker} has {line}"), REMEDY))
        .collect()
}
