//! What the server's errors cause. `real_server` checks most of them against OpenSearch.

use super::*;

fn item(status: u16, kind: &str, reason: &str) -> Json {
    json!({ "index": { "status": status, "error": { "type": kind, "reason": reason } } })
}

/// Sends one record at offset 5, which the server always answers with this item.
async fn answered(item: Json, more: Pairs<'_>) -> (Result<(), Failure>, Task, usize) {
    let server = server_with(move |_| Reply::json(200, json!({ "errors": true, "items": [item] }))).await;
    let mut task =
        Task::start::<Aiven>(&server.url, &[&[NO_SCHEMA, ("max.retries", "2")], more].concat()).await;
    (task.put([record("t", 5, "k", "n", 1)]).await, task, bulk_bodies(&server).len())
}

#[tokio::test]
async fn faults_of_the_cluster_never_skip_a_record() {
    use FailureKind::{Fatal, Transient};
    for (status, error, reason, kind, attempts) in [
        (429, "rejected_execution_exception", "the queue is full", Transient, 3),
        (503, "unavailable_shards_exception", "no active primary", Transient, 3),
        (403, "cluster_block_exception", "blocked by: [FORBIDDEN/8/index write (api)]", Transient, 3),
        (400, "index_closed_exception", "closed", Transient, 3),
        (404, "index_not_found_exception", "no such index", Transient, 1),
        (403, "security_exception", "no permissions", Fatal, 1),
        (400, "illegal_argument_exception", "pipeline with id [add-field] does not exist", Fatal, 1),
        (400, "unknown_exception", "a field", Fatal, 1),
    ] {
        let more = [("behavior.on.malformed.documents", "ignore"), ("drop.invalid.message", "true")];
        let (result, task, sent) = answered(item(status, error, reason), &more).await;
        assert_fails(result, kind, reason);
        assert_eq!((sent, task.rejected()), (attempts, vec![]), "{error}");
    }
}

#[tokio::test]
async fn a_malformed_document_follows_the_setting() {
    let name = "behavior.on.malformed.documents";
    let malformed = || item(400, "illegal_argument_exception", "Limit of total fields [9] has been exceeded");
    for (more, rejected) in [
        (&[][..], &[5][..]),
        (&[(name, "report")], &[5]),
        (&[(name, "WARN")], &[]),
        (&[(name, "ignore")], &[]),
    ] {
        let (result, task, _) = answered(malformed(), more).await;
        assert_eq!((result, &task.rejected()[..]), (Ok(()), rejected), "{more:?}");
    }
    assert_fails(answered(malformed(), &[(name, "fail")]).await.0, FailureKind::Fatal, "offset 5 of t-0");
}

#[tokio::test]
async fn only_written_records_are_committed_before_a_refused_one() {
    let higher = "current version [9] is higher or equal to the one provided [3]";
    for (first, expected) in [
        (json!({ "index": { "status": 201 } }), 4),
        (item(429, "busy", ""), 3),
        (item(409, "version_conflict_engine_exception", higher), 3),
    ] {
        let items = [first, item(400, "mapper_parsing_exception", "failed to parse field [n]")];
        let server = server_with(move |_| Reply::json(200, json!({ "errors": true, "items": items }))).await;
        let mut task = Task::start::<Aiven>(&server.url, &[NO_SCHEMA]).await;
        task.host.skips_bad_records.set(false);
        let result = task.put([record("t", 3, "a", "n", 1), record("t", 4, "b", "n", "x")]).await;
        assert_fails(result, FailureKind::BadRecord, "mapper_parsing_exception");
        let committed: Vec<i64> = task.host.sink_offsets.borrow().values().map(|it| it.offset).collect();
        assert_eq!(committed, [expected]);
    }
}

#[tokio::test]
async fn conflicts_are_counted_and_only_a_higher_version_can_fail() {
    let conflict = |current: u8| {
        let reason = format!("current version [{current}] is higher or equal to the one provided [5]");
        item(409, "version_conflict_engine_exception", &reason)
    };
    let behavior = |name| [("behavior.on.version.conflict", name)];
    for (current, more, rejected) in
        [(6, &[][..], &[][..]), (5, &behavior("fail"), &[]), (6, &behavior("report"), &[5])]
    {
        let (result, task, _) = answered(conflict(current), more).await;
        assert_eq!(
            (result, task.writer.sender.refusals.conflicts, &task.rejected()[..]),
            (Ok(()), 1, rejected)
        );
    }
    assert_fails(answered(conflict(6), &behavior("fail")).await.0, FailureKind::Fatal, "current version [6]");
    assert_fails(
        answered(conflict(6), &[("index.write.method", "upsert")]).await.0,
        FailureKind::Transient,
        "409",
    );
}

#[tokio::test]
async fn a_key_that_a_data_stream_has_is_a_bad_record() {
    let stream = [("existing.resource.type", "data_stream"), ("topic.to.existing.resource.mapping", "t:s")];
    for (more, rejected) in [
        (&[][..], &[5][..]),
        (&[("key.ignore", "true")], &[]),
        (&[("behavior.on.version.conflict", "warn")], &[]),
    ] {
        let conflict = item(409, "version_conflict_engine_exception", "document already exists");
        let server = server_with(move |_| Reply::json(200, json!({ "items": [conflict] }))).await;
        let mut task = Task::start::<Aiven>(&server.url, &[&[NO_SCHEMA], &stream[..], more].concat()).await;
        task.put([record("t", 5, "k", "@timestamp", 1)]).await.unwrap();
        assert_eq!(task.rejected(), rejected, "{more:?}");
    }
}

#[tokio::test]
async fn only_the_failed_item_is_sent_again() {
    let mut first = Some(json!({ "items": [{ "index": { "status": 201 } }, item(429, "busy", "")] }));
    let server =
        server_with(move |request| first.take().map_or(accepted(request), |body| Reply::json(200, body)))
            .await;
    let mut task = Task::start::<Aiven>(&server.url, &[NO_SCHEMA]).await;
    task.put([record("t", 0, "a", "n", 1), record("t", 1, "b", "n", 2)]).await.unwrap();
    let bodies = bulk_bodies(&server);
    assert!(
        bodies.len() == 2 && bodies[0].ends_with(&bodies[1]) && bodies[1].lines().count() == 2,
        "{bodies:?}"
    );
}

#[tokio::test]
async fn a_request_that_is_too_large_is_divided() {
    let server = server_with(
        |request| if request.body.len() > 400 { Reply::json(413, "") } else { accepted(request) },
    )
    .await;
    let mut task = Task::start::<Aiven>(&server.url, &[NO_SCHEMA]).await;
    let records =
        (0..20).map(|offset| record("t", offset, offset, "n", "x".repeat(if offset == 7 { 400 } else { 1 })));
    task.put(records.collect::<Vec<_>>()).await.unwrap();
    let written = bulk_bodies(&server).into_iter().filter(|body| body.len() <= 400).collect::<String>();
    assert_eq!((written.lines().count() / 2, task.rejected()), (19, vec![7]));
}

#[tokio::test]
async fn a_response_without_the_items_is_no_success() {
    for (status, body, kind) in [
        (200, "<html>", FailureKind::Fatal),
        (200, r#"{"errors":true,"items":[]}"#, FailureKind::Fatal),
        (400, "plain HTTP was sent to a port for HTTPS", FailureKind::Fatal),
        (401, "", FailureKind::Fatal),
        (429, "", FailureKind::Transient),
        (502, "", FailureKind::Transient),
    ] {
        let server = server_with(move |_| Reply::json(status, body)).await;
        let mut task = Task::start::<Aiven>(&server.url, &[NO_SCHEMA, ("max.retries", "1")]).await;
        assert_fails(task.put([record("t", 0, "k", "n", 1)]).await, kind, "");
        assert_eq!(task.rejected(), [0; 0]);
    }
}
