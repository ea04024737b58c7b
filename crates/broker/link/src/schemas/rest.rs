//! GET requests to the source's registry, and lists that have several pages.

use std::collections::BTreeMap;
use std::pin::Pin;

use serde_json::Value;

use crate::fault::{Fault, SourceFault};

/// The `limit` for lists of subjects. A registry with a lower maximum sends shorter pages.
const SUBJECTS_PER_PAGE: usize = 100_000;
/// Maximum number of characters that a fault quotes from a response.
const QUOTED_CHARACTERS_MAX: usize = 200;

pub struct Answer {
    pub status: i16,
    /// `Null` if the body is not JSON.
    pub body: Value,
}

impl Answer {
    pub fn parse(status: i16, body: &[u8]) -> Answer {
        Answer { status, body: serde_json::from_slice(body).unwrap_or_default() }
    }
}

pub type PendingAnswer<'a> = Pin<Box<dyn Future<Output = Result<Answer, Fault>> + Send + 'a>>;

pub trait SourceRegistry: Sync {
    /// The address that faults name.
    fn url(&self) -> &str;

    /// Sends a request, and repeats it for a while if the registry is busy. `path` includes the query.
    fn get<'a>(&'a self, path: &'a str) -> PendingAnswer<'a>;
}

/// Whether the URL has the path under which Apicurio Registry offers Confluent's API.
pub(super) fn is_apicurio(registry: &dyn SourceRegistry) -> bool {
    registry.url().contains("/ccompat/")
}

/// The names of all subjects of all contexts, including the soft-deleted ones.
///
/// # Errors
/// The registry has sent no such list.
pub async fn subjects(registry: &dyn SourceRegistry) -> Result<Vec<String>, Fault> {
    let path = "/subjects?deleted=true";
    let read = |name: Value| Some((name.as_str()?.to_owned(), ()));
    let names = pages(registry, path, SUBJECTS_PER_PAGE, read).await?;
    let names =
        names.ok_or_else(|| unusable(path, "there is no such resource, so the URL is not a registry's"))?;
    Ok(names.into_keys().collect())
}

/// The body of a response, or `None` if the registry has no such resource.
pub(super) async fn find(registry: &dyn SourceRegistry, path: &str) -> Result<Option<Value>, Fault> {
    let answer = registry.get(path).await?;
    match answer.status {
        200 if answer.body.is_null() => Err(malformed(path)),
        200 => Ok(Some(answer.body)),
        404 | 405 | 501 => Ok(None),
        _ => Err(refusal(registry, path, &answer)),
    }
}

fn refusal(registry: &dyn SourceRegistry, path: &str, answer: &Answer) -> Fault {
    let message = answer.body["message"].as_str().unwrap_or("no message");
    let quoted: String = message.chars().take(QUOTED_CHARACTERS_MAX).collect();
    let cause = format!("the status is {} ({})", answer.status, quoted.replace(char::is_control, " "));
    match answer.status {
        401 => Fault::Source { address: registry.url().to_owned(), fault: SourceFault::Login { cause } },
        403 => Fault::Denied { right: format!("to read {} of the Schema Registry", without_query(path)) },
        _ => unusable(path, &cause),
    }
}

/// Reads a whole list, by the keys that `read` returns. `None` if the registry has no such resource.
///
/// Each page begins with the last item of the one before. If it begins with an unknown item, then a deletion has moved
/// the list, and others may have been skipped.
pub(super) async fn pages<K: Ord + Clone, V>(
    registry: &dyn SourceRegistry,
    path: &str,
    limit: usize,
    read: fn(Value) -> Option<(K, V)>,
) -> Result<Option<BTreeMap<K, V>>, Fault> {
    let mut all = BTreeMap::new();
    let mut previous_first = None;
    let mut offset = 0;
    loop {
        let Some(body) = find(registry, &format!("{path}&offset={offset}&limit={limit}")).await? else {
            return if offset == 0 { Ok(None) } else { Err(malformed(path)) };
        };
        let Value::Array(items) = body else { return Err(malformed(path)) };
        let page: Vec<(K, V)> =
            items.into_iter().map(read).collect::<Option<_>>().ok_or_else(|| malformed(path))?;
        let first = page.first().map(|(key, _)| key.clone());
        if offset > 0 && !first.as_ref().is_some_and(|key| all.contains_key(key)) {
            return Err(Fault::RegistryChanged);
        }
        let count = page.len();
        all.extend(page);
        // Karapace and Redpanda ignore the parameters, and send the whole list each time.
        if count <= 1 || count > limit || first == previous_first {
            return Ok(Some(all));
        }
        previous_first = first;
        offset += count - 1;
    }
}

pub(super) fn malformed(path: &str) -> Fault {
    unusable(path, "the response is not that of a Schema Registry")
}

pub(super) fn unusable(path: &str, cause: &str) -> Fault {
    Fault::Registry { path: without_query(path).to_owned(), cause: cause.to_owned() }
}

fn without_query(path: &str) -> &str {
    path.split_once('?').map_or(path, |(resource, _)| resource)
}
