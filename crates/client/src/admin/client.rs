//! The admin client. Its calls are in the other files of this folder.

use klamm_client_core::{ClientFault, Cluster, properties};

use crate::client::{Client, Monitor};
use crate::config::{self, Config};
use crate::error::{Error, Result};
use crate::statistics::Statistics;

/// Administers a cluster. Calls are repeated after temporary errors until `default.api.timeout.ms` is over.
///
/// A change returns when the controller has stored it. Brokers learn of it a moment later, so a call that follows at once
/// may still describe the earlier state. If a response is lost, the repeated request can fail because the first one has
/// succeeded, for example with [`ErrorKind::AlreadyExists`](crate::ErrorKind).
///
/// # Errors
/// Besides the errors that it lists, each call can fail with the [`ErrorKind`](crate::ErrorKind) `Connection`, `Timeout`,
/// `Authentication`, `Authorization`, or `Unsupported` if the cluster is too old for it.
///
/// # Cancel safety
/// If the future of a call is dropped, the cluster may make its change or not. The client stays usable.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// let admin = klamm_client::Admin::new(&config)?;
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct Admin {
    client: Client,
}

impl Admin {
    /// A client of the brokers in `bootstrap.servers`, or of the controllers in `bootstrap.controllers`. It connects with the
    /// first call.
    ///
    /// # Errors
    /// A setting is invalid, or the caller is outside a tokio runtime.
    ///
    /// ```
    /// # fn example() -> klamm_client::Result<()> {
    /// let admin = klamm_client::Admin::new(&klamm_client::Config::new("localhost:9092"))?;
    /// # Ok(()) }
    /// ```
    pub fn new(config: &Config) -> Result<Admin> {
        let settings = config.settings()?;
        let read = properties::admin(&settings.properties).map_err(Error::config)?;
        config::log(&read.notes);
        Ok(Admin { client: Client::new("admin", read.cluster, settings)? })
    }

    pub(super) fn cluster(&self) -> &Cluster {
        self.client.cluster()
    }

    /// Updates the list of brokers, for calls that ask each of them.
    pub(super) async fn refresh(&self) -> Result<(), ClientFault> {
        self.cluster().retry(|| self.cluster().refresh()).await
    }

    /// The current counters.
    pub fn statistics(&self) -> Statistics {
        self.client.statistics()
    }

    /// A handle that reads the statistics elsewhere.
    pub fn monitor(&self) -> Monitor {
        self.client.monitor()
    }
}
