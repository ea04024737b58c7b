//! The URLs in the settings of a store.

use crate::fault::RemoteFault;

pub(super) const URL: &str = "klamm.remote.storage.url";
pub(super) const ENDPOINT: &str = "klamm.remote.storage.endpoint";
pub(super) const REGION: &str = "klamm.remote.storage.region";

/// A service that has buckets.
#[derive(Clone, Copy)]
pub(super) enum Service {
    S3,
    Google,
    Azure,
}

/// What [`URL`] names.
#[derive(Clone, Copy)]
pub(super) enum Place<'a> {
    /// `prefix` has no slash at its ends, and may be empty.
    Bucket {
        service: Service,
        name: &'a str,
        prefix: &'a str,
    },
    Directory(&'a str),
}

impl<'a> Place<'a> {
    /// Parses `s3://bucket[/prefix]`, the same with `gs` or `az`, `file:///path` or `/path`. Percent signs are not decoded.
    pub fn parse(text: &'a str) -> Result<Place<'a>, RemoteFault> {
        let place = match text.split_once("://") {
            _ if text.starts_with('/') => Ok(Place::Directory(text)),
            Some(("file", path)) if path.contains('%') => {
                Err("a plain path, without file://, if it contains %")
            }
            Some(("file", path)) if path.starts_with('/') => Ok(Place::Directory(path)),
            Some(("s3", rest)) => return Place::of_bucket(Service::S3, "s3://BUCKET", rest),
            Some(("gs", rest)) => return Place::of_bucket(Service::Google, "gs://BUCKET", rest),
            Some(("az", rest)) => return Place::of_bucket(Service::Azure, "az://CONTAINER", rest),
            Some(("http" | "https", _)) => Err(
                "s3://BUCKET[/PREFIX]; the address of the service belongs in klamm.remote.storage.endpoint",
            ),
            _ => Err(
                "s3://BUCKET[/PREFIX], gs://BUCKET[/PREFIX], az://CONTAINER[/PREFIX], file:///PATH or an absolute path",
            ),
        };
        place.map_err(|expected| RemoteFault::Invalid { name: URL.to_owned(), expected: expected.to_owned() })
    }

    /// `form` is the beginning of the URL in messages.
    fn of_bucket(service: Service, form: &str, text: &'a str) -> Result<Place<'a>, RemoteFault> {
        let invalid = |rule| {
            Err(RemoteFault::Invalid { name: URL.to_owned(), expected: format!("{form}[/PREFIX] {rule}") })
        };
        let (name, prefix) = text.split_once('/').unwrap_or((text, ""));
        let prefix = prefix.trim_end_matches('/');
        if !is_name(name) {
            return invalid("with a bucket of letters, digits, dots, dashes and underscores");
        }
        if prefix.contains(['?', '#']) {
            return invalid("without parameters; the endpoint and the region have their own settings");
        }
        // Some services and proxies normalize such paths.
        if !prefix.is_empty() && prefix.split('/').any(|part| matches!(part, "" | "." | "..")) {
            return invalid("with a prefix that has no empty part, no . and no ..");
        }
        Ok(Place::Bucket { service, name, prefix })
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
