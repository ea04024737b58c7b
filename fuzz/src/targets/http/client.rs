//! Responses to the client, and its URLs.

use klamm_http::Method;
use klamm_http::client::{Fetch, Url};

use super::BODY_BYTES_MAX;
use super::stream::{Ending, Scripted};
use crate::input::{Cuts, Input, seeds_of};
use crate::parts::{Accepted, Part};
use crate::runtime::complete;

pub const RESPONSES: Part = Part::new("HTTP responses", responses, response_seeds);
pub const URLS: Part =
    Part::new("URLs", url, || seeds_of(&[], &["https://[::1]:8443/keys?a=b#c", "HTTP://a.b?c"]));

/// A request for [`Fetch::send_on`], which uses its URL only for the head.
pub fn fetch(method: Method) -> Fetch {
    let mut fetch = Fetch::new(method, Url::parse("http://localhost/").expect("a URL"));
    fetch.proxy = None;
    fetch.body_bytes_max = BODY_BYTES_MAX;
    fetch
}

/// The request ends, with the same response however the bytes are cut, and with no body above the limit.
fn responses(mut input: Input<'_>) -> Accepted {
    let ending = input.pick(&Ending::ALL);
    let cuts = input.cuts();
    let bytes = input.rest();
    let fetch = fetch(Method::Get);
    let [whole, cut] = [Cuts::NONE, cuts]
        .map(|cuts| complete(fetch.send_on(Box::new(Scripted::new(bytes, cuts, ending)))).ok());
    assert_eq!(cut, whole);
    assert!(whole?.body.len() <= BODY_BYTES_MAX);
    Some(())
}

/// A URL that is printed names the same server.
fn url(input: Input<'_>) -> Accepted {
    let url = Url::parse(input.rest_text()?).ok()?;
    let again = Url::parse(&url.to_string()).expect("a URL that was printed");
    assert_eq!((again.is_https(), again.host(), again.port()), (url.is_https(), url.host(), url.port()));
    Some(())
}

fn response_seeds() -> Vec<Vec<u8>> {
    let with_length = [
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\n{}\r\n0\r\nc: d\r\n\r\n",
        "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n",
    ];
    let mut seeds = seeds_of(&[1, 1, 2, 3, 20], &with_length);
    seeds.extend(seeds_of(&[0, 16, 0, 0, 0], &["HTTP/1.0 404 Not Found\r\n\r\nno keys"]));
    seeds
}
