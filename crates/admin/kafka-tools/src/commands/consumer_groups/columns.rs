//! Tables that are given as columns, for `kafka-share-groups` and `kafka-streams-groups`.

use super::tables::{NAME_WIDTH, line, widest};

#[derive(Clone, Copy)]
pub struct Column {
    header: &'static str,
    width: usize,
    /// It is as wide as its widest cell, if that is more.
    grows: bool,
    is_shown: bool,
}

impl Column {
    /// The width 0 is no padding.
    pub fn fixed(header: &'static str, width: usize) -> Column {
        Column { header, width, grows: false, is_shown: true }
    }

    pub fn at_least(header: &'static str, width: usize) -> Column {
        Column { grows: true, ..Column::fixed(header, width) }
    }

    pub fn name(header: &'static str) -> Column {
        Column::at_least(header, NAME_WIDTH)
    }

    pub fn only_if(self, is_shown: bool) -> Column {
        Column { is_shown, ..self }
    }
}

/// The header and the rows, each with a line end. A row also has cells for the columns that are not shown.
pub fn table(columns: &[Column], rows: Vec<Vec<String>>) -> String {
    let shown = Vec::from_iter(columns.iter().enumerate().filter(|(_, column)| column.is_shown));
    let width = |&(index, column): &(usize, &Column)| {
        widest(column.width, rows.iter().filter(|_| column.grows).map(|row| row[index].as_str()))
    };
    let widths = Vec::from_iter(shown.iter().map(width));
    let mut text = line(&Vec::from_iter(shown.iter().map(|(_, column)| column.header)), &widths) + "\n";
    for row in &rows {
        text += &line(&Vec::from_iter(shown.iter().map(|(index, _)| row[*index].as_str())), &widths);
        text.push('\n');
    }
    text
}
