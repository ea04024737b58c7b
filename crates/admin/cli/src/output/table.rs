//! Columns that are aligned by their width on a terminal.

use super::cell::Cell;
use super::terminal::Tone;

const GAP: &str = "  ";
/// Maximum width to which a column is padded. A longer cell shifts only the rest of its own row.
const WIDTH_MAX: usize = 80;

/// The cells of a column, from the top.
pub(super) type Column = Vec<Cell>;

/// Adds columns to a table of a [`Page`](super::Page).
pub struct Table<'a, T> {
    pub(super) rows: Vec<T>,
    pub(super) columns: &'a mut Vec<Column>,
    pub(super) is_wide: bool,
}

impl<T: Copy> Table<'_, T> {
    /// The heading is in capitals, with `-` between words, so that `awk` can split the lines.
    pub fn column<C: Into<Cell>>(&mut self, heading: &str, cell: impl Fn(T) -> C) -> &mut Self {
        add_column(self.columns, heading, self.rows.len(), &|row| cell(self.rows[row]).into());
        self
    }

    pub fn column_if<C: Into<Cell>>(
        &mut self,
        is_shown: bool,
        heading: &str,
        cell: impl Fn(T) -> C,
    ) -> &mut Self {
        if is_shown { self.column(heading, cell) } else { self }
    }

    /// A column that only `-o wide` shows.
    pub fn wide<C: Into<Cell>>(&mut self, heading: &str, cell: impl Fn(T) -> C) -> &mut Self {
        self.column_if(self.is_wide, heading, cell)
    }
}

fn add_column(columns: &mut Vec<Column>, heading: &str, rows: usize, cell: &dyn Fn(usize) -> Cell) {
    let mut column = vec![Cell::text(heading).tone(Tone::Heading)];
    column.extend((0..rows).map(cell));
    columns.push(column);
}

pub(super) fn render(columns: &[Column], has_colour: bool) -> String {
    let mut lines = vec![String::new(); columns.first().map_or(0, Vec::len)];
    let spaces = " ".repeat(WIDTH_MAX);
    for column in columns {
        let width = column.iter().map(Cell::width).filter(|width| *width <= WIDTH_MAX).max().unwrap_or(0);
        let is_right = column.iter().any(|cell| cell.is_number);
        for (line, cell) in lines.iter_mut().zip(column) {
            let padding = &spaces[..width.saturating_sub(cell.width())];
            let text = cell.tone.paint(&cell.text, has_colour);
            line.extend(if is_right { [padding, &*text, GAP] } else { [&*text, padding, GAP] });
        }
    }
    lines.iter().flat_map(|line| [line.trim_end_matches(' '), "\n"]).collect()
}
