//! Results of statements.

use fallible_iterator::FallibleIterator;
use postgres_protocol::message::backend::DataRowBody;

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

    pub(super) fn from_message(body: &DataRowBody) -> Result<Row, Error> {
        let mut values = Vec::new();
        let mut ranges = body.ranges();
        while let Some(range) = ranges.next().map_err(Error::malformed)? {
            let text = range.map(|range| str::from_utf8(&body.buffer()[range])).transpose();
            let text = text.map_err(|_| Error::violation("a row that is not UTF-8"))?;
            values.push(text.map(str::to_owned));
        }
        Ok(Row(values))
    }
}

impl Completion {
    /// Number of rows that the statement has changed or returned.
    pub fn count(&self) -> u64 {
        self.tag.rsplit(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0)
    }
}
