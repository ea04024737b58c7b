//! The source against a server on loopback.

use std::rc::Rc;
use std::time::Duration;

use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{
    Batch, Connector, Context, Failure, FailureKind, Fields, Record, Settings, Source, SourceOffset,
};
use klamm_http::client::Url;

use super::SseSource;
use super::request::redirected;
use super::source::pause;
use crate::mock::{Reply, Request, Server};

const HEAD: &str = "HTTP/1.1 200 OK\r\nContent-Type: Text/Event-Stream; charset=utf-8\r\n";

fn settings(url: &str, more: &[(&str, &str)]) -> Settings {
    Settings::of(
        SseSource::SETTINGS,
        &[&[("url", url), ("topic", "events"), ("retry.ms", "0")], more].concat(),
    )
    .unwrap()
}

struct Task {
    source: SseSource,
    host: Rc<MemoryHost>,
}

impl Task {
    async fn start(url: &str, more: &[(&str, &str)], host: Rc<MemoryHost>) -> Task {
        Task {
            source: SseSource::open(&settings(url, more), &Context::new("sse", host.clone())).await.unwrap(),
            host,
        }
    }

    /// Polls and commits until there are at least `count` records.
    async fn records(&mut self, count: usize) -> Result<Vec<Record>, Failure> {
        let mut records = Vec::new();
        while records.len() < count {
            let mut batch = Batch::default();
            self.source.poll(&mut batch).await?;
            self.host.source_offsets.borrow_mut().extend(batch.offsets);
            records.extend(batch.records);
        }
        Ok(records)
    }

    async fn values(&mut self, count: usize) -> Vec<String> {
        self.records(count).await.unwrap().iter().map(|record| record.value.value.to_string()).collect()
    }
}

async fn failure_of(url: &str, more: &[(&str, &str)]) -> Failure {
    Task::start(url, more, Rc::default()).await.records(1).await.unwrap_err()
}

fn redirect(location: &str) -> Reply {
    Reply::Close(format!("HTTP/1.1 307 X\r\nLocation: {location}\r\n\r\n"))
}

/// Two events after the requested id, and a part of the third, in chunks of five bytes. The last chunk is incomplete.
fn numbered_events(request: &Request) -> Reply {
    let last: u32 = request.field("last-event-id").map_or(0, |id| id.parse().unwrap());
    let text: String = (last + 1..=last + 3).map(|id| format!("id: {id}\ndata: event {id}\n\n")).collect();
    let chunks = text.trim_end().as_bytes().chunks(5).map(|chunk| str::from_utf8(chunk).unwrap());
    let body: String = chunks.map(|chunk| format!("{:x}\r\n{chunk}\r\n", chunk.len())).collect();
    Reply::Close(format!("{HEAD}Transfer-Encoding: chunked\r\n\r\n{body}ff\r\nand"))
}

#[tokio::test]
async fn a_chunked_stream_over_tls_continues_after_a_break_and_after_a_restart() {
    let server = Server::start_with_tls(numbered_events).await;
    let url = format!("{}/stream?token=secret", server.url);
    let more = [
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.certificates", &server.certificate),
        ("user.agent", "course (me@example.org)"),
    ];
    let mut task = Task::start(&url, &more, Rc::default()).await;
    assert_eq!(task.values(4).await, ["event 1", "event 2", "event 3", "event 4"]);
    let stored = task.host.source_offsets.borrow().last().cloned().unwrap();
    assert_eq!(stored.partition, Fields::default().with("url", format!("{}/stream", server.url)));
    assert_eq!(stored.offset, Some(Fields::default().with("last_event_id", "4")));
    assert_eq!(Task::start(&url, &more, task.host).await.values(2).await, ["event 5", "event 6"]);

    let first = &server.requests()[0];
    let agents: Vec<_> =
        first.fields.iter().filter(|(name, _)| name == "user-agent").map(|field| &field.1).collect();
    assert_eq!(agents, ["course (me@example.org)"]);
    assert_eq!(
        (&*first.line, first.field("accept")),
        ("GET /stream?token=secret", Some("text/event-stream"))
    );

    let other = Server::start_with_tls(numbered_events).await;
    let failure = failure_of(&format!("{}/?token=secret", other.url), &more).await;
    assert!(failure.kind == FailureKind::Fatal && !failure.message.contains("secret"), "{failure:?}");
}

#[tokio::test]
async fn other_types_are_left_out_but_advance_the_offset() {
    let events = "event: edit\ndata: a\n\ndata: b\n\nevent: ping\nid: 7\ndata: c\n\nevent: edit\ndata: d\n\n";
    let server = Server::start(move |_| Reply::KeepOpen(format!("{HEAD}\r\n{events}"))).await;
    let mut task = Task::start(&server.url, &[("event.types", "edit, message")], Rc::default()).await;
    let records = task.records(3).await.unwrap();
    let describe = |record: &Record| {
        let headers = record.headers.iter().map(|header| format!(" {}={}", header.key, header.value.value));
        record.value.value.to_string() + &headers.collect::<String>()
    };
    assert_eq!(
        records.iter().map(describe).collect::<Vec<_>>(),
        ["a sse.event=edit", "b", "d sse.event=edit"]
    );
    assert_eq!(
        task.host.source_offsets.borrow()[0].offset,
        Some(Fields::default().with("last_event_id", "7"))
    );
}

#[tokio::test]
async fn a_silent_connection_is_replaced_after_the_time_that_the_server_names() {
    let server = Server::start(|request| match request.field("last-event-id") {
        None => Reply::KeepOpen(format!("{HEAD}\r\nretry: 1\nid: 1\n\n")),
        Some(id) => Reply::KeepOpen(format!("{HEAD}\r\ndata: after {id}\n\n")),
    })
    .await;
    let more = [("idle.timeout.ms", "30"), ("retry.ms", "3600000")];
    assert_eq!(Task::start(&server.url, &more, Rc::default()).await.values(1).await, ["after 1"]);
}

#[test]
fn the_pause_grows_while_connections_bring_no_events() {
    let cases = [
        (1000, 0, 1000),
        (1000, 2, 4000),
        (1000, 99, 30_000),
        (0, 0, 10),
        (60_000, 3, 60_000),
        (u64::MAX, 1, 3_600_000),
    ];
    for (retry, empty_connections, expected) in cases {
        assert_eq!(pause(Duration::from_millis(retry), empty_connections).as_millis(), expected);
    }
}

#[tokio::test]
async fn no_request_follows_status_204() {
    let server = Server::start(|_| Reply::Close("HTTP/1.1 204 No Content\r\n\r\n".to_owned())).await;
    let (mut task, mut batch) = (Task::start(&server.url, &[], Rc::default()).await, Batch::default());
    while server.requests().is_empty() {
        task.source.poll(&mut batch).await.unwrap();
    }
    task.source.poll(&mut batch).await.unwrap();
    assert!(batch.records.is_empty() && server.requests().is_empty());
}

#[tokio::test]
async fn only_the_configured_origin_receives_the_headers() {
    let other = Server::start(numbered_events).await;
    let location = other.url.clone();
    let server =
        Server::start(move |request| redirect(if request.line == "GET /a/b" { "c" } else { &location }))
            .await;
    let more = [("headers", "Authorization: Bearer x\n\n X-Team:y ")];
    let mut task = Task::start(&format!("{}/a/b", server.url), &more, Rc::default()).await;
    assert_eq!(task.values(1).await[0], "event 1");
    let second = &server.requests()[1];
    assert_eq!(
        (&*second.line, second.field("authorization"), second.field("x-team")),
        ("GET /a/c", Some("Bearer x"), Some("y"))
    );
    assert_eq!(other.requests()[0].field("authorization"), None);
}

#[test]
fn locations_are_resolved() {
    let from = Url::parse("https://a.example:1/b/c?d").unwrap();
    let resolve =
        |location| redirected(&from, location).map(|url| format!("{}{}", url.authority(), url.target())).ok();
    for (location, expected) in [
        ("//e.example/f", "e.example/f"),
        ("/e", "a.example:1/e"),
        ("?e", "a.example:1/b/c?e"),
        ("e?f=g:h", "a.example:1/b/e?f=g:h"),
    ] {
        assert_eq!(resolve(location).as_deref(), Some(expected));
    }
    assert_eq!(["", "http://a.example/", "ftp://a.example/"].map(resolve), [None, None, None]);
}

#[tokio::test]
async fn refusals_are_fatal_and_outages_are_transient() {
    let server = Server::start(|request| match &request.line[5..] {
        "loop" => redirect("/loop"),
        "drop" => Reply::Close(String::new()),
        "gzip" => Reply::Close(format!("{HEAD}Content-Encoding: gzip\r\n\r\n")),
        status => Reply::json(status.parse().unwrap(), "{}"),
    })
    .await;
    for (path, kind, part) in [
        ("loop", FailureKind::Fatal, "redirects more than 5 times"),
        ("gzip", FailureKind::Fatal, "compressed"),
        ("200", FailureKind::Fatal, "instead of text/event-stream"),
        ("403", FailureKind::Fatal, "check the settings headers and user.agent"),
        ("404", FailureKind::Fatal, "status 404"),
        ("429", FailureKind::Transient, "status 429"),
        ("503", FailureKind::Transient, "status 503"),
        ("drop", FailureKind::Transient, "has failed"),
    ] {
        let failure = failure_of(&format!("{}/{path}", server.url), &[]).await;
        assert!(failure.kind == kind && failure.message.contains(part), "{path}: {failure:?}");
    }
}

#[tokio::test]
async fn a_large_event_stops_the_task_or_is_skipped() {
    let events = "id: 1\ndata: a\n\nid: 2\ndata: too large\n\ndata: b\n\n";
    let server =
        Server::start(move |_| Reply::KeepOpen(format!("{HEAD}Content-Length: 999\r\n\r\n{events}"))).await;
    let mut task = Task::start(&server.url, &[("event.max.bytes", "4")], Rc::default()).await;
    assert_eq!(task.values(1).await, ["a"]);
    assert!(
        task.records(1)
            .await
            .unwrap_err()
            .message
            .contains("after the id \"1\" is larger than event.max.bytes=4")
    );
    let more = [("event.max.bytes", "4"), ("behavior.on.oversized.events", "warn")];
    assert_eq!(Task::start(&server.url, &more, Rc::default()).await.values(2).await, ["a", "b"]);
}

#[test]
fn problems_of_the_settings_show_no_secrets() {
    for (url, headers, name) in [
        ("http://me:secret@a.example", "", "url"),
        ("http://a.example", "Bearer secret", "headers"),
        ("http://a.example", "A b: secret", "headers"),
        ("http://a.example", "A: secret\rB: c", "headers"),
        ("http://a.example", "HOST: secret", "headers"),
    ] {
        let problems = SseSource::check(&settings(url, &[("headers", headers)]));
        assert!(problems[0].name == name && !problems[0].message.contains("secret"), "{problems:?}");
    }
}

#[tokio::test]
async fn altered_offsets_are_checked() {
    let (settings, context) =
        (settings("http://a.example/b?c", &[]), Context::new("sse", Rc::new(MemoryHost::default())));
    let id = Fields::default().with("last_event_id", "1");
    for (url, offset, is_valid) in [
        ("http://a.example/b", Some(id.clone()), true),
        ("http://a.example/b", Some(Fields::default().with("last_event_id", 1)), false),
        ("other", Some(id), false),
        ("other", None, true),
    ] {
        let changes = [SourceOffset { partition: Fields::default().with("url", url), offset }];
        assert_eq!(
            SseSource::alter_offsets(&settings, &context, &changes).await.is_ok(),
            is_valid,
            "{changes:?}"
        );
    }
}

#[tokio::test]
async fn events_without_ids_cause_a_warning() {
    for (id, warnings) in [("", 1), ("id: 1\n", 0)] {
        let server = Server::start(move |_| Reply::Close(format!("{HEAD}\r\n{id}data: a\n\n"))).await;
        let host = Rc::new(MemoryHost::default());
        let context = Context::new("sse", host.clone());
        let source = SseSource::open(&settings(&server.url, &[]), &context).await.unwrap();
        assert_eq!(Task { source, host }.values(1).await, ["a"]);
        assert_eq!(context.warnings.all().len(), warnings);
    }
}
