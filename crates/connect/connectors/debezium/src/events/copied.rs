//! The records of a snapshot, from the lines of `COPY`.
//!
//! The last record of a table and that of the snapshot are marked in `source.snapshot`, so one record is held back.

use klamm_connect_api::{Failure, Record, Value};

use super::changes::{Events, SOURCE_INDEX};
use super::column::Cell;
use super::source::{MARKER_INDEX, Stamp};
use super::table::Table;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Marker {
    First,
    FirstInTable,
    Other,
    LastInTable,
    Last,
}

pub struct Copied {
    pub stamp: Stamp,
    held: Option<(Record, Marker)>,
    /// The marker of the next row.
    next: Marker,
    /// In the order of [`Marker`].
    names: [Value; 5],
    /// The values of a line that had escapes.
    unescaped: String,
}

impl Copied {
    pub fn new(stamp: Stamp) -> Copied {
        let names =
            ["first", "first_in_data_collection", "true", "last_in_data_collection", "last"].map(Value::from);
        Copied { stamp, held: None, next: Marker::First, names, unescaped: String::new() }
    }

    /// Reads a line, and returns the record before it.
    pub fn row(
        &mut self,
        events: &mut Events,
        table: &Table,
        line: &[u8],
    ) -> Result<Option<Record>, Failure> {
        let line = line.strip_suffix(b"\n").and_then(|line| str::from_utf8(line).ok());
        let line =
            line.ok_or_else(|| Failure::fatal(format!("a row of {} is not a line of UTF-8", table.id)))?;
        let record = events.read(
            table,
            &cells(line, table.relation.columns.len(), &mut self.unescaped),
            &self.stamp,
        )?;
        let before = self.release();
        self.held = Some((record, std::mem::replace(&mut self.next, Marker::Other)));
        Ok(before)
    }

    pub fn end_table(&mut self) {
        if let Some((_, marker @ (Marker::FirstInTable | Marker::Other))) = &mut self.held {
            *marker = Marker::LastInTable;
        }
        self.next = Marker::FirstInTable;
    }

    /// Returns the last record.
    pub fn end(&mut self) -> Option<Record> {
        self.held.as_mut()?.1 = Marker::Last;
        self.release()
    }

    fn release(&mut self) -> Option<Record> {
        let (mut record, marker) = self.held.take()?;
        if let Value::Struct(envelope) = &mut record.value.value
            && let Value::Struct(source) = &mut envelope.values_mut()[SOURCE_INDEX]
        {
            source.values_mut()[MARKER_INDEX] = self.names[marker as usize].clone();
        }
        Some(record)
    }
}

/// The values of a line. Those with escapes are written to `buffer`, each with a zero byte after it, which no text contains.
fn cells<'a>(line: &'a str, count: usize, buffer: &'a mut String) -> Vec<Cell<'a>> {
    let mut cells = Vec::with_capacity(count);
    buffer.clear();
    // A row without columns is an empty line, like one with an empty text.
    for text in line.split('\t').filter(|_| count > 0) {
        cells.push(match text {
            "\\N" => Cell::Null,
            _ if !text.contains('\\') => Cell::Text(text),
            _ => {
                unescape(text, buffer);
                Cell::Unchanged
            }
        });
    }
    let escaped = cells.iter_mut().filter(|cell| matches!(cell, Cell::Unchanged));
    escaped.zip(buffer.split('\0')).for_each(|(cell, text)| *cell = Cell::Text(text));
    cells
}

fn unescape(mut text: &str, buffer: &mut String) {
    while let Some((plain, rest)) = text.split_once('\\') {
        let mut rest = rest.chars();
        buffer.push_str(plain);
        buffer.extend(rest.next().map(|escaped| match "bfnrtv".find(escaped) {
            Some(index) => char::from(b"\x08\x0c\n\r\t\x0b"[index]),
            None => escaped,
        }));
        text = rest.as_str();
    }
    buffer.push_str(text);
    buffer.push('\0');
}
