//! The index in OpenSearch: its fields, bulk writes and searches.

use std::time::Duration;

use serde_json::{Value, json};
use ureq::Agent;
use ureq::http::{Request, StatusCode};

use crate::{Outcome, http};

const INDEX: &str = "wikimedia";
/// A longer id would make OpenSearch refuse the whole request.
pub const ID_BYTES_MAX: usize = 512;
/// Time between two attempts.
const PAUSE: Duration = Duration::from_secs(1);

pub struct Document {
    pub id: String,
    pub event: Value,
}

pub struct OpenSearch {
    agent: Agent,
    url: String,
}

impl OpenSearch {
    pub fn at(url: &str) -> Outcome<OpenSearch> {
        Ok(OpenSearch { agent: http::agent(url)?, url: url.trim_end_matches('/').to_owned() })
    }

    /// Creates the index unless it exists.
    pub async fn create_index(&self) -> Outcome {
        // Other fields are only stored, because some have different types in different events.
        let mappings = json!({ "dynamic": false, "properties": {
            "title": { "type": "text" },
            "comment": { "type": "text" },
            "user": { "type": "keyword" },
            "wiki": { "type": "keyword" },
            "type": { "type": "keyword" },
            "bot": { "type": "boolean" },
            "timestamp": { "type": "date", "format": "epoch_second" },
        }});
        let index = json!({ "settings": { "auto_expand_replicas": "0-1" }, "mappings": mappings });
        let (status, answer) = self.send_until_answered("PUT", "", index.to_string()).await;
        match answer["error"]["type"] == "resource_already_exists_exception" {
            true => Ok(()),
            false => successful((status, answer)).map(drop),
        }
    }

    /// Returns when each document is stored, or has been refused as invalid.
    pub async fn write(&self, mut documents: Vec<Document>) -> Outcome {
        while !documents.is_empty() {
            let lines = |Document { id, event }: &Document| {
                format!("{}\n{event}\n", json!({ "index": { "_id": id } }))
            };
            let body = documents.iter().map(lines).collect();
            let answer = successful(self.send_until_answered("POST", "/_bulk", body).await)?;
            // The status of the response says nothing about its items.
            let mut items = answer["items"].as_array().into_iter().flatten();
            documents
                .retain(|document| !items.next().is_some_and(|item| is_settled(document, &item["index"])));
            if !documents.is_empty() {
                eprintln!("OpenSearch has not stored {} documents; trying again", documents.len());
                tokio::time::sleep(PAUSE).await;
            }
        }
        Ok(())
    }

    /// The newest events with all of these words, and the number of all such events.
    pub async fn search(&self, words: &str) -> Outcome<(Vec<Value>, u64)> {
        let query = json!({ "multi_match": {
            "query": words, "fields": ["title", "comment"], "type": "cross_fields",
            "operator": "and", "zero_terms_query": "all",
        }});
        let search = json!({ "query": query, "sort": { "timestamp": "desc" }, "track_total_hits": true });
        let found = &successful(self.send("POST", "/_search", search.to_string()).await?)?["hits"];
        let events = found["hits"].as_array().into_iter().flatten().map(|hit| hit["_source"].clone());
        Ok((events.collect(), found["total"]["value"].as_u64().unwrap_or(0)))
    }

    /// Repeats the request while OpenSearch is down or overloaded.
    async fn send_until_answered(&self, method: &str, path: &str, body: String) -> (StatusCode, Value) {
        loop {
            match self.send(method, path, body.clone()).await {
                Ok((status, _)) if http::is_temporary(status) => {
                    eprintln!("OpenSearch: {status}; trying again")
                }
                Ok(answer) => return answer,
                Err(fault) => eprintln!("{fault}; trying again"),
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn send(&self, method: &str, path: &str, body: String) -> Outcome<(StatusCode, Value)> {
        let request = Request::builder().method(method).uri(format!("{}/{INDEX}{path}", self.url));
        let request = request.header("Content-Type", "application/json").body(body)?;
        let agent = self.agent.clone();
        // On another thread, because the consumer sends heartbeats on this one.
        let exchange = tokio::task::spawn_blocking(move || {
            let mut response = agent.run(request)?;
            Ok::<_, ureq::Error>((response.status(), response.body_mut().read_to_string()?))
        });
        let (status, text) = exchange.await?.map_err(|fault| format!("OpenSearch: {fault}"))?;
        Ok((status, serde_json::from_str(&text).unwrap_or(Value::String(text))))
    }
}

fn successful((status, answer): (StatusCode, Value)) -> Outcome<Value> {
    match status.is_success() && answer.is_object() {
        true => Ok(answer),
        false => Err(format!("OpenSearch answers {status}: {answer}").into()),
    }
}

/// False if the document must be sent again.
fn is_settled(document: &Document, outcome: &Value) -> bool {
    let is_invalid = outcome["error"]["type"] == "mapper_parsing_exception";
    if is_invalid {
        eprintln!("skipped event {:?}: {}", document.id, outcome["error"]["reason"]);
    }
    is_invalid || outcome["status"] == 200 || outcome["status"] == 201
}
