//! The clients of a target.

use std::time::Duration;

use klamm_client_core::runtime::concurrent::first_ok;
use klamm_client_core::{ClientFault, Cluster, ClusterOptions, Security, properties};
use klamm_operations::{Fault, Result};

use super::flags::BOOTSTRAP;
use super::layers::Target;

/// Delay after which the next broker is tried in parallel.
const NEXT_BROKER_DELAY: Duration = Duration::from_millis(200);

impl Target {
    /// Checks the settings and reads the files of TLS. Does not connect.
    pub fn client(&self) -> Result<(ClusterOptions, Security)> {
        if self.property(BOOTSTRAP).is_empty() {
            return Err(Fault::invalid("the list of brokers is empty").with_remedy("add -b HOST:PORT"));
        }
        let mut properties = self.properties.clone();
        let security = Security::take(&mut properties).map_err(Fault::invalid)?;
        Ok((properties::admin(&properties).map_err(Fault::invalid)?.cluster, security))
    }

    /// Tries each address once: clients would retry until their timeout.
    pub async fn connect(&self) -> Result<Cluster> {
        let (options, security) = self.client()?;
        let cluster = Cluster::with_security(options, security);
        reach(&cluster).await.map_err(|fault| Fault::from(fault).with_remedy(self.remedy()))?;
        Ok(cluster)
    }

    fn remedy(&self) -> String {
        match &self.profile {
            _ if self.is_default => {
                "start a node with `klamm dev`, or name a cluster with -b HOST:PORT or a profile; \
                                     `klamm doctor` looks for the cause"
                    .to_owned()
            }
            Some(name) => {
                format!("profile {name} is in use; `klamm doctor` with the same options looks for the cause")
            }
            None => "`klamm doctor` with the same options looks for the cause".to_owned(),
        }
    }
}

/// Succeeds if a bootstrap server responds, and at least one broker does at the address that it advertises.
async fn reach(cluster: &Cluster) -> std::result::Result<(), ClientFault> {
    let first = cluster.any().await?;
    let nodes = cluster.nodes().await?;
    if nodes.iter().any(|node| node.address == *first.address()) {
        return Ok(());
    }
    match first_ok(nodes.iter().map(|node| cluster.node(node.id)).collect(), NEXT_BROKER_DELAY).await {
        Err(Some(fault)) => Err(fault),
        Ok(_) | Err(None) => Ok(()),
    }
}
