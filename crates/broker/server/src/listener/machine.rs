//! The machine's host name, for advertised listeners without one. Kafka: `InetAddress.getLocalHost`.

use std::net::ToSocketAddrs;

use klamm_base::text::Quoted;
use tracing::warn;

const LOGGER: &str = "kafka.server.KafkaConfig";

/// The name that the kernel has.
pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// The host name if it leads anywhere, else `localhost`.
pub fn machine_name() -> String {
    let name = host_name();
    if !name.is_empty() && (&*name, 0).to_socket_addrs().is_ok_and(|mut found| found.next().is_some()) {
        return name;
    }
    warn!(
        target: LOGGER,
        "the host name {} cannot be resolved, so clients are told to connect to localhost; set \
         advertised.listeners",
        Quoted(&name)
    );
    "localhost".to_owned()
}
