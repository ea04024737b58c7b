//! Prints records as they arrive.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};
use std::sync::LazyLock;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_record_operations::content::decode::{Decoded, Decoder, FormatChoice, Part};
use klamm_record_operations::files::{csv, lines};
use klamm_time::{DatePattern, Zone};

use super::flags::Consume;
use super::template::{Piece, Template};
use crate::exit::{Done, Exit};
use crate::output::{self, Format, Progress, Tone, escaped};

pub struct Printer {
    style: Style,
    is_terminal: bool,
    has_colour: bool,
    /// The parts that a template prints as bytes.
    raw: Vec<Part>,
    has_warned: bool,
    /// Number of records until the limit.
    pub left: usize,
    pub progress: Progress,
}

enum Style {
    Line { has_headers: bool },
    Json,
    Csv,
    Template(Template),
}

impl Printer {
    pub fn new(flags: &Consume, format: Format) -> Result<Printer, Exit> {
        let style = match (format, flags.format.clone()) {
            (Format::Table, None) if flags.csv => Style::Csv,
            _ if flags.csv => return Err(Exit::Usage("--csv replaces --output; give only one".into())),
            (Format::Json, _) if flags.columns.is_some() => {
                return Err(Exit::Usage("JSON has whole records; use --csv with --columns".into()));
            }
            (Format::Table, Some(template)) => Style::Template(template),
            (_, Some(_)) => return Err(Exit::Usage("--format replaces --output; give only one".into())),
            (Format::Name, None) => {
                return Err(Exit::Usage("records have no names; try --format '%k\\n'".into()));
            }
            (Format::Json, None) => Style::Json,
            (format, None) => Style::Line { has_headers: format == Format::Wide },
        };
        let is_terminal = io::stdout().is_terminal();
        let has_colour = output::has_colour(&io::stdout());
        let choices = [(Part::Key, flags.key_format), (Part::Value, flags.value_format)].into_iter();
        let raw =
            choices.filter(|(_, choice)| choice.is_none() && !is_terminal).map(|(part, _)| part).collect();
        let left = flags.selection.limit.unwrap_or(usize::MAX);
        Ok(Printer {
            style,
            is_terminal,
            has_colour,
            raw,
            has_warned: false,
            left,
            progress: Progress::start(),
        })
    }

    /// Prints what comes before the first record.
    pub fn begin(&self, decoder: &Decoder) -> Done {
        if matches!(self.style, Style::Csv) {
            output::print(csv::header(&decoder.columns))?;
        }
        Ok(())
    }

    /// Prints records up to the limit.
    pub async fn print(&mut self, records: &[ConsumedRecord], decoder: &Decoder) -> Done {
        let records = &records[..records.len().min(self.left)];
        let mut out = Vec::new();
        for record in records {
            match &self.style {
                Style::Line { has_headers } => self.line(record, decoder, *has_headers, &mut out).await?,
                Style::Json => self.json(record, decoder, &mut out).await,
                Style::Csv => {
                    let mut row = String::new();
                    csv::write(record, decoder, &mut row).await;
                    self.text(
                        if self.is_terminal { row.replace("\r\n", "\n") } else { row }.as_str(),
                        &mut out,
                    )?;
                }
                Style::Template(Template(pieces)) => {
                    for piece in pieces {
                        self.piece(*piece, record, decoder, &mut out).await?;
                    }
                }
            }
        }
        if self.is_terminal && !out.is_empty() {
            self.progress.clear();
        }
        if let Some(first) = records.first().filter(|_| !self.has_warned) {
            self.warn_of_format(first, decoder).await;
        }
        self.left -= records.len();
        Ok(output::print(out)?)
    }

    /// Says once why data is printed in hex although it may have a schema.
    async fn warn_of_format(&mut self, record: &ConsumedRecord, decoder: &Decoder) {
        let is_raw = matches!(self.style, Style::Template(_)) && self.raw.contains(&Part::Value);
        if !is_raw && let Some(note) = decoder.decode(record, Part::Value).await.and_then(|it| it.note) {
            self.progress.clear();
            output::notify(
                Tone::Dim,
                "note",
                &format!("offset {} of {}: {note}", record.offset, record.partition),
            );
            self.has_warned = true;
        }
    }

    async fn line(
        &self,
        record: &ConsumedRecord,
        decoder: &Decoder,
        has_headers: bool,
        out: &mut Vec<u8>,
    ) -> io::Result<()> {
        let place = format!("{}  {}:{}", time(record), record.partition.partition, record.offset);
        out.extend(Tone::Dim.paint(&place, self.has_colour).as_bytes());
        for (name, cell) in decoder.columns.names().zip(decoder.cells(record).await) {
            let name = format!("{}=", escaped(name));
            write!(
                out,
                "  {}{}",
                Tone::Dim.paint(&name, self.has_colour),
                escaped(cell.as_deref().unwrap_or("null"))
            )?;
        }
        let parts = [(Part::Key, Tone::Heading), (Part::Value, Tone::Plain)];
        for (part, tone) in parts.into_iter().filter(|_| decoder.columns.is_empty()) {
            let decoded = decoder.decode(record, part).await;
            let (text, tone) = decoded.as_ref().map_or(("null".into(), Tone::Dim), |it| (it.text(), tone));
            write!(out, "  {}", tone.paint(&escaped(&text), self.has_colour))?;
        }
        if has_headers && !record.headers.is_empty() {
            write!(out, "  {}", Tone::Dim.paint(&escaped(&headers(record)), self.has_colour))?;
        }
        writeln!(out)
    }

    async fn json(&self, record: &ConsumedRecord, decoder: &Decoder, out: &mut Vec<u8>) {
        let mut line = String::new();
        lines::write(record, decoder, &mut line).await;
        let line = if self.is_terminal { output::escaped_json(&line) } else { Cow::from(&line) };
        out.extend(line.as_bytes());
    }

    async fn piece(
        &self,
        piece: Piece,
        record: &ConsumedRecord,
        decoder: &Decoder,
        out: &mut Vec<u8>,
    ) -> io::Result<()> {
        let size = |part: Part| part.of(record).map_or(-1, |bytes| bytes.len() as i64);
        match piece {
            Piece::Literal(character) => write!(out, "{character}"),
            Piece::Topic => write!(out, "{}", record.partition.topic),
            Piece::Partition => write!(out, "{}", record.partition.partition),
            Piece::Offset => write!(out, "{}", record.offset),
            Piece::Timestamp => write!(out, "{}", record.timestamp_ms),
            Piece::Time => write!(out, "{}", time(record)),
            Piece::KeySize => write!(out, "{}", size(Part::Key)),
            Piece::ValueSize => write!(out, "{}", size(Part::Value)),
            Piece::Headers => self.text(&headers(record), out),
            Piece::Key => self.part(Part::Key, record, decoder, out).await,
            Piece::Value => self.part(Part::Value, record, decoder, out).await,
        }
    }

    /// Null is printed as nothing.
    async fn part(
        &self,
        part: Part,
        record: &ConsumedRecord,
        decoder: &Decoder,
        out: &mut Vec<u8>,
    ) -> io::Result<()> {
        if self.raw.contains(&part) {
            return part.of(record).map_or(Ok(()), |bytes| out.write_all(bytes));
        }
        decoder.decode(record, part).await.map_or(Ok(()), |decoded| self.text(&decoded.text(), out))
    }

    fn text(&self, text: &str, out: &mut Vec<u8>) -> io::Result<()> {
        out.write_all(if self.is_terminal { output::escaped_lines(text) } else { text.into() }.as_bytes())
    }
}

fn time(record: &ConsumedRecord) -> String {
    if record.timestamp_ms < 0 {
        return "-".into();
    }
    static PATTERN: LazyLock<DatePattern> =
        LazyLock::new(|| DatePattern::constant("yyyy-MM-dd'T'HH:mm:ss.SSS"));
    Zone::system().format(&PATTERN, record.timestamp_ms)
}

fn headers(record: &ConsumedRecord) -> String {
    let text = |bytes: &[u8]| Decoded::without_schema(bytes, FormatChoice::Auto).text().into_owned();
    let headers = record.headers.iter().map(|(name, value)| match value {
        Some(value) => format!("{}={}", text(name), text(value)),
        None => text(name),
    });
    headers.collect::<Vec<_>>().join(",")
}
