//! Checks the head of a request, and reads its body within the limits.

use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Body, Incoming};
use hyper::header::HOST;
use hyper::http::request::Parts;
use tokio::time::timeout;

use super::memory::{NO_MEMORY, Share};
use crate::head::{Head, Method};
use crate::host::is_own_host;
use crate::message::{Response, Status};
use crate::options::Options;

/// Returns head and body, or the response that refuses the request.
pub async fn receive(
    request: hyper::Request<Incoming>,
    options: &Options,
    share: &Share<'_>,
) -> Result<(Head, Bytes), Response> {
    let (parts, body) = request.into_parts();
    let head = head(&parts, options)?;
    let refuse = |status, reason| Err((options.refusal)(status, reason));
    if options.body_bytes_max == 0 && !body.is_end_stream() {
        return refuse(Status::BadRequest, "requests must not have a body");
    }
    // hyper would pass on a compressed body as it is.
    let coding = head.field("transfer-encoding");
    if !coding.is_empty() && !coding.eq_ignore_ascii_case("chunked") {
        return refuse(Status::LengthRequired, "a body needs one valid content-length, or chunks");
    }
    if !is_own_host(head.host.as_deref(), &options.host, options.host_names.as_deref()) {
        return refuse(Status::MisdirectedRequest, "unknown host name: use localhost or an IP address");
    }
    match timeout(options.body_time_max, read_body(body, options, share)).await {
        Ok(body) => Ok((head, body?)),
        Err(_) => refuse(Status::RequestTimeout, "too slow"),
    }
}

fn head(parts: &Parts, options: &Options) -> Result<Head, Response> {
    let Some(method) = options.methods.iter().find(|method| parts.method == method.name()) else {
        return Err(only(options.methods, options.refusal));
    };
    // Proxies may use the first of two hosts, and servers the last.
    if parts.headers.get_all(HOST).iter().count() > 1 {
        return Err((options.refusal)(Status::BadRequest, "a request must not have two hosts"));
    }
    let target = parts.uri.path_and_query().map_or("", |target| target.as_str());
    let mut head = Head::new(*method, target);
    for (name, value) in &parts.headers {
        head = head.with_field(name.as_str(), &String::from_utf8_lossy(value.as_bytes()));
    }
    // The host in a target that is a whole URL takes precedence (RFC 9112, section 3.2.2).
    if let Some(authority) = parts.uri.authority() {
        head.host = Some(authority.to_string());
    }
    Ok(head)
}

/// Memory is allocated for the bytes that arrive, not for the announced size.
async fn read_body(mut body: Incoming, options: &Options, share: &Share<'_>) -> Result<Bytes, Response> {
    let bytes_max = options.body_bytes_max;
    let too_large = || (options.refusal)(Status::ContentTooLarge, &format!("at most {bytes_max} bytes"));
    // Checked before the first read, with which hyper tells a waiting client to send the body.
    if body.size_hint().lower() > bytes_max as u64 {
        return Err(too_large());
    }
    let mut bytes = Vec::new();
    while let Some(frame) = body.frame().await {
        let frame =
            frame.map_err(|_| (options.refusal)(Status::BadRequest, "malformed or incomplete body"))?;
        // Fields after the body are ignored.
        let Ok(data) = frame.into_data() else { continue };
        if data.len() > bytes_max - bytes.len() {
            return Err(too_large());
        }
        if !share.resize(bytes.len() + data.len()) {
            return Err((options.refusal)(Status::ServiceUnavailable, NO_MEMORY));
        }
        bytes.extend_from_slice(&data);
    }
    Ok(bytes.into())
}

/// The response to a method that is not one of `methods`.
pub fn method_not_allowed(methods: &[Method]) -> Response {
    only(methods, |status, reason| Response::text(status, reason))
}

fn only(methods: &[Method], refusal: fn(Status, &str) -> Response) -> Response {
    let names: Vec<_> = methods.iter().map(|method| method.name()).collect();
    refusal(Status::MethodNotAllowed, &format!("{} only", names.join(" and ")))
        .with_field("allow", names.join(", "))
}
