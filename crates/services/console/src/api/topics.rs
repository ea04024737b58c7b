//! Topics, their partitions and their leaders.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use klamm_operations::Result;
use klamm_operations::topics::{
    self, AddPartitions, Catalog, CreateTopic, DeleteRecords, DeleteTopic, DeleteTopics, ElectLeaders,
    TopicBrokers, TopicDetails, TopicList, TopicQuery,
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::routing::{Call, Method, Routes};

pub fn routes(api: &mut Routes) {
    api.get("/topics", "List topics", list);
    api.change::<CreateTopic>(Method::Post, "/topics", "Create a topic");
    api.get("/topics/{name}", "Describe a topic and its partitions", describe);
    api.change::<DeleteTopic>(Method::Delete, "/topics/{name}", "Delete a topic");
    api.change::<DeleteTopics>(Method::Post, "/topic-deletions", "Delete several topics");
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

/// Number of partitions in the user's last catalog. A larger one takes longer to load, and so is kept longer.
#[derive(Default)]
struct CatalogSize(Cell<usize>);

fn max_age(call: &Call) -> Duration {
    Duration::from_secs((call.state::<CatalogSize>().0.get() as u64 / 1000).clamp(3, 30))
}

async fn catalog(call: &Call) -> Result<Rc<Catalog>> {
    let catalog = call.cached("topics", max_age(call), Catalog::load(call.cluster())).await?;
    call.state::<CatalogSize>().0.set(catalog.partition_count());
    Ok(catalog)
}

async fn list(call: Call, query: TopicQuery) -> Result<TopicList> {
    let catalog = catalog(&call).await?;
    if !query.sort.needs_usage() {
        return Ok(catalog.list(call.cluster(), &query).await);
    }
    let usage = call
        .cached("usage of topics", max_age(&call) * 3, async { Ok(catalog.usage(call.cluster()).await) })
        .await?;
    Ok(catalog.list_with(&query, &usage))
}

async fn describe(call: Call, Named { name }: Named) -> Result<TopicDetails> {
    topics::describe(call.cluster(), &name).await
}

async fn brokers(call: Call, (): ()) -> Result<TopicBrokers> {
    Ok(catalog(&call).await?.brokers())
}
