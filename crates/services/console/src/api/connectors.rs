//! The connectors of the Kafka Connect cluster that the node's settings name.
//!
//! Workers do not learn who the user is, and many have no login, so each handler checks the user's permissions.

use std::time::Duration;

use klamm_config::Properties;
use klamm_operations::connectors::{
    self, ChangedConnector, Connect, Connector, ConnectorChange, ConnectorQuery, ConnectorState,
    ConnectorSummary, CreateConnector, DeleteConnector, PauseConnector, Plugin, PluginSetting,
    RestartConnector, ResumeConnector, SetConnector, StopConnector,
};
use klamm_operations::page::Page;
use klamm_operations::{Changed, Fault, FaultKind, Mode, Result};
use klamm_security::acl::Operation;
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::sync::SemaphorePermit;

use crate::routing::{Call, Method, Routes};

/// Maximum age of the list of connectors.
const AGE_MAX: Duration = Duration::from_secs(2);

pub fn routes(api: &mut Routes) {
    api.get("/connectors", "List connectors", list);
    api.get("/connectors/{name}", "Describe a connector", describe);
    api.get("/connector-plugins", "List the classes of sources and sinks", plugins);
    api.get("/connector-plugins/{name}", "List the settings of a class", plugin_settings);
    api.action(Method::Post, "/connectors", "Create a connector", create);
    api.action(Method::Put, "/connectors/{name}/config", "Change settings of a connector", set);
    api.action(Method::Post, "/connectors/{name}/pause", "Pause a connector", change::<PauseConnector>);
    api.action(Method::Post, "/connectors/{name}/resume", "Resume a connector", change::<ResumeConnector>);
    api.action(Method::Post, "/connectors/{name}/stop", "Stop a connector", change::<StopConnector>);
    api.action(Method::Post, "/connectors/{name}/restart", "Restart a connector", change::<RestartConnector>);
    api.action(Method::Delete, "/connectors/{name}", "Delete a connector", change::<DeleteConnector>);
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Named {
    name: String,
}

/// The other fields take precedence over `text`.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct NewConnector {
    name: String,
    config: Properties,
    /// Running, paused or stopped.
    initial_state: Option<ConnectorState>,
    /// The content of a connector's file: JSON, properties or Strimzi's YAML.
    text: Option<String>,
}

/// The client of the workers, if the user may do `operation` to the cluster. The permit is for one request.
async fn admit(call: &Call, operation: Operation) -> Result<(&Connect, SemaphorePermit<'_>)> {
    let workers = call.workers().ok_or_else(|| {
        Fault::new(FaultKind::Unsupported, "this console knows no Kafka Connect cluster")
            .with_remedy("Set klamm.console.connect.url, and restart the node.")
    })?;
    call.permissions().await?.check(operation, "connectors").map_err(|fault| match operation {
        Operation::Describe => fault,
        _ => Fault { message: "the user may not change connectors".to_owned(), ..fault },
    })?;
    workers.admit()
}

async fn list(call: Call, query: ConnectorQuery) -> Result<Page<ConnectorSummary>> {
    let (connect, _permit) = admit(&call, Operation::Describe).await?;
    let all = call.cached("connectors", AGE_MAX, connectors::all(connect, Ok(call.cluster()))).await?;
    Ok(connectors::list(&all, &query))
}

async fn describe(call: Call, query: Named) -> Result<Connector> {
    let (connect, _permit) = admit(&call, Operation::Describe).await?;
    connectors::describe(connect, Ok(call.cluster()), &query.name).await
}

async fn plugins(call: Call, (): ()) -> Result<Page<Plugin>> {
    let (connect, _permit) = admit(&call, Operation::Describe).await?;
    let items = connectors::plugins(connect, false).await?;
    Ok(Page { total: items.len(), items })
}

async fn plugin_settings(call: Call, query: Named) -> Result<Page<PluginSetting>> {
    let (connect, _permit) = admit(&call, Operation::Describe).await?;
    let items = connectors::plugin_settings(connect, &query.name).await?;
    Ok(Page { total: items.len(), items })
}

async fn create(call: Call, new: NewConnector, mode: Mode) -> Result<Changed<ChangedConnector>> {
    let mut creation = new.text.as_deref().map(CreateConnector::parse).transpose()?.unwrap_or_default();
    if !new.name.is_empty() {
        creation.name = new.name;
    }
    creation.config.extend(new.config);
    creation.initial_state = new.initial_state.or(creation.initial_state);
    configure(&call, &creation, mode).await
}

async fn set(call: Call, change: SetConnector, mode: Mode) -> Result<Changed<ChangedConnector>> {
    configure(&call, &change, mode).await
}

async fn change<C: ConnectorChange>(call: Call, change: C, mode: Mode) -> Result<Changed<ChangedConnector>> {
    perform(&call, &change, mode).await
}

/// A worker that only checks settings already resolves their placeholders, and may connect to the hosts that they name.
/// So a read-only console refuses even the dry run.
async fn configure(
    call: &Call,
    change: &dyn ConnectorChange,
    mode: Mode,
) -> Result<Changed<ChangedConnector>> {
    if call.is_read_only() {
        let message = "a read-only console does not check settings, because workers use them for the check";
        return Err(Fault::new(FaultKind::Forbidden, message).with_remedy("Use the command line."));
    }
    perform(call, change, mode).await
}

async fn perform(call: &Call, change: &dyn ConnectorChange, mode: Mode) -> Result<Changed<ChangedConnector>> {
    let (connect, _permit) = admit(call, Operation::Alter).await?;
    connectors::perform(change, connect, mode).await
}
