//! The log directories of brokers.

use std::collections::BTreeMap;

use klamm_client_core::admin::log_dirs::{self, LogDirDescription};
use klamm_client_core::{ClientFault, TopicPartition};

use super::client::Admin;
use super::outcome::{cannot, only};
use crate::error::{Error, Result};

/// A log directory of a broker.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for directory in admin.describe_log_dirs(1).await? {
///     println!("{}: {:?} bytes are free", directory.path, directory.usable_bytes);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LogDir {
    /// The absolute path.
    pub path: String,
    /// Why the directory is offline.
    pub error: Option<Error>,
    /// Size of its volume; `None` if it is offline, and before Kafka 3.3.
    pub total_bytes: Option<u64>,
    /// Free space of its volume; `None` in the same cases.
    pub usable_bytes: Option<u64>,
    /// Whether it gets no new replicas (KIP-1066).
    pub is_cordoned: bool,
    /// The logs in it.
    pub replicas: BTreeMap<TopicPartition, ReplicaLog>,
}

/// The log of a partition in a directory.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for directory in admin.describe_log_dirs(1).await? {
///     println!("{} bytes", directory.replicas.values().map(|log| log.bytes).sum::<u64>());
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaLog {
    /// Size of all segments.
    pub bytes: u64,
    /// Number of offsets by which it is behind the high watermark, or behind the log that it is copied from.
    pub offset_lag: i64,
    /// Whether it is a copy that will replace the log in another directory.
    pub is_future: bool,
}

impl LogDir {
    fn of(broker: i32, directory: LogDirDescription) -> LogDir {
        let replicas = directory.replicas.into_iter().map(|(partition, log)| {
            let bytes = u64::try_from(log.size).unwrap_or(0);
            (partition, ReplicaLog { bytes, offset_lag: log.offset_lag, is_future: log.is_future })
        });
        let fault = ClientFault::check(directory.error.code(), None).err();
        LogDir {
            error: fault
                .map(|fault| cannot(format_args!("use {} of broker {broker}", directory.path), fault)),
            path: directory.path,
            total_bytes: directory.total_bytes.try_into().ok(),
            usable_bytes: directory.usable_bytes.try_into().ok(),
            is_cordoned: directory.is_cordoned,
            replicas: replicas.collect(),
        }
    }
}

impl Admin {
    /// The log directories of a broker with their logs, sorted by path.
    ///
    /// # Errors
    /// [`ErrorKind::Connection`](crate::ErrorKind) if the broker has not appeared within `default.api.timeout.ms`.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let is_healthy = admin.describe_log_dirs(1).await?.iter().all(|directory| directory.error.is_none());
    /// # Ok(()) }
    /// ```
    pub async fn describe_log_dirs(&self, broker: i32) -> Result<Vec<LogDir>> {
        let described = log_dirs::describe_log_dirs(self.cluster(), broker).await;
        let mut directories = described.map_err(|fault| {
            cannot(format_args!("describe the log directories of broker {broker}"), fault)
        })?;
        directories.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(directories.into_iter().map(|directory| LogDir::of(broker, directory)).collect())
    }

    /// Starts to move a broker's replica to another of its log directories. The move is complete when the log there is no
    /// longer a [future](ReplicaLog::is_future) one.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind) for a path that is not in `log.dirs`. `REPLICA_NOT_AVAILABLE` if the broker
    /// has no such replica; it then uses the directory when it gets one.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// admin.move_replica(&klamm_client::TopicPartition::new("orders", 0), 1, "/mnt/disk2/kafka").await?;
    /// # Ok(()) }
    /// ```
    pub async fn move_replica(&self, partition: &TopicPartition, broker: i32, path: &str) -> Result<()> {
        let targets = BTreeMap::from([((broker, partition.clone()), path.to_owned())]);
        let result = log_dirs::alter_replica_directories(self.cluster(), &targets).await.and_then(only);
        result.map_err(|fault| {
            cannot(format_args!("move {partition} to {path} of broker {broker}"), fault).at(partition)
        })
    }
}
