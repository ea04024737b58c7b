//! Words of command lines and files that tools read: plans of offsets, dates and durations, patterns; heads of HTTP
//! requests, HTTP responses and URLs; networks of ACLs.

use std::net::IpAddr;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use klamm_security::acl::{Network, host_address};
use tokio::io::AsyncReadExt;

use crate::Target;
use crate::allocation::bounded;
use crate::foreign::http_client::{response, url::Url};
use crate::foreign::{csv, datetime, head};

pub const TARGET: Target = Target {
    name: "words",
    meaning: "plans of offsets, dates, durations and patterns of the tools; HTTP; networks of ACLs",
    run,
    seeds,
};

/// A line of a plan becomes a place in a map.
fn memory_max(len: usize) -> usize {
    256 * len + (64 << 10)
}

/// A kind, then a text.
fn run(input: &[u8]) {
    let [kind, ref bytes @ ..] = *input else { return };
    bounded(memory_max(bytes.len()), || match std::str::from_utf8(bytes) {
        _ if kind % 8 == 0 => http(bytes),
        _ if kind % 8 == 5 => http_response(bytes, usize::from(kind / 8)),
        Ok(text) => match kind % 8 {
            1 => plan(text),
            2 => {
                let _ = datetime::date_time(text);
            }
            3 => {
                let _ = datetime::before(1_700_000_000_000, text);
            }
            6 => url(text),
            7 => network(text),
            _ => {
                let _ = klamm_coordinator::re2::check_syntax(text);
            }
        },
        Err(_) => {}
    });
}

/// A complete header section stays complete with more bytes after it, and no prefix of it is complete.
fn http(bytes: &[u8]) {
    let parse = |bytes: &[u8]| head::Head::parse(bytes, &[head::Method::Get, head::Method::Post]);
    let Ok(Some(found)) = parse(bytes) else { return };
    let longer = [bytes, b"more"].concat();
    assert_eq!(parse(&longer), Ok(Some(found)));
}

/// The same result if the first `share` of 32 parts arrives earlier, and no body above the limit.
fn http_response(bytes: &[u8], share: usize) {
    const BODY_BYTES_MAX: usize = 256;
    let read = |at| {
        let (first, second) = bytes.split_at(at);
        let reading = pin!(response::read(first.chain(second), BODY_BYTES_MAX));
        match reading.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(result) => result.ok(),
            Poll::Pending => unreachable!("bytes in memory are always ready"),
        }
    };
    let whole = read(0);
    assert!(whole.iter().all(|fetched| fetched.body.len() <= BODY_BYTES_MAX));
    assert_eq!(read(bytes.len() * share / 32), whole);
}

/// A URL that is printed names the same server.
fn url(text: &str) {
    let Ok(url) = Url::parse(text) else { return };
    let again = Url::parse(&url.to_string()).expect("a URL that was printed");
    assert_eq!((again.is_https(), again.host(), again.port()), (url.is_https(), url.host(), url.port()));
}

/// A network contains its own address, except 0.0.0.0, as in Kafka.
fn network(text: &str) {
    let Ok(network) = Network::parse(text) else { return };
    let Some(own) = text.split('/').next().and_then(|own| own.parse::<IpAddr>().ok()) else { return };
    assert!(network.contains(own) || own.is_unspecified(), "{text}");
    assert_eq!(host_address(own).parse(), Ok(own));
}

/// What is read can be written and is read the same.
fn plan(text: &str) {
    let Ok(row) = csv::read(text, csv::Columns::WithGroup) else { return };
    let _ = csv::read_plan(text, &[]);
    let line = csv::write(Some(&row.group), &row.partition, row.offset);
    let again = csv::read(line.trim_end_matches('\n'), csv::Columns::WithGroup);
    assert!(again.is_ok_and(|again| again == row), "{line:?}");
}

fn seeds() -> Vec<Vec<u8>> {
    let texts: [(u8, &str); 21] = [
        (0, "GET /metrics?x=1&dialect=a,e HTTP/1.1\r\nHost: localhost:9404\r\naccept: text/plain\r\n\r\n"),
        (0, "HEAD /healthz HTTP/1.0\r\nContent-Length: 0\r\nUser-Agent: a\r\n\r\n"),
        (1, "group,topic,3,17"),
        (1, "\"a \"\"group\"\"\",\"topic, with\",0,-1\ngroup,t,1,2\n"),
        (2, "2026-11-21T10:00:00.000"),
        (2, "2026-11-21T10:00:00.5+01:00"),
        (2, "1-1-1T1:1:1Z"),
        (3, "P1DT2H3M4.5S"),
        (3, "-PT-0.5S"),
        (4, "a.*|(?P<n>b)[[:alpha:]x-z]{2,3}?"),
        (4, "\\pL\\p{Greek}\\x{10FFFF}\\Q*\\E$"),
        (4, "(?i-s:a)(?:b)+?"),
        (4, "[^a-\\d]]"),
        (4, "x{1001}"),
        (5, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"),
        (5 + 8 * 27, "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\n{}\r\n0\r\n\r\n"),
        (5 + 8 * 16, "HTTP/1.0 404 Not Found\r\n\r\nno keys"),
        (6, "https://[::1]:8443/keys?a=b#c"),
        (7, "10.1.0.0/16"),
        (7, "2001:db8::1/32"),
        (7, "[fe80::001.2.3.4%eth0]/+64"),
    ];
    texts.iter().map(|(kind, text)| [&[*kind], text.as_bytes()].concat()).collect()
}
