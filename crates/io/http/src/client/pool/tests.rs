//! A pool and a server whose steps each test writes out.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::*;
use crate::client::Url;

const LONG: Duration = Duration::from_secs(60);
const USUAL: Sending = Sending { silence_max: LONG, needs_new_connection: false };
const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

async fn listen(method: Method) -> (TcpListener, Fetch) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = Url::parse(&format!("http://{}/a", listener.local_addr().expect("bound"))).expect("valid");
    (listener, Fetch { proxy: None, timeout: LONG, ..Fetch::new(method, url) })
}

/// Reads the head of a request and sends `response`.
async fn respond(stream: &mut TcpStream, response: &str) {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.expect("a head"));
    }
    assert!(!String::from_utf8_lossy(&head).contains("Connection:"));
    stream.write_all(response.as_bytes()).await.expect("open");
}

async fn accept(listener: &TcpListener, response: &str) -> TcpStream {
    let mut stream = listener.accept().await.expect("a client").0;
    respond(&mut stream, response).await;
    stream
}

fn idle_count(pool: &Pool) -> usize {
    lock(&pool.idle).connections.len()
}

#[tokio::test]
async fn a_connection_is_reused_unless_a_new_one_is_needed() {
    let (pool, (listener, fetch)) = (Pool::new(LONG), listen(Method::Get).await);
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n";
    let (_, mut stream) = tokio::join!(pool.send(&fetch, USUAL), accept(&listener, OK));
    for response in [format!("{chunked}\r\n"), format!("{chunked}a: b\r\n\r\n"), OK.to_owned()] {
        let (fetched, ()) = tokio::join!(pool.send(&fetch, USUAL), respond(&mut stream, &response));
        assert_eq!(fetched.expect("a response").body, "ok");
    }
    let new = Sending { needs_new_connection: true, ..USUAL };
    let (_, _second) = tokio::join!(pool.send(&fetch, new), accept(&listener, OK));
    assert_eq!(idle_count(&pool), 2);
}

#[tokio::test]
async fn a_connection_that_cannot_carry_another_request_is_not_kept() {
    let (pool, (listener, fetch)) = (Pool::new(LONG), listen(Method::Get).await);
    for response in [
        "HTTP/1.1 200 OK\r\nConnection: a, Close\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok, and more",
        "HTTP/1.1 200 OK\r\n\r\nok",
    ] {
        let serve = async { drop(accept(&listener, response).await) };
        let (fetched, ()) = tokio::join!(pool.send(&fetch, USUAL), serve);
        assert_eq!((fetched.expect("a response").body, idle_count(&pool)), ("ok".into(), 0), "{response}");
    }
}

#[tokio::test]
async fn an_idle_connection_expires() {
    let (pool, (listener, fetch)) = (Pool::new(Duration::from_millis(5)), listen(Method::Get).await);
    let (_, mut stream) = tokio::join!(pool.send(&fetch, USUAL), accept(&listener, OK));
    assert_eq!(stream.read(&mut [0]).await.expect("the end"), 0);
}

#[tokio::test]
async fn a_request_is_repeated_once_if_an_idle_connection_was_closed() {
    let (pool, (listener, fetch)) = (Pool::new(LONG), listen(Method::Get).await);
    let (_, mut first) = tokio::join!(pool.send(&fetch, USUAL), accept(&listener, OK));
    let (fetched, mut second) = tokio::join!(pool.send(&fetch, USUAL), async {
        respond(&mut first, "").await;
        drop(first);
        accept(&listener, OK).await
    });
    assert_eq!(fetched.expect("a response").body, "ok");
    let (fetched, ()) = tokio::join!(pool.send(&fetch, USUAL), async {
        respond(&mut second, "").await;
        drop(second);
        drop(accept(&listener, "").await);
    });
    assert!(matches!(fetched, Err(FetchFault::Incomplete)));
}

#[tokio::test]
async fn a_post_and_a_request_with_half_a_response_are_not_repeated() {
    for (method, response) in [(Method::Post, ""), (Method::Get, "HTTP/1.1 200")] {
        let (pool, (listener, fetch)) = (Pool::new(LONG), listen(method).await);
        let (_, mut stream) = tokio::join!(pool.send(&fetch, USUAL), accept(&listener, OK));
        let serve = async move { respond(&mut stream, response).await };
        assert!(matches!(tokio::join!(pool.send(&fetch, USUAL), serve).0, Err(FetchFault::Incomplete)));
    }
}

#[tokio::test]
async fn only_a_refusal_may_arrive_before_the_body_is_sent() {
    let (pool, (listener, fetch)) = (Pool::new(LONG), listen(Method::Put).await);
    let fetch = fetch.with_body("text/plain", vec![0; 64 << 20]);
    let refusal = "HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno";
    let (fetched, _open) = tokio::join!(pool.send(&fetch, USUAL), accept(&listener, refusal));
    assert_eq!((fetched.expect("a response").status, idle_count(&pool)), (403, 0));
    let serve = async { drop(accept(&listener, refusal).await) };
    assert_eq!(tokio::join!(pool.send(&fetch, USUAL), serve).0.expect("a response").status, 403);
    let (fetched, _open) = tokio::join!(pool.send(&fetch, USUAL), accept(&listener, OK));
    assert!(matches!(fetched, Err(FetchFault::Incomplete)));
}

#[tokio::test]
async fn a_large_body_has_an_allocation_of_its_size() {
    let (pool, (listener, fetch)) = (Pool::new(LONG), listen(Method::Get).await);
    let response = format!("HTTP/1.1 200 OK\r\nContent-Length: 700001\r\n\r\n{}", "a".repeat(700_001));
    let (fetched, _open) = tokio::join!(pool.send(&fetch, USUAL), accept(&listener, &response));
    let body = fetched.expect("a response").body.try_into_mut().expect("one owner");
    assert_eq!((body.len(), body.capacity()), (700_001, 700_001));
}

#[test]
fn silence_ends_a_request_and_slowness_does_not() {
    klamm_testing::timing::with_growing_limit(Duration::from_millis(100), |silence_max| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let (pool, (listener, fetch)) = (Pool::new(LONG), listen(Method::Get).await);
            let sending = Sending { silence_max, ..USUAL };
            let (fetched, mut stream) = tokio::join!(pool.send(&fetch, sending), async {
                let mut stream = accept(&listener, "HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\n").await;
                stream.set_nodelay(true).expect("open");
                for byte in *b"01234567" {
                    sleep(silence_max / 4).await;
                    stream.write_u8(byte).await.expect("open");
                }
                stream
            });
            assert_eq!(fetched.expect("a response").body, "01234567");
            let (fetched, ()) = tokio::join!(pool.send(&fetch, sending), respond(&mut stream, "HTTP/1.1"));
            assert!(matches!(fetched, Err(FetchFault::TimedOut(limit)) if limit == silence_max));
        });
    });
}
