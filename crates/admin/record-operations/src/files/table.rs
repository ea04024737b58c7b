//! The rows of a CSV file as records.
//!
//! If the columns are those of a record, such as `key` and `value`, each row is that record. In any other table, each
//! row becomes a value: a JSON object with the names of the columns.

use klamm_base::text::{Quoted, QuotedChar};
use klamm_operations::{Fault, Result};
use klamm_schema::Document;

use super::csv::{Row, rows};
use super::entry::{Content, Entry, IGNORED, Options, Remark};
use super::lines::FIELDS;
use super::totals;

/// Number of rows from which the separator and the header are detected.
const SAMPLE: usize = 200;

struct Table<'a> {
    names: Vec<String>,
    options: &'a Options,
    has_records: bool,
    /// Where semicolons separate the cells, a point in a number usually separates thousands.
    has_semicolons: bool,
}

/// Fails if any row does not fit the header, so that a corrected file can be read again without duplicates.
pub fn read(text: &str, options: &Options, remarks: &mut Vec<Remark>) -> Result<Vec<Entry>> {
    let (separator, has_hint) = separator(text);
    let mut rows = rows(text, separator, usize::MAX)?;
    rows.retain(|(line, cells)| used(cells) > 0 && !(has_hint && *line == 1));
    let Some(first) = header_row(&rows) else { return Ok(Vec::new()) };
    let title = first.checked_sub(1).map(|last| (rows[last].0, rows[last].1.len()));
    let (line, names) = rows.drain(..=first).next_back().unwrap_or_default();
    if let Some((title_line, title_width)) = title {
        // Otherwise it may be a header that does not fit its rows.
        let is_title = title_line + 1 < line
            || title_width == names.len()
            || options.key_column.is_some()
            || !options.numbers.is_empty();
        if !is_title {
            return Err(Fault::invalid(format!(
                "line {title_line} has {title_width} cells, and line {line} has {}",
                names.len()
            ))
            .with_remedy("Remove the title, or put cells with a separator in quotes."));
        }
        remarks.push(Remark::Warning(format!("the lines above the header in line {line} were left out")));
    }
    let table = Table::new(names, options, separator)
        .map_err(|fault| fault.context(format!("the header in line {line}")))?;
    let has = |name: &str| table.has_records && table.names.iter().any(|other| other == name);
    if has("offset") && !has("value_encoding") {
        remarks.push(Remark::Warning(
            "without the column value_encoding, tombstones and binary data of an export are not restored"
                .to_owned(),
        ));
    }
    // An export has no totals, whatever its keys and values are.
    let is_export = has("offset") || has("value_encoding");
    if !is_export && !options.keep_totals {
        totals::check(&rows, table.names.len(), remarks)?;
    }
    let ignored = if has("value_decoded") { IGNORED } else { "" };
    let meaning = if table.has_records { "a record" } else { "a JSON object" };
    let names = table.names.join(", ");
    remarks.push(Remark::Reading(format!(
        "CSV with the separator {}; each row is {meaning} with {names}{ignored}",
        QuotedChar(separator)
    )));
    let count = rows.len() as u64;
    let size = text.len() as u64;
    let entry = |(index, (line, cells)): (u64, Row)| {
        let record = table.record(cells).map_err(|fault| fault.context(format!("line {line}")))?;
        Ok(Entry { line, position: size * index / count, content: Ok(Content::Record(record)) })
    };
    (1..).zip(rows).map(entry).collect()
}

/// The separator that a first line like `sep=;` names, or else the one that divides the most rows equally.
fn separator(text: &str) -> (char, bool) {
    if let Some(named) = text.strip_prefix("sep=").and_then(|rest| rest.chars().next()) {
        return (named, true);
    }
    let score = |separator: &char| {
        // A wrong quote further down is reported when the file is read.
        let sample = [SAMPLE, 2, 1]
            .into_iter()
            .find_map(|limit| rows(text, *separator, limit).ok())
            .unwrap_or_default();
        let (count, width) = usual_width(&sample);
        if width > 1 { (count, width) } else { (0, 0) }
    };
    (['|', '\t', ';', ','].into_iter().max_by_key(score).unwrap_or(','), false)
}

/// Number of rows with the most frequent number of cells, and that number.
fn usual_width(rows: &[Row]) -> (usize, usize) {
    let widths =
        || rows.iter().take(SAMPLE).filter(|(_, cells)| used(cells) > 0).map(|(_, cells)| cells.len());
    widths().map(|width| (widths().filter(|other| *other == width).count(), width)).max().unwrap_or_default()
}

/// Number of cells without the empty ones at the end.
fn used(cells: &[String]) -> usize {
    cells.iter().rposition(|cell| !cell.is_empty()).map_or(0, |last| last + 1)
}

/// Rows above the header are titles, which fill at most half of the columns.
fn header_row(rows: &[Row]) -> Option<usize> {
    let usual = usual_width(rows).1;
    let width = rows.iter().take(SAMPLE).map(|(_, cells)| used(cells).min(usual)).max()?;
    let filled = |cells: &[String]| cells.iter().filter(|cell| !cell.is_empty()).count();
    Some(rows.iter().position(|(_, cells)| cells.len() >= width && filled(cells) * 2 > width).unwrap_or(0))
}

impl<'a> Table<'a> {
    fn new(mut names: Vec<String>, options: &'a Options, separator: char) -> Result<Table<'a>> {
        names.truncate(used(&names));
        let mut seen = std::collections::HashSet::new();
        for (place, name) in (1..).zip(&names) {
            let cause = match name {
                _ if name.is_empty() => format!("column {place} has no name"),
                _ if !seen.insert(name) => format!("two columns are named {name}"),
                _ if number(name).is_some() && place == 1 => format!("{name} is a number"),
                _ => continue,
            };
            return Err(
                Fault::invalid(cause).with_remedy("The first row must have the names of the columns.")
            );
        }
        if let Some(absent) =
            options.key_column.iter().chain(&options.numbers).find(|name| !names.contains(name))
        {
            return Err(Fault::invalid(format!("no column is named {absent}"))
                .with_remedy(format!("The columns are {}.", names.join(", "))));
        }
        let lower: Vec<String> = names.iter().map(|name| name.to_lowercase()).collect();
        let has_records = lower.iter().all(|name| FIELDS.contains(&name.as_str()))
            && lower.iter().any(|name| name == "value")
            && (lower.len() == 1 || lower.iter().any(|name| name == "key" || name == "value_encoding"))
            && options.key_column.is_none()
            && options.numbers.is_empty();
        Ok(Table {
            names: if has_records { lower } else { names },
            options,
            has_records,
            has_semicolons: separator == ';',
        })
    }

    /// The row in the form of a JSON line.
    fn record(&self, cells: Vec<String>) -> Result<Document> {
        if cells.len() < self.names.len() || used(&cells) > self.names.len() {
            return Err(Fault::invalid(format!(
                "the row has {} cells, and the header {}",
                cells.len(),
                self.names.len()
            )));
        }
        if cells.starts_with(&self.names) {
            return Err(Fault::invalid("the row repeats the header"));
        }
        let cells: Vec<(String, String)> = self.names.iter().cloned().zip(cells).collect();
        if self.has_records { of_fields(cells) } else { self.of_columns(cells) }
    }

    fn of_columns(&self, cells: Vec<(String, String)>) -> Result<Document> {
        let key = cells
            .iter()
            .find(|(name, cell)| Some(name) == self.options.key_column.as_ref() && !cell.is_empty());
        let key = key.map_or(Document::Null, |(_, cell)| Document::String(cell.clone()));
        let member = |(name, cell): (String, String)| match self.options.numbers.contains(&name) {
            false => Ok((name, Document::String(cell))),
            true if cell.is_empty() => Ok((name, Document::Null)),
            true if self.has_semicolons && may_be_thousands(&cell) => Err(Fault::invalid(format!(
                "the point in {} in column {name} may separate thousands or decimals",
                Quoted(&cell)
            ))
            .with_remedy("Remove separators of thousands, or separate the cells with commas.")),
            true => match number(&cell) {
                Some(number) => Ok((name, number)),
                None => Err(Fault::invalid(format!(
                    "{} in column {name} is not a number like 1234.5",
                    Quoted(&cell)
                ))),
            },
        };
        let value = Document::Object(cells.into_iter().map(member).collect::<Result<_>>()?);
        Ok(Document::Object(vec![("key".into(), key), ("value".into(), value)]))
    }
}

/// Whether a number looks like `1.000`.
fn may_be_thousands(text: &str) -> bool {
    let (whole, rest) = text.trim().trim_start_matches('-').split_once('.').unwrap_or_default();
    (1..=3).contains(&whole.len())
        && !whole.starts_with('0')
        && rest.len() == 3
        && rest.bytes().all(|byte| byte.is_ascii_digit())
}

fn number(text: &str) -> Option<Document> {
    Document::parse(text).ok().filter(|json| matches!(json, Document::Number(_)))
}

/// An empty value is no tombstone, unless its encoding is `null`.
fn of_fields(cells: Vec<(String, String)>) -> Result<Document> {
    let has = |wanted: &str, text: &str| cells.iter().any(|(name, cell)| name == wanted && cell == text);
    let is_tombstone = has("value_encoding", "null") && has("value", "");
    let has_key = has("key_encoding", "text");
    let mut members = Vec::new();
    for (name, cell) in cells {
        let json = match name.as_str() {
            "value" if is_tombstone => Document::Null,
            "value_encoding" if is_tombstone => continue,
            _ if cell.is_empty() && name != "value" && !(name == "key" && has_key) => continue,
            "headers" => Document::parse_relaxed(&cell)
                .map_err(|cause| Fault::invalid(cause).context("the headers"))?,
            _ => Document::String(cell),
        };
        members.push((name, json));
    }
    Ok(Document::Object(members))
}
