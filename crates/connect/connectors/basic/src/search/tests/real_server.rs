//! The sinks against a real OpenSearch without authentication, whose URL is `KLAMM_TEST_OPENSEARCH`. The server must not
//! have indices or templates whose names begin with `klamm-`. `interop/connect/search/run.sh` starts one.

use klamm_http::Method::{self, Delete, Get, Post, Put};
use klamm_http::client::{Fetch, Url};

use super::changes::{PLACEHOLDER, event};
use super::*;

fn url() -> String {
    std::env::var("KLAMM_TEST_OPENSEARCH").expect("KLAMM_TEST_OPENSEARCH is set")
}

/// Sends a request that must succeed. A body of null is left out.
async fn call(method: Method, path: &str, body: Json) -> Json {
    let mut fetch = Fetch::new(method, Url::parse(&(url() + path)).unwrap());
    fetch.timeout = std::time::Duration::from_secs(120);
    if !body.is_null() {
        fetch = fetch.with_body("application/json", body.to_string());
    }
    let response = fetch.send().await.unwrap();
    assert!(response.status < 300, "{path}: {}", String::from_utf8_lossy(&response.body));
    serde_json::from_slice(&response.body).unwrap()
}

/// All documents by their ids.
async fn documents(index: &str) -> Json {
    call(Post, &format!("/{index}/_refresh"), Json::Null).await;
    let found = call(Get, &format!("/{index}/_search?size=10000"), Json::Null).await;
    let hits = found["hits"]["hits"].as_array().unwrap().iter();
    Json::Object(hits.map(|hit| (hit["_id"].as_str().unwrap().to_owned(), hit["_source"].clone())).collect())
}

async fn properties(index: &str) -> Json {
    let indices = call(Get, &format!("/{index}/_mapping"), Json::Null).await;
    indices.as_object().unwrap().values().next().unwrap()["mappings"]["properties"].clone()
}

async fn check_all_types<D: Dialect>(index: &str) {
    let mut task = Task::start::<D>(&url(), &[DELETES]).await;
    task.put([sink_record(&index.to_uppercase(), 1, "k", all_types())]).await.unwrap();
    assert_eq!(documents(index).await, json!({ "k": document_of_all_types() }));
    // The server adds the keys of a compact map.
    let mut expected = mapping_of_all_types()["properties"].take();
    expected["tags"]["properties"]["a"] = json!({ "type": "float" });
    assert_eq!(properties(index).await, expected);
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_accepts_all_types() {
    check_all_types::<Aiven>("klamm-types-aiven").await;
    check_all_types::<Confluent>("klamm-types-confluent").await;
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_has_the_same_documents_after_a_replay() {
    let changes = |topic| {
        let key = "a\"\n😀";
        let writes =
            [record(topic, 0, key, "x", 1), record(topic, 1, key, "y", 2), record(topic, 2, "b", "x", 3)];
        [&writes[..], &[tombstone(topic, 3, "b"), tombstone(topic, 4, "never")]].concat()
    };
    for (topic, method, document, conflicts) in [
        ("klamm-insert", "insert", json!({ "y": 2 }), 2),
        ("klamm-upsert", "upsert", json!({ "x": 1, "y": 2 }), 0),
    ] {
        for expected_conflicts in [0, conflicts] {
            let mut task =
                Task::start::<Confluent>(&url(), &[NO_SCHEMA, DELETES, ("write.method", method)]).await;
            task.put(changes(topic)).await.unwrap();
            assert_eq!(documents(topic).await, json!({ "a\"\n😀": document }));
            assert_eq!(
                (task.writer.sender.refusals.conflicts, task.rejected()),
                (expected_conflicts, vec![])
            );
        }
    }
    let mut strict =
        Task::start::<Aiven>(&url(), &[NO_SCHEMA, DELETES, ("behavior.on.version.conflict", "report")]).await;
    strict.put(changes("klamm-insert")).await.unwrap();
    assert_eq!(strict.rejected(), [0, 2]);
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_takes_the_next_record_of_a_document_that_another_client_has_deleted() {
    let mut task = Task::start::<Confluent>(&url(), &[NO_SCHEMA]).await;
    task.put([record("klamm-deleted", 7, "k", "x", 1)]).await.unwrap();
    call(Delete, "/klamm-deleted/_doc/k", Json::Null).await;
    task.put([record("klamm-deleted", 8, "k", "x", 2)]).await.unwrap();
    assert_eq!(documents("klamm-deleted").await, json!({ "k": { "x": 2 } }));
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_refuses_only_the_malformed_documents() {
    for method in ["insert", "upsert"] {
        let topic = &format!("klamm-malformed-{method}");
        let mappings = json!({ "properties": { "n": { "type": "long" }, "word": { "type": "keyword" } } });
        call(
            Put,
            &format!("/{topic}"),
            json!({ "mappings": mappings, "settings": { "mapping.total_fields.limit": 2 } }),
        )
        .await;
        let twice = Value::Map(vec![("a".into(), 1.into()), ("a".into(), 2.into())]);
        let fields =
            [("n", 1.into()), ("n", "text".into()), ("word", "x".repeat(40_000).into()), ("third", 1.into())];
        let fields = fields.into_iter().chain([
            ("_id", 1.into()),
            ("", 1.into()),
            ("n", twice),
            ("n", Value::Int8(2)),
        ]);
        let records = fields
            .zip(0..)
            .map(|((name, value), offset): ((_, Value), i64)| record(topic, offset, offset, name, value));
        let mut task = Task::start::<Aiven3>(&url(), &[("index.write.method", method)]).await;
        task.put(records.collect::<Vec<_>>()).await.unwrap();
        assert_eq!(
            (documents(topic).await, task.rejected()),
            (json!({ "0": { "n": 1 }, "7": { "n": 2 } }), (1..7).collect())
        );
    }
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_loses_no_record_to_a_fault_of_the_index() {
    let (index, more) = ("klamm-blocked", [NO_SCHEMA, ("behavior.on.malformed.documents", "ignore")]);
    let mut task = Task::start::<Aiven>(&url(), &more).await;
    task.put([record(index, 0, "a", "n", 1)]).await.unwrap();
    for (setting, value, kind) in [
        ("index.blocks.write", json!(true), FailureKind::Transient),
        ("index.blocks.read_only_allow_delete", json!(true), FailureKind::Transient),
        ("index.default_pipeline", json!("add-field"), FailureKind::Fatal),
    ] {
        call(Put, "/klamm-blocked/_settings", json!({ setting: value })).await;
        assert_fails(task.put([record(index, 1, "b", "n", 2)]).await, kind, "the server has responded");
        call(Put, "/klamm-blocked/_settings", json!({ setting: null })).await;
    }
    call(Post, "/klamm-blocked/_close", Json::Null).await;
    let mut task = Task::start::<Aiven>(&url(), &more).await;
    assert_fails(
        task.put([record(index, 1, "b", "n", 2)]).await,
        FailureKind::Transient,
        "index_closed_exception",
    );
    call(Post, "/klamm-blocked/_open", Json::Null).await;
    task.put([record(index, 1, "b", "n", 2)]).await.unwrap();
    assert_eq!(documents(index).await, json!({ "a": { "n": 1 }, "b": { "n": 2 } }));
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_has_each_record_once_in_a_data_stream() {
    let more = [("key.ignore", "true"), ("data.stream.enabled", "true"), ("data.stream.prefix", "klamm")];
    let more = [&more[..], &[("behavior.on.version.conflict", "fail")]].concat();
    let records = [sink_record("stream", 0, "k", all_types()), record("stream", 1, "k", "@timestamp", 7)];
    for conflicts in [0, 2] {
        let mut task = Task::start::<Aiven>(&url(), &more).await;
        task.put(records.clone()).await.unwrap();
        assert_eq!((task.writer.sender.refusals.conflicts, task.rejected()), (conflicts, vec![]));
    }
    let mut first = document_of_all_types();
    first["@timestamp"] = json!(1000);
    assert_eq!(
        documents("klamm-stream").await,
        json!({ "stream+0+0": first, "stream+0+1": { "@timestamp": 7 } })
    );
    assert_eq!(properties("klamm-stream").await["int8"], json!({ "type": "byte" }));
    assert_eq!(
        call(Get, "/_data_stream/klamm-stream", Json::Null).await["data_streams"][0]["name"],
        "klamm-stream"
    );
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_keeps_templates_and_existing_aliases() {
    let mappings = json!({ "properties": { "int8": { "type": "keyword" } } });
    call(
        Put,
        "/_index_template/klamm-template",
        json!({ "index_patterns": ["klamm-template-*"], "template": { "mappings": mappings } }),
    )
    .await;
    Task::start::<Confluent>(&url(), &[])
        .await
        .put([sink_record("klamm-template-1", 0, "k", all_types())])
        .await
        .unwrap();
    assert_eq!(properties("klamm-template-1").await["int8"], json!({ "type": "keyword" }));

    call(
        Put,
        "/klamm-real",
        json!({ "aliases": { "klamm-alias": {}, "klamm-readers": { "is_write_index": false } } }),
    )
    .await;
    let topics = "a:klamm-alias, b:klamm-missing, c:klamm-readers";
    let more = [
        NO_SCHEMA,
        ("external.resource.usage", "ALIAS_INDEX"),
        ("topic.to.external.resource.mapping", topics),
    ];
    let mut task = Task::start::<Confluent>(&url(), &more).await;
    task.put([record("a", 0, "k", "n", 1)]).await.unwrap();
    assert_eq!(documents("klamm-real").await, json!({ "k": { "n": 1 } }));
    for (topic, reason) in [("b", "does not exist"), ("c", "no write index"), ("d", "not in the list")] {
        assert_fails(task.put([record(topic, 0, "k", "n", 1)]).await, FailureKind::Fatal, reason);
    }
}

#[tokio::test]
#[ignore = "needs the server that KLAMM_TEST_OPENSEARCH names"]
async fn opensearch_equals_the_table_wherever_a_repetition_begins() {
    let changes = [
        ("r", 1, "old"),
        ("u", 1, PLACEHOLDER),
        ("r", 2, "old"),
        ("t", 0, ""),
        ("c", 2, "long"),
        ("u", 2, PLACEHOLDER),
        ("c", 3, "long"),
        ("u", 3, PLACEHOLDER),
        ("d", 3, ""),
    ];
    for method in ["insert", "upsert"] {
        let topic = &format!("klamm-changes-{method}");
        let records: Vec<_> =
            (0..).zip(changes).map(|(offset, (op, id, text))| event(topic, offset, op, id, text)).collect();
        for first in 0..records.len() {
            let more = [("klamm.truncate.enabled", "true"), ("write.method", method)];
            let mut task = Task::start::<Confluent>(&url(), &more).await;
            task.put(&records[first..]).await.unwrap();
            let row = json!({ "text": "long", "day": "1970-01-06", "price": 1.25, "consent": null });
            assert_eq!(documents(topic).await, json!({ "2": row }), "{method} from {first}");
            assert!(task.rejected().is_empty() && task.writer.sender.unconfirmed.partitions().is_empty());
        }
    }
}
