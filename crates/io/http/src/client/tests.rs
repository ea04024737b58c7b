//! Requests to listeners of the tests, and responses of every form.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::*;

async fn read_head(stream: &mut dyn Duplex) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.expect("a head"));
    }
    String::from_utf8(head).expect("text")
}

/// Reads the response when it arrives byte by byte, with a limit of 10 bytes for the body.
async fn read(text: &str) -> Result<(u16, Bytes), String> {
    let (mut server, client) = tokio::io::duplex(if text.len() < 1000 { 1 } else { 4096 });
    let bytes = text.as_bytes().to_vec();
    tokio::spawn(async move {
        read_head(&mut server).await;
        server.write_all(&bytes).await
    });
    let fetch = Fetch { body_bytes_max: 10, ..Fetch::get(Url::parse("http://localhost").expect("valid")) };
    let fetched = fetch.send_on(Box::new(client)).await;
    fetched.map(|fetched| (fetched.status, fetched.body)).map_err(|fault| fault.to_string())
}

#[tokio::test]
async fn bodies_end_with_their_length_their_last_chunk_or_the_connection() {
    for text in [
        "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n0123456789more",
        "HTTP/1.1 200 OK\r\ntransfer-encoding: Chunked\r\n\r\n3;a=b\r\n012\r\n7\r\n3456789\r\n0\r\n\r\n",
        "HTTP/1.0 200 OK\n\n0123456789",
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200\r\n\r\n0123456789",
    ] {
        assert_eq!(read(text).await, Ok((200, "0123456789".into())), "{text}");
    }
}

#[tokio::test]
async fn large_incomplete_and_malformed_responses_are_refused() {
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
    for (text, cause) in [
        ("HTTP/1.1 200 OK\r\nContent-Length: 1073741824\r\n\r\n".to_owned(), "larger than 10 bytes"),
        ("HTTP/1.1 200 OK\r\n\r\n0123456789a".to_owned(), "larger than 10 bytes"),
        (format!("{chunked}6\r\n012345\r\n5\r\n6789a"), "larger than 10 bytes"),
        (format!("{chunked}ffffffffffffffff\r\n0123456789a"), "larger than 10 bytes"),
        ("HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n".to_owned(), "malformed Transfer-Encoding"),
        (format!("HTTP/1.1 200 OK\r\na: {}", "b".repeat(100_000)), "larger than 65536 bytes"),
        (format!("{chunked}1\r\nabc"), "malformed chunk"),
        (format!("{chunked}1\r\na\r\n"), "before the response was complete"),
        ("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na".to_owned(), "before the response was complete"),
        ("HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n".to_owned(), "malformed head"),
        ("SSH-2.0\r\n".to_owned(), "malformed head"),
    ] {
        let fault = read(&text).await.expect_err(cause);
        assert!(fault.contains(cause), "{fault}, not {cause}");
    }
}

async fn listen(scheme: &str) -> (TcpListener, Url) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound");
    (listener, Url::parse(&format!("{scheme}://{address}/token?a=b")).expect("valid"))
}

#[tokio::test]
async fn a_redirect_is_returned_and_values_cannot_add_fields() {
    let (listener, url) = listen("http").await;
    let expected = format!(
        "POST /token?a=b HTTP/1.1\r\nHost: {}\r\nUser-Agent: klamm\r\nContent-Type: text/plain\r\n\
         Accept: a  b: c\r\nContent-Length: 2\r\nConnection: close\r\n\r\nhi",
        url.authority()
    );
    let mut fetch = Fetch::post(url, "text/plain", "hi");
    fetch.fields.push(("Accept", "a\r\nb: c".to_owned()));
    let serve = async {
        let (mut stream, _) = listener.accept().await.expect("a client");
        let mut request = vec![0; expected.len()];
        stream.read_exact(&mut request).await.expect("a request");
        stream.write_all(b"HTTP/1.1 302 Found\r\nLocation: /other\r\n\r\n").await.expect("open");
        request
    };
    let (fetched, request) = tokio::join!(fetch.send(), serve);
    assert_eq!(String::from_utf8_lossy(&request), expected);
    assert_eq!(fetched.expect("a response").status, 302);
}

#[tokio::test]
async fn a_server_that_does_not_respond_times_out() {
    let (_listener, url) = listen("http").await;
    let fetch = Fetch { timeout: Duration::from_millis(1), ..Fetch::get(url) };
    let fault = fetch.send().await.expect_err("no response");
    assert!(matches!(fault, FetchFault::TimedOut(_)) && fault.is_retriable(), "{fault}");
}

#[tokio::test]
async fn https_is_never_sent_in_plaintext() {
    let (_listener, url) = listen("https").await;
    assert!(matches!(Fetch::get(url).send().await, Err(FetchFault::NoTlsSettings)));
}

/// Reads the head of a request, answers it with this status, and returns its first line.
async fn first_line(listener: &TcpListener, status: u16) -> String {
    let mut stream = listener.accept().await.expect("a client").0;
    let head = read_head(&mut stream).await;
    stream.write_all(format!("HTTP/1.1 {status} -\r\n\r\n").as_bytes()).await.expect("open");
    head.lines().next().expect("a line").to_owned()
}

#[tokio::test]
async fn a_proxy_gets_the_whole_url_or_a_request_for_a_tunnel() {
    let ((proxy, address), (_server, url)) = (listen("http").await, listen("http").await);
    let mut fetch = Fetch::new(Method::Get, url.clone());
    fetch.proxy = Some((address.host().to_owned(), address.port()));
    let (fetched, line) = tokio::join!(fetch.send(), first_line(&proxy, 204));
    assert_eq!(line, format!("GET http://{}/token?a=b HTTP/1.1", url.authority()));
    assert_eq!(fetched.expect("a response").status, 204);

    let stream = Box::new(fetch.connect_tcp().await.expect("connected"));
    let (opened, line) = tokio::join!(
        super::proxy::open_tunnel(stream, &fetch.proxy_access, fetch.url()),
        first_line(&proxy, 407)
    );
    assert_eq!(line, format!("CONNECT {} HTTP/1.1", url.authority()));
    assert!(matches!(opened, Err(FetchFault::Proxy { status: 407 })));
}

#[tokio::test]
async fn a_tunnel_carries_the_bytes_after_the_response() {
    let (mut proxy, client) = tokio::io::duplex(4096);
    let fetch = Fetch::get(Url::parse("https://[::1]").expect("valid"));
    let (opened, head) =
        tokio::join!(super::proxy::open_tunnel(Box::new(client), &fetch.proxy_access, fetch.url()), async {
            let head = read_head(&mut proxy).await;
            proxy.write_all(b"HTTP/1.1 200 Connection established\r\n\r\n").await.expect("open");
            head
        });
    assert_eq!(head, "CONNECT [::1]:443 HTTP/1.1\r\nHost: [::1]:443\r\n\r\n");
    opened.expect("a tunnel").write_u8(7).await.expect("open");
    assert_eq!(proxy.read_u8().await.expect("open"), 7);
}

#[tokio::test]
async fn a_response_may_arrive_before_the_request_and_unsafe_characters_are_encoded() {
    let (mut server, client) = tokio::io::duplex(4096);
    server.write_all(b"HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n").await.expect("open");
    let fetch = Fetch::get(Url::parse("http://localhost/a?b<%22c\"").expect("valid"));
    assert_eq!(fetch.send_on(Box::new(client)).await.expect("a response").status, 503);
    assert!(read_head(&mut server).await.starts_with("GET /a?b%3C%22c%22 HTTP/1.1\r\n"));
}
