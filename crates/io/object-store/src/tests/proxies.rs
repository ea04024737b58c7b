//! Requests through HTTP and SOCKS5 proxies on loopback.

use klamm_config::store::{Proxy, ProxyAccess};
use klamm_config::tls::Password;
use klamm_http::client::Url;
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use super::mock::{Mock, ok, status};
use super::*;

fn port(mock: &Mock) -> u16 {
    Url::parse(&mock.url).expect("valid").port()
}

fn through(port: u16, is_socks5: bool, s3: &Mock) -> Store {
    let access = ProxyAccess { is_socks5, login: Some(("u".into(), Password::new("the-secret"))) };
    let proxy = Some(Proxy { host: "127.0.0.1".into(), port, access });
    open(S3Settings { proxy, ..settings(&s3.url) }, environment(&[]))
}

async fn expect_and_send(client: &mut TcpStream, expected: &[u8], response: &[u8]) {
    let mut received = vec![0; expected.len()];
    client.read_exact(&mut received).await.expect("a message");
    assert_eq!(received, expected);
    client.write_all(response).await.expect("sent");
}

#[tokio::test]
async fn an_http_proxy_gets_the_login_and_the_whole_url() {
    let s3 = Mock::start(&[ok("direct")]).await;
    let proxy = Mock::start(&[ok("a"), status(407)]).await;
    let store = through(port(&proxy), false, &s3);
    assert_eq!(get(&store, "k", None).await, Ok("a".into()));
    assert_eq!(proxy.lines(), [format!("GET {}/bucket/k", s3.url)]);
    assert_eq!(proxy.field("proxy-authorization"), "Basic dTp0aGUtc2VjcmV0");
    assert_fault(get(&store, "k", None).await, StoreFaultKind::Refused, "the password for the proxy");
}

#[tokio::test]
async fn a_socks_proxy_refuses_a_login_or_opens_a_tunnel() {
    let s3 = Mock::start(&[ok("a")]).await;
    let s3_port = port(&s3);
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let store = through(listener.local_addr().expect("bound").port(), true, &s3);
    tokio::spawn(async move {
        let login = async |status| {
            let mut client = listener.accept().await.expect("a client").0;
            expect_and_send(&mut client, &[5, 2, 0, 2], &[5, 2]).await;
            expect_and_send(&mut client, b"\x01\x01u\x0athe-secret", &[1, status]).await;
            client
        };
        login(1).await;
        let mut client = login(0).await;
        let connect = [&[5, 1, 0, 1, 127, 0, 0, 1][..], &s3_port.to_be_bytes()].concat();
        expect_and_send(&mut client, &connect, &[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]).await;
        copy_bidirectional(&mut client, &mut TcpStream::connect(("127.0.0.1", s3_port)).await?).await
    });
    assert_fault(get(&store, "k", None).await, StoreFaultKind::Refused, "the SOCKS5 proxy has refused");
    assert_eq!(get(&store, "k", None).await, Ok("a".into()));
    assert_eq!(s3.lines(), ["GET /bucket/k"]);
    assert_eq!(s3.field("proxy-authorization"), "");
}
