//! One connector with its tasks, configuration, topics and offsets.

use std::time::Duration;

use klamm_client_core::Cluster;
use klamm_config::Properties;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;

use super::client::Connect;
use super::declared::Declarations;
use super::lag::{self, Lagging};
use super::secrets::Secrets;
use super::status::{ConnectorSummary, ConnectorTask, Status, config, items, text};
use crate::brokers::ask::{Missing, optional, within};
use crate::groups::group::GroupTopic;
use crate::page::natural;
use crate::{LocalBoxFuture, Result};

/// Maximum time for the offsets, which a worker reads from the brokers.
const OFFSETS_TIME_LIMIT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Connector {
    pub summary: ConnectorSummary,
    /// The error of the connector itself.
    pub trace: Option<String>,
    pub tasks: Vec<ConnectorTask>,
    /// How far the connector and its tasks have come, in their own words. Java's workers report none.
    pub progress: Vec<String>,
    /// Secrets are `[hidden]`.
    pub config: Properties,
    /// The topics that the connector has used.
    pub topics: Vec<String>,
    /// The offsets as the worker reports them.
    pub offsets: Vec<ConnectorOffset>,
    /// The lag of a sink in each partition.
    pub positions: Vec<GroupTopic>,
    pub missing: Vec<Missing>,
}

/// The connector's class defines both objects.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ConnectorOffset {
    pub partition: Value,
    pub offset: Value,
}

/// `cluster` may be the reason why there is none.
///
/// # Errors
/// The connector does not exist, or the workers refuse a request or cannot be reached.
pub fn describe<'a>(
    connect: &'a Connect,
    cluster: Result<&'a Cluster>,
    name: &'a str,
) -> LocalBoxFuture<'a, Result<Connector>> {
    Box::pin(async move {
        let (path, info) = connect.find(name).await?;
        let config = config(&info);
        let status = Status::fetch(connect, &path).await?;
        let mut declarations = Declarations::default();
        let mut missing = Vec::new();
        let secrets = Secrets::new(declarations.passwords(connect, &config).await, &[&config]);
        optional(declarations.fault.map_or(Ok(()), Err), "which settings are passwords", &mut missing);
        let topics = optional(connect.get(&format!("{path}/topics")).await, "the topics", &mut missing);
        let offsets = within(OFFSETS_TIME_LIMIT, connect.get(&format!("{path}/offsets"))).await;
        let offsets = optional(offsets, "the offsets", &mut missing).unwrap_or_default();
        missing.iter_mut().for_each(|part| part.fault.message = secrets.hide(&part.fault.message));

        let Status { summary, trace, tasks, progress } = Status::of(name, &info, &status, &secrets);
        let mut one = [Lagging { summary, config, positions: Vec::new() }];
        lag::add(connect, cluster, &mut one).await;
        let [Lagging { summary, config, positions }] = one;
        let config = config
            .iter()
            .map(|(name, value)| (secrets.without_salts(name), secrets.shown(name, value)))
            .collect();
        let topics = names(&topics.unwrap_or_default()[name]["topics"]);
        let offsets = items(&offsets["offsets"]).iter().map(|it| offset(it, &secrets)).collect();
        Ok(Connector { summary, trace, tasks, progress, config, topics, offsets, positions, missing })
    })
}

fn names(list: &Value) -> Vec<String> {
    let mut names = Vec::from_iter(items(list).iter().map(|name| text(name).to_owned()));
    names.sort_by(|a, b| natural(a, b));
    names
}

/// The partition of a source may be its URL, with a login.
pub(super) fn offset(reported: &Value, secrets: &Secrets) -> ConnectorOffset {
    let mut partition = reported["partition"].clone();
    for value in partition.as_object_mut().into_iter().flat_map(|members| members.values_mut()) {
        if let Value::String(text) = value {
            *text = secrets.hide(text);
        }
    }
    ConnectorOffset { partition, offset: reported["offset"].clone() }
}
