//! Topics, their partitions and their leaders.

use std::rc::Rc;
use std::time::Duration;

use klamm_operations::Result;
use klamm_operations::topics::{
    self, AddPartitions, Catalog, CreateTopic, DeleteRecords, DeleteTopic, ElectLeaders, TopicBrokers,
    TopicDetails, TopicList, TopicQuery,
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::routing::{Call, Method, Routes};

/// Maximum age of the topics, and of the offsets and sizes by which all of them are sorted.
const CATALOG_AGE: Duration = Duration::from_secs(3);
const USAGE_AGE: Duration = Duration::from_secs(10);

pub fn routes(api: &mut Routes) {
    api.get("/topics", "List topics", list);
    api.change::<CreateTopic>(Method::Post, "/topics", "Create a topic");
    api.get("/topics/{name}", "Describe a topic and its partitions", describe);
    api.change::<DeleteTopic>(Method::Delete, "/topics/{name}", "Delete a topic");
    api.change::<AddPartitions>(Method::Post, "/topics/{name}/partitions", "Add partitions");
    api.change::<DeleteRecords>(
        Method::Post,
        "/topics/{name}/delete-records",
        "Delete the oldest records, or all",
    );
    api.change::<ElectLeaders>(Method::Post, "/elections", "Elect leaders of partitions");
    api.get("/reassignments/brokers", "List the brokers that are alive or have replicas", brokers);
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Named {
    name: String,
}

async fn catalog(call: &Call) -> Result<Rc<Catalog>> {
    call.cached("topics", CATALOG_AGE, Catalog::load(call.cluster())).await
}

async fn list(call: Call, query: TopicQuery) -> Result<TopicList> {
    let catalog = catalog(&call).await?;
    if !query.sort.needs_usage() {
        return Ok(catalog.list(call.cluster(), &query).await);
    }
    let usage =
        call.cached("usage of topics", USAGE_AGE, async { Ok(catalog.usage(call.cluster()).await) }).await?;
    Ok(catalog.list_with(&query, &usage))
}

async fn describe(call: Call, Named { name }: Named) -> Result<TopicDetails> {
    topics::describe(call.cluster(), &name).await
}

async fn brokers(call: Call, (): ()) -> Result<TopicBrokers> {
    Ok(catalog(&call).await?.brokers())
}
