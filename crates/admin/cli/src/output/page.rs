//! The result of a command, for people.

use std::fmt::Display;
use std::io;

use clap::ValueEnum;
use klamm_operations::brokers::ask::Missing;

use super::cell::Cell;
use super::table::{self, Column, Table};
use super::terminal::{self, Tone, escaped_lines};

const PARAGRAPH_WIDTH: usize = 80;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    #[default]
    Table,
    Wide,
    Json,
    Name,
}

enum Block {
    Gap,
    Text(String, Tone),
    Fields(Vec<(String, Cell)>),
    Table(Vec<Column>),
}

/// Sections, fields, tables and lines. All text is escaped.
#[derive(Default)]
pub struct Page {
    blocks: Vec<Block>,
    names: Option<Vec<Cell>>,
    notices: Vec<(Tone, &'static str, String)>,
    is_wide: bool,
    is_dry_run: bool,
    has_failed: bool,
}

impl Page {
    pub(crate) fn new(format: Format, is_dry_run: bool) -> Page {
        Page { is_wide: format == Format::Wide, is_dry_run, ..Page::default() }
    }

    pub fn is_wide(&self) -> bool {
        self.is_wide
    }

    pub fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    /// Chooses between words such as `Created` and `Would create`.
    pub fn tense<'a>(&self, applied: &'a str, dry_run: &'a str) -> &'a str {
        if self.is_dry_run { dry_run } else { applied }
    }

    /// An empty line, unless the page is empty.
    pub fn gap(&mut self) -> &mut Page {
        self.blocks.extend((!self.blocks.is_empty()).then_some(Block::Gap));
        self
    }

    pub fn section(&mut self, title: impl Display) -> &mut Page {
        self.gap().toned_line(Tone::Heading, title)
    }

    pub fn line(&mut self, text: impl Display) -> &mut Page {
        self.toned_line(Tone::Plain, text)
    }

    pub fn toned_line(&mut self, tone: Tone, text: impl Display) -> &mut Page {
        self.blocks.push(Block::Text(Cell::text(text).text, tone));
        self
    }

    /// Text of several lines, such as a schema.
    pub fn text(&mut self, text: &str) -> &mut Page {
        let text = escaped_lines(&text.trim_end().replace("\r\n", "\n")).into_owned();
        self.blocks.push(Block::Text(text, Tone::Plain));
        self
    }

    /// Sentences, in lines of limited length.
    pub fn paragraph(&mut self, text: &str) -> &mut Page {
        let mut line = String::new();
        for word in text.split_whitespace() {
            let is_in_command = line.matches('`').count() % 2 == 1;
            if !line.is_empty() && !is_in_command && line.len() + word.len() > PARAGRAPH_WIDTH {
                self.line(std::mem::take(&mut line).trim_end());
            }
            line.extend([word, " "]);
        }
        self.line(line.trim_end())
    }

    /// `Label  value`. Consecutive fields are aligned.
    pub fn field(&mut self, label: &str, value: impl Into<Cell>) -> &mut Page {
        self.add_field(label, value.into())
    }

    fn add_field(&mut self, label: &str, value: Cell) -> &mut Page {
        let field = (label.to_owned(), Cell { is_number: false, ..value });
        match self.blocks.last_mut() {
            Some(Block::Fields(fields)) => fields.push(field),
            _ => self.blocks.push(Block::Fields(vec![field])),
        }
        self
    }

    /// A table with a row for each item. Without items it is not printed; add a [`Page::note`].
    pub fn table<T: Copy>(&mut self, items: impl IntoIterator<Item = T>) -> Table<'_, T> {
        self.blocks.push(Block::Table(Vec::new()));
        let Some(Block::Table(columns)) = self.blocks.last_mut() else { unreachable!("a table was added") };
        Table { rows: items.into_iter().collect(), columns, is_wide: self.is_wide }
    }

    /// What `-o name` prints. Otherwise it prints the first column of the first table, or the first field if that is above.
    pub fn names(&mut self, names: impl IntoIterator<Item: Display>) -> &mut Page {
        self.names = Some(names.into_iter().map(Cell::text).collect());
        self
    }

    /// A remark on standard error, only next to tables.
    pub fn note(&mut self, text: impl Display) -> &mut Page {
        self.notice(Tone::Dim, "note", text)
    }

    /// A warning on standard error in all formats, such as that the result is partial.
    pub fn warn(&mut self, text: impl Display) -> &mut Page {
        self.notice(Tone::Warning, "warning", text)
    }

    /// A warning for each part of the result that could not be read.
    pub fn missing(&mut self, parts: &[Missing]) -> &mut Page {
        parts
            .iter()
            .fold(self, |page, part| page.warn(format_args!("cannot read {}: {}", part.what, part.fault)))
    }

    /// An error on standard error in all formats. The page is printed, and the exit status is 1.
    pub fn fail(&mut self, text: impl Display) -> &mut Page {
        self.has_failed = true;
        self.notice(Tone::Bad, "error", text)
    }

    pub fn warn_all(&mut self, texts: impl IntoIterator<Item: Display>) -> &mut Page {
        texts.into_iter().fold(self, Page::warn)
    }

    fn notice(&mut self, tone: Tone, label: &'static str, text: impl Display) -> &mut Page {
        self.notices.push((tone, label, text.to_string()));
        self
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed
    }

    pub(crate) fn render(&self, has_colour: bool) -> String {
        self.blocks.iter().map(|block| block.render(has_colour)).collect()
    }

    pub(crate) fn render_names(&self) -> String {
        let names = self.names.as_deref().or_else(|| self.blocks.iter().find_map(Block::names));
        names.unwrap_or_default().iter().flat_map(|name| [&*name.text, "\n"]).collect()
    }

    pub(crate) fn print_notices(&self, format: Format) {
        let has_notes = matches!(format, Format::Table | Format::Wide);
        let notices = self.notices.iter().filter(|(tone, ..)| has_notes || *tone != Tone::Dim);
        notices.for_each(|(tone, label, text)| terminal::notify(*tone, label, text));
    }

    /// Prints the page on standard error, where questions are asked.
    pub(crate) fn print_preview(&self) {
        terminal::print_error(&self.render(terminal::has_colour(&io::stderr())));
        self.print_notices(Format::Table);
    }
}

impl Block {
    fn render(&self, has_colour: bool) -> String {
        match self {
            Block::Gap => "\n".to_owned(),
            Block::Text(text, tone) => format!("{}\n", tone.paint(text, has_colour)),
            Block::Fields(fields) => {
                let cells =
                    |(label, value): &(String, Cell)| (Cell::text(label).tone(Tone::Dim), value.clone());
                let (labels, values) = fields.iter().map(cells).unzip();
                table::render(&[labels, values], has_colour)
            }
            Block::Table(columns) if columns.iter().all(|column| column.len() == 1) => String::new(),
            Block::Table(columns) => table::render(columns, has_colour),
        }
    }

    fn names(&self) -> Option<&[Cell]> {
        match self {
            Block::Fields(fields) => fields.first().map(|(_, value)| std::slice::from_ref(value)),
            Block::Table(columns) => columns.first()?.get(1..),
            Block::Gap | Block::Text(..) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_by_their_width_on_a_terminal() {
        let mut page = Page::new(Format::Table, false);
        page.table([("注文", Some(1200)), ("a\nb", None)])
            .column("NAME", |row| row.0)
            .column("LAG", |row| row.1)
            .wide("ID", |_| "hidden");
        page.section("More").field("Id", 7).field("Internal", false);
        let expected = "NAME   LAG\n注文  1200\na\\nb     -\n\nMore\nId        7\nInternal  no\n";
        assert_eq!(page.render(false), expected);
        assert_eq!(page.render_names(), "注文\na\\nb\n");
    }
}
