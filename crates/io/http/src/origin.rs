//! Keeps pages of other sites from using a server through the browser of a user who can reach it.

use crate::head::{Head, Method};

/// Whether a browser says that a page of another origin has sent the request. Other clients send neither field.
pub fn is_cross_site(head: &Head) -> bool {
    let site = head.field("sec-fetch-site");
    let origin = head.field("origin");
    if !site.is_empty() {
        return !matches!(site.as_str(), "same-origin" | "none");
    }
    !origin.is_empty() && origin.split_once("://").is_none_or(|(_, host)| Some(host) != head.host.as_deref())
}

/// Like [`is_cross_site`], but false for GET and HEAD.
pub fn is_cross_site_change(head: &Head) -> bool {
    !matches!(head.method, Method::Get | Method::Head) && is_cross_site(head)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_changes_by_other_origins_are_refused() {
        let is_refused = |method: &str, field: &str| {
            let text = format!("{method} / HTTP/1.1\r\nhost: localhost:1\r\n{field}\r\n\r\n");
            let head = Head::parse(text.as_bytes(), &[Method::Get, Method::Post]).expect("well-formed");
            is_cross_site_change(&head.expect("complete"))
        };
        for field in
            ["a: b", "origin: http://localhost:1", "sec-fetch-site: same-origin\r\norigin: https://proxy"]
        {
            assert!(!is_refused("POST", field), "{field}");
        }
        for field in ["origin: null", "origin: http://localhost:2", "sec-fetch-site: same-site"] {
            assert!(is_refused("POST", field) && !is_refused("GET", field), "{field}");
        }
    }
}
