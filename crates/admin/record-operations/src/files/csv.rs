//! The syntax of CSV (RFC 4180), and records as its rows.
//!
//! A spreadsheet runs a cell that begins with `=`, `+`, `-` or `@` as a formula. Such a cell is written with an
//! apostrophe in front, which is removed when it is read.

use klamm_client_core::consumer::ConsumedRecord;
use klamm_operations::{Fault, LocalBoxFuture, Result};
use klamm_schema::Document;

use super::lines;
use crate::content::columns::Columns;
use crate::content::decode::Decoder;

/// The columns of an export that can be imported again. They are the fields of a JSON line.
const COLUMNS: [&str; 10] = [
    "partition",
    "offset",
    "timestamp",
    "key",
    "value",
    "headers",
    "key_encoding",
    "value_encoding",
    "key_decoded",
    "value_decoded",
];

/// The cells of a row, and the line at which it begins.
pub(super) type Row = (u64, Vec<String>);

/// The first line. Its byte-order mark tells spreadsheets that the file is UTF-8.
pub fn header(columns: &Columns) -> String {
    let own = &COLUMNS[..if columns.is_empty() { COLUMNS.len() } else { 3 }];
    let mut line = "\u{feff}".to_owned();
    write_row(own.iter().copied().chain(columns.names()).map(str::to_owned).collect(), &mut line);
    line
}

/// Appends one row: the decoder's columns, or else all of the record.
pub fn write<'a>(
    record: &'a ConsumedRecord,
    decoder: &'a Decoder,
    out: &'a mut String,
) -> LocalBoxFuture<'a, ()> {
    Box::pin(async move {
        let time = (record.timestamp_ms >= 0).then(|| klamm_time::iso::text(record.timestamp_ms));
        let mut cells =
            vec![record.partition.partition.to_string(), record.offset.to_string(), time.unwrap_or_default()];
        if decoder.columns.is_empty() {
            let line = lines::to_json(record, decoder).await;
            cells.extend(COLUMNS[3..].iter().map(|name| cell(&line, name)));
        }
        cells.extend(decoder.cells(record).await.into_iter().map(Option::unwrap_or_default));
        write_row(cells, out);
    })
}

/// A spreadsheet does not tell null from empty, so the column of the encoding does.
fn cell(line: &Document, name: &str) -> String {
    let readable = name.strip_suffix("_decoded").and_then(|part| line.get(&format!("{part}_readable")));
    match (readable.or_else(|| line.get(name)), name) {
        (None, "key_encoding") if line.get("key").and_then(Document::as_str) == Some("") => "text".to_owned(),
        (None, "value_encoding") if line.get("value") == Some(&Document::Null) => "null".to_owned(),
        (None | Some(Document::Null), _) => String::new(),
        (Some(Document::Array(headers)), "headers") if headers.is_empty() => String::new(),
        (Some(json), _) => json.as_str().map_or_else(|| json.to_string(), str::to_owned),
    }
}

fn write_row(cells: Vec<String>, out: &mut String) {
    for (index, cell) in cells.iter().enumerate() {
        out.extend((index > 0).then_some(','));
        let guard = if is_formula(cell.trim_start_matches('\'')) { "'" } else { "" };
        match cell.contains([',', ';', '|', '"', '\t', '\r', '\n']) || cell.trim() != cell {
            true => out.extend(["\"", guard, &cell.replace('"', "\"\""), "\""]),
            false => out.extend([guard, cell]),
        }
    }
    out.push_str("\r\n");
}

fn is_formula(text: &str) -> bool {
    let is_number =
        text.strip_prefix('-').is_some_and(|rest| rest.bytes().all(|c| c.is_ascii_digit() || c == b'.'));
    !is_number && (text.starts_with(['\t', '\r']) || text.trim_start().starts_with(['=', '+', '-', '@']))
}

/// At most `limit` rows. Spaces around a cell are dropped unless they are inside its quotes.
pub(super) fn rows(text: &str, separator: char, limit: usize) -> Result<Vec<Row>> {
    let mut rest = text;
    let mut line = 1;
    let mut rows = Vec::new();
    while !rest.is_empty() && rows.len() < limit {
        let start = rest;
        let mut cells = Vec::new();
        loop {
            let cell = take_cell(&mut rest, separator)
                .map_err(|cause| Fault::invalid(format!("line {line}: {cause}")))?;
            let is_guarded = cell.starts_with('\'') && is_formula(cell.trim_start_matches('\''));
            cells.push(if is_guarded { cell[1..].to_owned() } else { cell });
            let Some(after) = rest.strip_prefix(separator) else { break };
            rest = after;
        }
        rest = rest.strip_prefix("\r\n").or_else(|| rest.get(1..)).unwrap_or_default();
        rows.push((line, cells));
        line += start[..start.len() - rest.len()].matches('\n').count().max(1) as u64;
    }
    Ok(rows)
}

fn take_cell(rest: &mut &str, separator: char) -> std::result::Result<String, &'static str> {
    let ends = [separator, '\r', '\n'];
    let Some(mut inside) = rest.trim_start_matches(' ').strip_prefix('"') else {
        let (cell, after) = rest.split_at(rest.find(ends).unwrap_or(rest.len()));
        *rest = after;
        return Ok(cell.trim().to_owned());
    };
    let mut cell = String::new();
    loop {
        let (part, after) = inside.split_once('"').ok_or("a cell has no closing quote")?;
        cell.push_str(part);
        let Some(more) = after.strip_prefix('"') else {
            *rest = after.trim_start_matches(' ');
            let is_at_end = rest.is_empty() || rest.starts_with(ends);
            return if is_at_end {
                Ok(cell)
            } else {
                Err("text follows the closing quote of a cell; a quote inside a cell is written twice")
            };
        };
        cell.push('"');
        inside = more;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_are_written_as_text_and_every_cell_is_read_back() {
        let cells =
            ["=1+1", "'=1", "-2.5", "-2+3", " @x", "\tx", "'a", "a,\"b\"\r\nc", "", " "].map(str::to_owned);
        let mut text = String::new();
        write_row(cells.to_vec(), &mut text);
        assert!(text.starts_with("'=1+1,''=1,-2.5,'-2+3,\"' @x\",\"'\tx\",'a,"), "{text}");
        assert_eq!(rows(&text.repeat(2), ',', 9), Ok(vec![(1, cells.to_vec()), (3, cells.to_vec())]));
    }

    #[test]
    fn wrong_quotes_are_refused_with_their_line() {
        assert_eq!(rows("a\n\"b\nc", ',', 9).unwrap_err().message, "line 2: a cell has no closing quote");
        assert!(rows("\"a\"b", ',', 9).is_err());
    }
}
