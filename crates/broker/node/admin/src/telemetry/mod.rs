//! APIs for the metrics of clients (KIP-714). Every authenticated client may use them.
//!
//! [`otlp`] reads the metrics of a push, with `protobuf`; `names` makes their texts fit for Prometheus.
//! `software` works around known faults of clients. [`state`] has the subscriptions and the received metrics.

pub mod get_telemetry_subscriptions;
mod names;
pub mod otlp;
mod protobuf;
pub mod push_telemetry;
mod software;
pub mod state;

use std::sync::Arc;

use klamm_base::Uuid;
use klamm_node_host::addresses::java_address;
use klamm_node_host::request::RequestContext;

use self::state::ClientIdentity;
pub use self::state::Telemetry;

/// Kafka's name and version of the software of a client that has not named them.
const UNKNOWN: &str = "unknown";

fn identity(context: &RequestContext, instance_id: Uuid) -> Arc<ClientIdentity> {
    let connection = &context.connection;
    let principal = context.connection.principal();
    let (name, version) = connection.software.get().map_or((UNKNOWN, UNKNOWN), |it| (&it.0, &it.1));
    Arc::new(ClientIdentity {
        instance_id,
        client_id: names::label_value(context.client_id.as_deref().unwrap_or_default()),
        software_name: name.to_owned(),
        software_version: version.to_owned(),
        address: java_address(connection.client_address).trim_start_matches('/').to_owned(),
        port: connection.client_port,
        principal: names::label_value(&format!("{}:{}", principal.kind, principal.name)),
    })
}

/// Keeps the client's software from ApiVersions, which subscriptions can match.
pub fn note_software(context: &RequestContext, name: &str, version: &str) {
    context
        .connection
        .software
        .get_or_init(|| Box::new((names::label_value(name), names::label_value(version))));
}
