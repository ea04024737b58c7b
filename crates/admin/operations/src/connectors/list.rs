//! The connectors of a Connect cluster.

use klamm_client_core::Cluster;
use schemars::JsonSchema;
use serde::Deserialize;

use super::client::Connect;
use super::declared::Declarations;
use super::lag::{self, Lagging};
use super::secrets::Secrets;
use super::status::{ConnectorSummary, Status, config};
use crate::page::{Page, Search, natural};
use crate::words::Word;
use crate::{LocalBoxFuture, Result};

crate::list_query! {
    /// The search covers names, types, classes and states.
    pub struct ConnectorQuery sorted by ConnectorSort {
        /// Lists only connectors that have failed, or have a failed task.
        pub failed: bool,
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConnectorSort {
    #[default]
    Name,
    Type,
    Class,
    /// Failures first.
    State,
    Lag,
}

/// All connectors with their lag, sorted by name, for [`list`]. `cluster` may be the reason why there is none.
///
/// # Errors
/// The workers refuse a request or cannot be reached. Problems of the brokers only leave the lag unknown.
pub fn all<'a>(
    connect: &'a Connect,
    cluster: Result<&'a Cluster>,
) -> LocalBoxFuture<'a, Result<Vec<ConnectorSummary>>> {
    Box::pin(async move {
        // With both in one request, Java's worker leaves out the connectors that have no status yet.
        let infos = connect.get("/connectors?expand=info").await?;
        let statuses = connect.get("/connectors?expand=status&warnings=true").await?;
        let mut connectors = Vec::new();
        let mut declarations = Declarations::default();
        for (name, expanded) in infos.as_object().ok_or_else(|| connect.unexpected())? {
            let info = &expanded["info"];
            let config = config(info);
            let summary =
                |secrets: &Secrets| Status::of(name, info, &statuses[name]["status"], secrets).summary;
            // Only an error or a warning can quote a secret.
            let summary = match summary(&Secrets::default()) {
                plain if plain.last_error.is_none() && plain.warnings.is_empty() => plain,
                _ => summary(&Secrets::new(declarations.passwords(connect, &config).await, &[&config])),
            };
            connectors.push(Lagging { summary, config, positions: Vec::new() });
        }
        lag::add(connect, cluster, &mut connectors).await;
        let mut all = Vec::from_iter(connectors.into_iter().map(|connector| connector.summary));
        all.sort_by(|a, b| natural(&a.name, &b.name));
        Ok(all)
    })
}

pub fn list(all: &[ConnectorSummary], query: &ConnectorQuery) -> Page<ConnectorSummary> {
    let search = Search::new(&query.search);
    let found = all.iter().filter(|it| {
        let failure = if it.has_failed() { "failed" } else { "" };
        (it.has_failed() || !query.failed)
            && search.matches(&[&it.name, it.kind.word(), &it.class, it.state.word(), failure])
    });
    let page = query.window().page(found, |a, b| match query.sort {
        ConnectorSort::Name => natural(&a.name, &b.name),
        ConnectorSort::Type => a.kind.cmp(&b.kind),
        ConnectorSort::Class => a.class.cmp(&b.class),
        ConnectorSort::State => b.has_failed().cmp(&a.has_failed()).then(a.state.cmp(&b.state)),
        ConnectorSort::Lag => a.lag.cmp(&b.lag),
    });
    page.map(ConnectorSummary::clone)
}
