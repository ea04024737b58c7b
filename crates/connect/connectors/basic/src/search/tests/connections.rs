//! Several servers, TLS, credentials and proxies.

use super::*;

#[tokio::test]
async fn the_next_server_replaces_one_that_fails() {
    let broken = Server::start(|_| Reply::Close(String::new())).await;
    let (busy, healthy) = (Server::start(|_| Reply::json(503, "")).await, server_with(accepted).await);
    let urls = format!("{}, {},{}/search/", broken.url, busy.url, healthy.url.trim_start_matches("http://"));
    let mut task = Task::start::<Confluent>(&urls, &[NO_SCHEMA, ("max.retries", "0")]).await;
    task.put([record("t", 0, "k", "n", 1)]).await.unwrap();
    assert_eq!((broken.requests().len(), busy.requests().len()), (1, 1));
    assert!(healthy.requests()[1].line.starts_with("POST /search/_bulk?"));
}

#[tokio::test]
async fn a_silent_server_is_a_transient_failure() {
    let server = Server::start(|_| Reply::KeepOpen(String::new())).await;
    let mut task =
        Task::start::<Aiven>(&server.url, &[NO_SCHEMA, ("read.timeout.ms", "10"), ("max.retries", "1")])
            .await;
    assert_fails(
        task.put([record("t", 0, "k", "n", 1)]).await,
        FailureKind::Transient,
        "no response within 10 ms",
    );
}

#[tokio::test]
async fn credentials_are_sent_over_tls_and_probed() {
    let server = Server::start_with_tls(|request| match request.field("authorization") {
        Some("Basic bWU6cmlnaHQ=") => accepted(request),
        _ => Reply::json(401, "Unauthorized"),
    })
    .await;
    let more = |password| {
        let (store, user) = (("connection.ssl.truststore.type", "PEM"), ("connection.username", "me"));
        [
            NO_SCHEMA,
            store,
            ("connection.ssl.truststore.certificates", &server.certificate),
            user,
            ("connection.password", password),
        ]
    };
    let context = Context::new("search", Rc::new(MemoryHost::default()));
    let probe = async |url: &str, password| {
        SearchSink::<Aiven>::probe(&settings::<Aiven>(url, &more(password)), &context).await
    };
    assert_eq!(probe(&server.url, "right").await, []);
    assert_eq!(probe(&server.url, "wrong").await[0].name, "connection.username");
    assert_eq!(probe(&Server::start_with_tls(accepted).await.url, "right").await[0].name, "connection.url");

    let records = [record("t", 0, "k", "n", 1)];
    assert_eq!(Task::start::<Aiven>(&server.url, &more("right")).await.put(records.clone()).await, Ok(()));
    let refused = Task::start::<Aiven>(&server.url, &more("wrong")).await.put(records).await;
    assert_fails(refused, FailureKind::Fatal, "check connection.username and connection.password");
}

#[tokio::test]
async fn requests_go_to_the_proxy() {
    let (proxy, server) = (server_with(accepted).await, server_with(accepted).await);
    let more =
        [NO_SCHEMA, ("proxy.host", "127.0.0.1"), ("proxy.port", proxy.url.rsplit(':').next().unwrap())];
    Task::start::<Confluent>(&server.url, &more).await.put([record("t", 0, "k", "n", 1)]).await.unwrap();
    assert_eq!(proxy.requests()[0].line, format!("GET {}/t", server.url));
    assert!(server.requests().is_empty());
}
