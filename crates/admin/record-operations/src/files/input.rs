//! Detects what a file is, and splits it into the entries that become records.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use klamm_operations::{Fault, Result};
use klamm_schema::Document;

use super::entry::IGNORED;
pub use super::entry::{Content, Entry, InputKind, Options, Remark};
use super::lines::FIELDS;
use super::table;

const BUFFER_BYTES: usize = 256 << 10;
/// Maximum size of an input that is read at once: CSV, UTF-16, and JSON that is not one record per line.
const WHOLE_BYTES_MAX: u64 = 1 << 30;
/// Maximum number of entries that are returned together.
const GROUP: usize = 4096;

pub struct Entries {
    pub remarks: Vec<Remark>,
    pub is_table: bool,
    reader: BufReader<Box<dyn Read + Send>>,
    /// Entries that were read ahead.
    ready: std::vec::IntoIter<Entry>,
    is_json: bool,
    line: u64,
    position: u64,
}

impl Entries {
    /// Waits for the first line that is not empty.
    ///
    /// # Errors
    /// The input cannot be read, or it is not clear what it is.
    pub fn open(input: Box<dyn Read + Send>, options: &Options) -> Result<Entries> {
        let reader = BufReader::with_capacity(BUFFER_BYTES, input);
        let ready = Vec::new().into_iter();
        let mut entries = Entries {
            remarks: Vec::new(),
            reader,
            ready,
            is_table: false,
            is_json: false,
            line: 0,
            position: 0,
        };
        let ready = match options.kind {
            Some(InputKind::Whole) => {
                let value = entries.rest(Vec::new())?;
                vec![Entry { line: 1, position: value.len() as u64, content: Ok(Content::Value(value)) }]
            }
            _ => entries.begin(options)?,
        };
        Ok(Entries { ready: ready.into_iter(), ..entries })
    }

    /// As many entries as are available without waiting, but at least one line. `None` at the end.
    ///
    /// # Errors
    /// The input cannot be read.
    pub fn available(&mut self) -> Result<Option<Vec<Entry>>> {
        let mut entries: Vec<Entry> = self.ready.by_ref().take(GROUP).collect();
        while entries.is_empty() || (entries.len() < GROUP && self.reader.buffer().contains(&b'\n')) {
            let Some(line) = self.next_line()? else { return Ok(None) };
            entries.extend(self.entry(line));
        }
        Ok(Some(entries))
    }

    fn begin(&mut self, options: &Options) -> Result<Vec<Entry>> {
        self.decode()?;
        let mut start = Vec::new();
        let first = loop {
            let Some(line) = self.next_line()? else { return Ok(Vec::new()) };
            start.extend_from_slice(&line);
            if !matches!(&line[..], b"\n" | b"\r\n") {
                break line;
            }
        };
        let text = String::from_utf8_lossy(&first).trim().to_owned();
        let has_columns = options.key_column.is_some() || !options.numbers.is_empty();
        let is_export = text
            .replace('"', "")
            .replace([';', '\t'], ",")
            .starts_with("partition,offset,timestamp,key,value,headers,");
        if options.kind.map_or(has_columns || is_export, |kind| kind == InputKind::Csv) {
            self.is_table = true;
            return table::read(&self.text(start)?, options, &mut self.remarks);
        }
        if has_columns {
            return Err(Fault::invalid("only CSV has columns"));
        }
        let json = Document::parse_relaxed(text.trim_end_matches(',')).ok();
        let is_array =
            json.as_ref().and_then(Document::items).and_then(<[_]>::first).is_some_and(is_exported);
        let dense = text.replace(' ', "");
        let is_cut = dense.starts_with("[{") || (dense.starts_with("{\"") && dense.ends_with(','));
        let is_open = matches!(&*dense, "{" | "[") || (is_cut && json.is_none());
        match options.kind {
            Some(InputKind::Json) if text.starts_with('[') || is_open => return self.documents(start, true),
            None if is_open || is_array => return self.documents(start, false),
            None => self.detect(json.as_ref()),
            Some(kind) => self.is_json = kind == InputKind::Json,
        }
        Ok(Vec::from_iter(self.entry(first)))
    }

    /// Removes a byte-order mark, and converts UTF-16.
    fn decode(&mut self) -> Result<()> {
        let unit: fn([u8; 2]) -> u16 = match self.reader.fill_buf().map_err(unreadable)? {
            [0xff, 0xfe, ..] => u16::from_le_bytes,
            [0xfe, 0xff, ..] => u16::from_be_bytes,
            [0xef, 0xbb, 0xbf, ..] => {
                self.reader.consume(3);
                return Ok(());
            }
            _ => return Ok(()),
        };
        let bytes = self.rest(Vec::new())?;
        let (pairs, odd) = bytes[2..].as_chunks();
        let text = String::from_utf16(&Vec::from_iter(pairs.iter().copied().map(unit)))
            .ok()
            .filter(|_| odd.is_empty());
        let text =
            text.ok_or_else(|| Fault::invalid("the input begins like UTF-16, but is not valid UTF-16"))?;
        self.reader = BufReader::new(Box::new(Cursor::new(text)));
        self.remarks.push(Remark::Utf16);
        Ok(())
    }

    fn detect(&mut self, first: Option<&Document>) {
        let Some(first) = first else { return };
        self.is_json = is_exported(first);
        let has = |name| first.get(name).is_some();
        if self.is_json {
            self.remarks.push(Remark::Reading(format!(
                "exported records{}",
                if has("value_decoded") { IGNORED } else { "" }
            )));
        } else if (has("key") || has("offset")) && (has("value") || has("value_decoded") || has("partition"))
        {
            self.remarks.push(Remark::Warning(
                "the first line looks like a record, but each whole line becomes a value; choose the input `json` to read keys and values from the lines, or `lines`".to_owned(),
            ));
        }
    }

    /// JSON values that may have several lines each, and the items of arrays.
    fn documents(&mut self, start: Vec<u8>, is_chosen: bool) -> Result<Vec<Entry>> {
        let text = self.text(start)?;
        let mut entries = Vec::new();
        let mut line = 1;
        let mut counted = 0;
        for object in objects(&text)? {
            line += text[counted..object.start].matches('\n').count() as u64;
            counted = object.start;
            let position = object.end as u64;
            entries.push(Entry { line, position, content: record(&text[object]) });
        }
        let is_export = matches!(entries.first(), Some(Entry { content: Ok(Content::Record(first)), .. }) if is_exported(first));
        if !is_chosen && !is_export {
            return Err(Fault::invalid("the input is JSON over several lines, and not exported records")
                .with_remedy("Choose the input `whole` for one value, `json` for records with keys and values, or `lines`."));
        }
        self.remarks.push(Remark::Reading("records in JSON".to_owned()));
        Ok(entries)
    }

    fn next_line(&mut self) -> Result<Option<Vec<u8>>> {
        let mut line = Vec::new();
        let length = self.reader.read_until(b'\n', &mut line).map_err(unreadable)?;
        self.line += 1;
        self.position += length as u64;
        Ok((length > 0).then_some(line))
    }

    /// `None` for an empty line.
    fn entry(&self, mut line: Vec<u8>) -> Option<Entry> {
        line.pop_if(|last| *last == b'\n');
        line.pop_if(|last| *last == b'\r');
        let content = match self.is_json {
            _ if line.is_empty() => return None,
            true if line.trim_ascii().is_empty() => return None,
            true => {
                str::from_utf8(&line).map_err(|_| Fault::invalid("the line is not UTF-8")).and_then(record)
            }
            false => Ok(Content::Value(line)),
        };
        Some(Entry { line: self.line, position: self.position, content })
    }

    fn rest(&mut self, mut bytes: Vec<u8>) -> Result<Vec<u8>> {
        match self.reader.by_ref().take(WHOLE_BYTES_MAX).read_to_end(&mut bytes).map_err(unreadable)? as u64 {
            WHOLE_BYTES_MAX => Err(Fault::invalid("the input has 1 GiB or more")
                .with_remedy("Split it, or use JSON lines in UTF-8.")),
            _ => Ok(bytes),
        }
    }

    fn text(&mut self, start: Vec<u8>) -> Result<String> {
        let bytes = self.rest(start)?;
        // UTF-16 without a byte-order mark may be valid UTF-8, with a zero in every second byte.
        let zero = bytes.iter().take(2).position(|byte| *byte == 0);
        let Some(wrong) = zero.or_else(|| str::from_utf8(&bytes).err().map(|error| error.valid_up_to()))
        else {
            return String::from_utf8(bytes).map_err(Fault::invalid);
        };
        let line = bytes[..wrong].split(|byte| *byte == b'\n').count();
        Err(Fault::invalid(format!("line {line} is not UTF-8"))
            .with_remedy("Save the file as UTF-8, or as UTF-16 with a byte-order mark."))
    }
}

fn record(text: &str) -> Result<Content> {
    Document::parse_relaxed(text.trim_end().trim_end_matches(','))
        .map(Content::Record)
        .map_err(Fault::invalid)
}

/// Whether the JSON is a line of an export, from which a script may have removed some fields.
fn is_exported(json: &Document) -> bool {
    let count = |names: &[&str]| names.iter().filter(|name| json.get(name).is_some()).count();
    let places = count(&["topic", "partition", "offset", "timestamp", "headers"]);
    let is_known = json.members().unwrap_or_default().iter().all(|(name, _)| FIELDS.contains(&name.as_str()));
    let has_text = matches!(json.get("value"), Some(Document::String(_) | Document::Null));
    let has_value = has_text || count(&["value", "offset"]) == 2;
    let marks = places + 2 * count(&["key"]) + 4 * count(&["key_encoding", "value_encoding"]);
    places == 5 || (is_known && has_value && marks >= 4)
}

/// The outermost objects. Between them may be only commas and the brackets of arrays.
fn objects(text: &str) -> Result<Vec<std::ops::Range<usize>>> {
    let mut objects = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    let mut is_in_string = false;
    let mut is_escaped = false;
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' if is_in_string => is_escaped = true,
            b'"' if depth > 0 => is_in_string = !is_in_string,
            _ if is_in_string => {}
            b'{' => {
                if depth == 0 {
                    start = at;
                }
                depth += 1;
            }
            b'}' if depth > 0 => {
                depth -= 1;
                objects.extend((depth == 0).then_some(start..at + 1));
            }
            _ if depth > 0 || byte.is_ascii_whitespace() || b"[],".contains(&byte) => {}
            _ => {
                start = at;
                depth = 1;
                break;
            }
        }
    }
    let line = text[..start].split('\n').count();
    let fault = || {
        Fault::invalid(format!("line {line} does not begin a complete JSON object"))
            .with_remedy("Choose the input `whole` for one value, or `lines`.")
    };
    if depth == 0 { Ok(objects) } else { Err(fault()) }
}

fn unreadable(error: io::Error) -> Fault {
    Fault::invalid(format!("cannot read the input: {error}"))
}
