//! Serves the files of the pages. They are part of the program, but debug builds prefer those in the source tree, so
//! that a change needs no build.

mod embedded;

use std::hash::{DefaultHasher, Hasher};

use bytes::Bytes;
use klamm_http::server::method_not_allowed;
use klamm_http::{Head, Method, Response, Status};

/// The file for the URLs of all pages.
const INDEX: &str = "index.html";
/// The first segments of pages whose URLs contain names, and so may end like the name of a file.
const PAGES_WITH_NAMES: [&str; 6] = ["topics", "groups", "schemas", "connectors", "access", "transactions"];

pub fn respond(head: &Head) -> Response {
    if !matches!(head.method, Method::Get | Method::Head) {
        return method_not_allowed(&[Method::Get, Method::Head]);
    }
    let Some((name, body)) = file_name(&head.path).and_then(|name| Some((name, content(name)?))) else {
        return Response::text(Status::NotFound, "no such file");
    };
    let mut hasher = DefaultHasher::new();
    hasher.write(&body);
    let tag = format!("\"{:016x}\"", hasher.finish());
    // Proxies that compress a file mark its tag as weak.
    let status = if head.field("if-none-match").contains(&tag) { Status::NotModified } else { Status::Ok };
    Response::new(status, content_type(name), body)
        .with_field("etag", tag)
        .with_field("cache-control", "no-cache")
}

fn content(name: &str) -> Option<Bytes> {
    #[cfg(debug_assertions)]
    if let Ok(file) = std::fs::read(format!("{}/web/{name}", env!("CARGO_MANIFEST_DIR"))) {
        return Some(Bytes::from(file));
    }
    embedded::content(name).map(Bytes::from_static)
}

fn file_name(path: &str) -> Option<&str> {
    let path = path.strip_prefix('/')?;
    let first = path.split('/').next()?;
    if PAGES_WITH_NAMES.contains(&first) || !path.contains('.') {
        return Some(INDEX);
    }
    // Debug builds read from the disk, so a path must not leave the folder.
    path.split('/').all(|segment| !segment.is_empty() && !segment.starts_with('.')).then_some(path)
}

fn content_type(name: &str) -> &'static str {
    match name.rsplit('.').next().unwrap_or_default() {
        "html" => "text/html; charset=utf-8",
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" => "application/json",
        "svg" => "image/svg+xml",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_told_from_files() {
        for page in ["/", "/nodes/1", "/topics/orders.js", "/groups/~..", "/unknown"] {
            assert_eq!(file_name(page), Some(INDEX), "{page}");
        }
        assert_eq!(file_name("/pages/topics/list.js"), Some("pages/topics/list.js"));
        for outside in ["/../Cargo.toml", "/kit/../../Cargo.toml", "//etc/a.conf", "a.js"] {
            assert_eq!(file_name(outside), None, "{outside}");
        }
    }
}
