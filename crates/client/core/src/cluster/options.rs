//! Options of a cluster.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::address::Address;
use crate::connection::ConnectionOptions;
use crate::fault::ClientFault;
use crate::runtime::backoff::Backoff;
use crate::runtime::clock::bound;

/// Kind of the nodes in the bootstrap list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The addresses are those of brokers (`--bootstrap-server`).
    Brokers,
    /// The addresses are those of controllers (`--bootstrap-controller`, KIP-919), which support DescribeCluster instead of Metadata.
    Controllers,
}

/// The addresses of a cluster, and the limits of requests to it.
#[derive(Clone, Debug)]
pub struct ClusterOptions {
    pub bootstrap: Vec<Address>,
    pub role: Role,
    pub connection: ConnectionOptions,
    /// Maximum setup timeout of a connection; the timeout doubles with each failure
    /// (Kafka: `socket.connection.setup.timeout.max.ms`).
    pub setup_timeout_max: Duration,
    /// Maximum time for an operation with its retries (Kafka: `default.api.timeout.ms`).
    pub api_timeout: Duration,
    /// Pause before a retry; doubles up to `retry_backoff_max` (Kafka: `retry.backoff.ms`).
    pub retry_backoff: Duration,
    pub retry_backoff_max: Duration,
    /// Maximum number of retries of an operation (Kafka: `retries`).
    pub retries: u32,
    /// Pause before an address is tried again after a failure; doubles up to `reconnect_backoff_max`.
    pub reconnect_backoff: Duration,
    pub reconnect_backoff_max: Duration,
    /// Maximum age of cached topics (Kafka: `metadata.max.age.ms`).
    pub metadata_max_age: Duration,
    /// Called for each failed attempt to connect, since operations retry for long before they return a fault. Also called
    /// once for a broker whose first connection takes long, since most wrong addresses do not answer.
    pub on_unreachable: OnUnreachable,
}

/// A callback for failed attempts to connect.
#[derive(Clone)]
pub struct OnUnreachable(Arc<Callback>);

type Callback = dyn Fn(&Address, &ClientFault) + Send + Sync;

impl OnUnreachable {
    pub fn new(callback: impl Fn(&Address, &ClientFault) + Send + Sync + 'static) -> OnUnreachable {
        OnUnreachable(Arc::new(callback))
    }

    pub(super) fn call(&self, address: &Address, fault: &ClientFault) {
        (self.0)(address, fault);
    }
}

impl fmt::Debug for OnUnreachable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OnUnreachable")
    }
}

impl ClusterOptions {
    pub fn new(bootstrap: Vec<Address>) -> ClusterOptions {
        ClusterOptions {
            bootstrap,
            role: Role::Brokers,
            connection: ConnectionOptions::default(),
            setup_timeout_max: Duration::from_secs(30),
            api_timeout: Duration::from_secs(60),
            retry_backoff: Duration::from_millis(100),
            retry_backoff_max: Duration::from_millis(1000),
            retries: i32::MAX as u32,
            reconnect_backoff: Duration::from_millis(50),
            reconnect_backoff_max: Duration::from_millis(1000),
            metadata_max_age: Duration::from_secs(300),
            on_unreachable: OnUnreachable::new(|_, _| {}),
        }
    }

    /// The pauses before retries.
    pub(crate) fn backoff(&self) -> Backoff {
        Backoff::new(self.retry_backoff, self.retry_backoff_max)
    }

    /// Limits the durations, so that they can be added to a time.
    pub(super) fn bounded(mut self) -> ClusterOptions {
        self.connection = self.connection.bounded();
        bound([
            &mut self.setup_timeout_max,
            &mut self.api_timeout,
            &mut self.retry_backoff,
            &mut self.retry_backoff_max,
            &mut self.reconnect_backoff,
            &mut self.reconnect_backoff_max,
            &mut self.metadata_max_age,
        ]);
        self
    }
}
