//! Results of statements.

use bytes::Buf;

use super::error::Error;

/// The values of a row as text; `None` is NULL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Row(pub Vec<Option<String>>);

/// The result of one statement.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Completion {
    pub rows: Vec<Row>,
    /// Such as `INSERT 0 2` or `COMMIT`.
    pub tag: String,
}

impl Row {
    /// `None` for NULL, and beyond the last column.
    pub fn get(&self, column: usize) -> Option<&str> {
        self.0.get(column)?.as_deref()
    }

    /// Like [`Row::get`], with an empty text for `None`.
    pub fn text(&self, column: usize) -> &str {
        self.get(column).unwrap_or_default()
    }

    /// Whether a boolean column is true.
    pub fn is_true(&self, column: usize) -> bool {
        self.get(column) == Some("t")
    }

    pub(super) fn parse(mut body: &[u8]) -> Result<Row, Error> {
        let count = body.try_get_u16().ok();
        let values = count.and_then(|count| (0..count).map(|_| next_value(&mut body)).collect());
        values.map(Row).ok_or_else(|| Error::violation("a malformed row"))
    }
}

fn next_value(body: &mut &[u8]) -> Option<Option<String>> {
    let Ok(length) = usize::try_from(body.try_get_i32().ok()?) else { return Some(None) };
    Some(Some(str::from_utf8(body.split_off(..length)?).ok()?.to_owned()))
}

impl Completion {
    /// Number of rows that the statement has changed or returned.
    pub fn count(&self) -> u64 {
        self.tag.rsplit(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0)
    }
}
