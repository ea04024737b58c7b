//! Reads the documents that an index has.

use klamm_base::percent::{encode, encode_segment};
use klamm_connect_api::Failure;
use klamm_http::Method::{Delete, Get, Post};
use serde_json::{Value as Json, json};

use super::action::Address;
use super::cluster::Cluster;

const SCROLL_PATH: &str = "/_search/scroll";
/// Maximum time between two pages.
const SCROLL_TIME: &str = "5m";
const PAGE_DOCUMENTS: usize = 1000;

/// The fields of a document; null if it does not exist. Unlike a search, this sees the latest write.
pub async fn document(cluster: &Cluster<'_>, address: &Address<'_>) -> Result<Json, Failure> {
    let id = encode_segment(address.id.as_deref().unwrap_or_default());
    let mut path = format!("/{}/_doc/{id}", encode_segment(address.index));
    if let Some(routing) = &address.routing {
        path.push_str("?routing=");
        path.push_str(&encode(routing));
    }
    match cluster.call(Get, &path, None).await? {
        Ok(mut response) => Ok(response.get_mut("_source").map(Json::take).unwrap_or_default()),
        Err(error) if error.status == 404 => Ok(Json::Null),
        Err(error) => Err(error.failure().context("cannot read a document for its unchanged large values")),
    }
}

/// A part of the list of all documents of an index.
pub struct Page(Json);

impl Page {
    pub async fn first(cluster: &Cluster<'_>, index: &str) -> Result<Page, Failure> {
        let index = encode_segment(index);
        // A search sees only what was written before the last refresh.
        post(cluster, &format!("/{index}/_refresh"), None).await?;
        let query = json!({ "size": PAGE_DOCUMENTS, "version": true, "_source": false, "sort": ["_doc"] });
        post(cluster, &format!("/{index}/_search?scroll={SCROLL_TIME}"), Some(&query)).await.map(Page)
    }

    pub async fn following(&self, cluster: &Cluster<'_>) -> Result<Page, Failure> {
        let body = json!({ "scroll": SCROLL_TIME, "scroll_id": self.0["_scroll_id"] });
        post(cluster, SCROLL_PATH, Some(&body)).await.map(Page)
    }

    /// Number of documents on all pages.
    pub fn total(&self) -> u64 {
        self.0["hits"]["total"]["value"].as_u64().unwrap_or_default()
    }

    /// The address and the version of each document. The last page has none.
    pub fn documents(&self) -> Vec<(Address<'_>, i64)> {
        let mut documents = Vec::new();
        for hit in self.0["hits"]["hits"].as_array().into_iter().flatten() {
            let address = Address {
                index: hit["_index"].as_str().unwrap_or_default(),
                id: hit["_id"].as_str().map(Into::into),
                routing: hit["_routing"].as_str().map(Into::into),
            };
            documents.push((address, hit["_version"].as_i64().unwrap_or_default()));
        }
        documents
    }

    pub async fn close(self, cluster: &Cluster<'_>) {
        let body = json!({ "scroll_id": self.0["_scroll_id"] });
        // If this fails, the server frees the list after its time.
        let _ = cluster.call(Delete, SCROLL_PATH, Some(&body)).await;
    }
}

async fn post(cluster: &Cluster<'_>, path: &str, body: Option<&Json>) -> Result<Json, Failure> {
    match cluster.call(Post, path, body).await? {
        Ok(response) if response["_shards"]["failed"] == 0 && response["timed_out"] != true => Ok(response),
        Ok(_) => Err(Failure::transient(format!("not all shards have responded to {path}"))),
        // The list has expired, or the index was deleted.
        Err(error) if error.status == 404 => Err(Failure::transient(error.describe())),
        Err(error) => Err(error.failure()),
    }
}
