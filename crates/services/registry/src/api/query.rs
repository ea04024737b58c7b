//! The parameters after the `?` of a request.

use klamm_base::percent::decode;

use crate::subjects::fault::{self, Fault};
use crate::subjects::json::{self, ToJson};

#[derive(Clone, Debug)]
pub struct Query(Vec<(String, String)>);

impl Query {
    pub fn parse(text: &str) -> Result<Query, Fault> {
        let decoded = |text: &str| decode(&text.replace('+', " "));
        let pair = |pair: &str| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let invalid =
                || fault::bad_request(format!("The parameter '{pair}' is not percent-encoded UTF-8"));
            decoded(name).zip(decoded(value)).ok_or_else(invalid)
        };
        text.split('&').map(pair).collect::<Result<_, _>>().map(Query)
    }

    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(found, _)| found == name).map(|(_, value)| value.as_str())
    }

    pub fn get<'a>(&'a self, name: &'a str) -> Option<&'a str> {
        self.all(name).next()
    }

    /// As in Java, everything but `true` is false.
    pub fn flag(&self, name: &str) -> bool {
        self.get(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Confluent's Python client uses the second spelling.
    pub fn wants_only_deleted(&self) -> bool {
        self.flag("deletedOnly") || self.flag("deleted_only")
    }

    /// Whether an entry is listed, according to `deleted` and `deletedOnly`.
    pub fn lists(&self, is_deleted: bool) -> bool {
        if self.wants_only_deleted() { is_deleted } else { !is_deleted || self.flag("deleted") }
    }

    /// The array of the items that `offset` and `limit` select. Negative numbers and the limit 0 are ignored.
    pub fn page(&self, items: impl IntoIterator<Item: ToJson>) -> Result<String, Fault> {
        let offset = self.count("offset")?.unwrap_or(0);
        let limit = self.count("limit")?.filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        Ok(json::array(items.into_iter().skip(offset).take(limit)))
    }

    fn count(&self, name: &str) -> Result<Option<usize>, Fault> {
        let Some(text) = self.get(name).filter(|text| !text.is_empty()) else { return Ok(None) };
        let invalid =
            |_| fault::bad_request(format!("The parameter '{name}' must be an integer, not '{text}'"));
        Ok(usize::try_from(text.parse::<i64>().map_err(invalid)?).ok())
    }
}
