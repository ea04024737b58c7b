//! Bytes on encrypted connections, and ends that do not speak the same protocol.

use std::future::poll_fn;
use std::io::{ErrorKind, IoSlice};

use klamm_transport::{HandshakeFault, TlsConnector, looks_like_tls};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::sides::*;

fn pattern(length: usize) -> Vec<u8> {
    (0..length).map(|at| (at % 251) as u8).collect()
}

#[tokio::test]
async fn both_directions_carry_more_than_the_buffers_hold() {
    let (client, server) = matching_sides();
    for (version, read_bytes) in [("TLSv1.2", 1_000), ("TLSv1.3", 300_000)] {
        let (mut client, mut server) =
            connected(&client.clone().set("ssl.enabled.protocols", version), "localhost", &server).await;
        assert!(server.is_encrypted() && !server.sends_files());
        let (sent, mut echoed) = (pattern(1_500_000), Vec::new());
        let (mut read, mut write) = client.split();
        let echo = async {
            let mut buffer = vec![0; read_bytes];
            while let count @ 1.. = server.read(&mut buffer).await? {
                server.write_all(&buffer[..count]).await?;
            }
            server.shutdown().await
        };
        let send = async {
            write.write_all(&sent).await?;
            write.shutdown().await
        };
        tokio::try_join!(send, echo, read.read_to_end(&mut echoed)).expect("open");
        assert!(echoed == sent, "{version}: {} bytes", echoed.len());
    }
}

#[tokio::test]
async fn slices_that_are_offered_again_are_sent_once() {
    let (client, server) = matching_sides();
    let (mut client, mut server) = connected(&client, "localhost", &server).await;
    let (sent, mut received, mut blocked) = (pattern(2_000_000), Vec::new(), 0);
    let send = async {
        let mut rest = &sent[..];
        while !rest.is_empty() {
            poll_fn(|cx| client.poll_write_ready(cx)).await?;
            let slices: Vec<_> = rest.chunks(50_000).take(8).map(IoSlice::new).collect();
            match client.try_send(&slices, false) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => blocked += 1,
                other => rest = &rest[other?..],
            }
        }
        // Closing the socket would reset the connection, because the server's session tickets are unread.
        client.shutdown().await
    };
    tokio::try_join!(send, server.read_to_end(&mut received)).expect("open");
    assert!(blocked > 0 && received == sent, "{} bytes, {blocked} times blocked", received.len());
}

#[tokio::test]
async fn decrypted_bytes_make_a_stream_readable() {
    let (client, server) = matching_sides();
    let (mut client, mut server) = connected(&client, "localhost", &server).await;
    client.write_all(b"ab").await.expect("open");
    assert_eq!(server.read_u8().await.expect("a byte"), b'a');
    server.readable().await.expect("another byte");
    assert_eq!(server.read_u8().await.expect("a byte"), b'b');
}

#[tokio::test]
async fn plaintext_is_answered_with_an_alert() {
    let (acceptor, (mut client, server)) = (matching_sides().1.acceptor(), tcp_pair().await);
    let request = async move {
        let mut response = Vec::new();
        client.write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff]).await.expect("open");
        client.read_to_end(&mut response).await.expect("no reset");
        response
    };
    let (accepted, response) = tokio::join!(acceptor.accept(server), request);
    assert!(
        matches!(accepted, Err(HandshakeFault::NotTls)) && looks_like_tls(&response),
        "{accepted:?} {response:?}"
    );
}

#[tokio::test]
async fn a_server_without_tls_is_named() {
    let connector = matching_sides().0.connector();
    for (response, expected) in
        [(&b""[..], "may not use TLS"), (b"HTTP/1.1 400 Bad Request\r\n", "does not speak TLS")]
    {
        let (client, mut server) = tcp_pair().await;
        let respond = async move {
            assert!(server.read(&mut [0; 4096]).await.expect("a greeting") > 0);
            server.write_all(response).await.expect("open");
        };
        assert_says(tokio::join!(connector.connect(client, "localhost"), respond).0, expected);
    }
}

#[tokio::test]
async fn a_greeting_of_a_megabyte_is_refused_at_its_header() {
    let (acceptor, (mut client, server)) = (matching_sides().1.acceptor(), tcp_pair().await);
    client.write_all(&[0x16, 3, 1, 0, 6, 1, 0x10, 0, 0, 3, 3]).await.expect("open");
    assert_says(acceptor.accept(server).await, "malformed TLS message");
}

#[tokio::test]
async fn versions_and_cipher_suites_are_limited() {
    let (client, server) = matching_sides();
    let server = server.set("ssl.cipher.suites", "TLS_RSA_WITH_AES_128_CBC_SHA, TLS_AES_128_GCM_SHA256");
    connected(&client, "localhost", &server).await;
    let old = client.clone().set("ssl.enabled.protocols", "TLSv1.2");
    let other = client.clone().set("ssl.cipher.suites", "TLS_CHACHA20_POLY1305_SHA256");
    for (client, setting) in [(old, "ssl.enabled.protocols"), (other, "ssl.cipher.suites")] {
        let (of_client, of_server) = handshake(&client, "localhost", &server).await;
        assert_says(of_client, setting);
        assert_says(of_server, setting);
    }
    for suites in ["TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_AES_128_GCM_SHA256,AES256-SHA"] {
        let options = client.clone().set("ssl.cipher.suites", suites).options();
        assert_says(TlsConnector::new(&options), "choose from TLS_AES_256_GCM_SHA384");
    }
}
