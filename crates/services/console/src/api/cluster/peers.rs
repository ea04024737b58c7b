//! The consoles of other brokers. They get the user's credentials, so their addresses come only from the cluster: the
//! broker's advertised host, and the port in its settings.

use std::rc::Rc;
use std::time::Duration;

use klamm_client_core::Node;
use klamm_operations::brokers::ask::{self, TIME_LIMIT};
use klamm_operations::cluster::{nodes, settings};
use klamm_operations::{Fault, FaultKind, Result};
use klamm_settings::{ConsoleSettings, HttpListener};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::local;
use crate::node::Activity;
use crate::routing::Call;

const AGE_MAX: Duration = Duration::from_secs(4);

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NodeId {
    /// The `node.id` of a broker.
    pub id: i32,
}

/// The console of another broker.
#[derive(Serialize, JsonSchema)]
pub struct PeerConsole {
    node_id: i32,
    url: String,
}

pub async fn consoles(call: Call, (): ()) -> Result<Vec<PeerConsole>> {
    let brokers = brokers(&call).await?;
    let others = brokers.iter().map(|broker| broker.id).filter(|id| *id != call.node_id());
    let urls = ask::each(others, |id| url(&call, id)).await;
    Ok(urls.into_iter().filter_map(|(node_id, url)| Some(PeerConsole { node_id, url: url.ok()? })).collect())
}

pub async fn activity(call: Call, NodeId { id }: NodeId) -> Result<Activity> {
    if id == call.node_id() {
        return local::activity(call, ()).await;
    }
    ask::within(TIME_LIMIT, get(&call, id, "/local/activity", |activity: &Activity| activity.node_id)).await
}

pub async fn brokers(call: &Call) -> Result<Rc<Vec<Node>>> {
    call.cached("cluster/brokers", AGE_MAX, async { Ok(nodes::registered(call.cluster()).await?.nodes) })
        .await
}

/// Asks the console of a broker. `sender` reads from the response which node has sent it.
pub async fn get<T: DeserializeOwned>(call: &Call, id: i32, path: &str, sender: fn(&T) -> i32) -> Result<T> {
    let url = url(call, id).await?;
    let response = call.ask_peer(&url, path).await?;
    match sender(&response) {
        other if other != id => Err(unsupported(format!("{url} is the console of node {other}"))),
        _ => Ok(response),
    }
}

async fn url(call: &Call, id: i32) -> Result<String> {
    let brokers = brokers(call).await?;
    let broker = nodes::unfenced(&brokers, id)?;
    let setting = settings::of_broker(call.cluster(), id, ConsoleSettings::LISTENER).await?;
    url_at(&broker.address.host, &setting.unwrap_or_default())
}

fn url_at(advertised_host: &str, setting: &str) -> Result<String> {
    let remedy =
        || format!("Set {} on it, with an address that other brokers reach.", ConsoleSettings::LISTENER);
    let Some(bound) = HttpListener::parse(setting.trim()) else {
        return Err(unsupported("the broker has no console").with_remedy(remedy()));
    };
    let advertised = HttpListener { host: advertised_host.to_owned(), ..bound.clone() };
    // Another program may have this port on the advertised interface.
    if (bound.host.is_empty() || bound.is_loopback()) && !advertised.is_loopback() {
        return Err(unsupported("the broker's console listens only on loopback").with_remedy(remedy()));
    }
    Ok(advertised.to_string())
}

fn unsupported(message: impl std::fmt::Display) -> Fault {
    Fault::new(FaultKind::Unsupported, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_of_a_console_is_that_of_its_broker() {
        let url = |host, setting| url_at(host, setting).ok();
        assert_eq!(url("kafka-2", "https://0.0.0.0:8443").as_deref(), Some("https://kafka-2:8443"));
        assert_eq!(url("kafka-2", "http://other.example:80").as_deref(), Some("http://kafka-2:80"));
        assert_eq!(url("::1", "http://localhost:8080").as_deref(), Some("http://[::1]:8080"));
        for setting in ["", "http://localhost:8080", "http://:8080", "http://127.0.0.1:8080"] {
            assert_eq!(url("kafka-2", setting), None, "{setting}");
        }
    }
}
