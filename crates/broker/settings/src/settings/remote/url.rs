//! The URLs in the settings of a store.

use crate::fault::RemoteFault;

pub(super) const URL: &str = "klamm.remote.storage.url";
pub(super) const ENDPOINT: &str = "klamm.remote.storage.endpoint";
pub(super) const REGION: &str = "klamm.remote.storage.region";

/// What [`URL`] names.
#[derive(Clone, Copy)]
pub(super) enum Place<'a> {
    /// `prefix` has no slash at its ends, and may be empty.
    Bucket {
        name: &'a str,
        prefix: &'a str,
    },
    Directory(&'a str),
}

impl<'a> Place<'a> {
    /// Parses `s3://bucket[/prefix]`, `file:///path` or `/path`. Percent signs are not decoded.
    pub fn parse(text: &'a str) -> Result<Place<'a>, RemoteFault> {
        let place = match text.split_once("://") {
            _ if text.starts_with('/') => Ok(Place::Directory(text)),
            Some(("file", path)) if path.contains('%') => {
                Err("a plain path, without file://, if it contains %")
            }
            Some(("file", path)) if path.starts_with('/') => Ok(Place::Directory(path)),
            Some(("s3", rest)) => Place::of_bucket(rest),
            Some(("http" | "https", _)) => Err(
                "s3://BUCKET[/PREFIX]; the address of the service belongs in klamm.remote.storage.endpoint",
            ),
            _ => Err("s3://BUCKET[/PREFIX], file:///PATH or an absolute path"),
        };
        place.map_err(|expected| RemoteFault::Invalid { name: URL.to_owned(), expected: expected.to_owned() })
    }

    fn of_bucket(text: &'a str) -> Result<Place<'a>, &'static str> {
        let (name, prefix) = text.split_once('/').unwrap_or((text, ""));
        let prefix = prefix.trim_end_matches('/');
        if !is_name(name) {
            return Err(
                "s3://BUCKET[/PREFIX] with a bucket of letters, digits, dots, dashes and underscores",
            );
        }
        if prefix.contains(['?', '#']) {
            return Err(
                "s3://BUCKET[/PREFIX] without parameters; the endpoint and the region have their own settings",
            );
        }
        // Some services and proxies normalize such paths.
        if !prefix.is_empty() && prefix.split('/').any(|part| matches!(part, "" | "." | "..")) {
            return Err("s3://BUCKET[/PREFIX] with a prefix that has no empty part, no . and no ..");
        }
        Ok(Place::Bucket { name, prefix })
    }
}

/// Whether the text can be the name of a bucket or region, which are parts of host names and paths.
pub(super) fn is_name(text: &str) -> bool {
    text.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter))
}

/// Whether the text is an HTTP URL without a login and without parameters.
pub(super) fn is_endpoint(text: &str) -> bool {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).unwrap_or_default();
    !rest.is_empty()
        && !rest.starts_with(['/', ':'])
        && rest.chars().all(|letter| letter.is_ascii_graphic() && !"@?#".contains(letter))
}
