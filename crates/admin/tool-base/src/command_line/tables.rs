//! Tables with a tab after each column (Kafka: `ToolsUtils.prettyPrintTable`).

use std::io::{self, Write};

/// Writes a line with the headers, and one for each row.
///
/// # Errors
/// Writing fails.
pub fn write(headers: &[&str], rows: &[Vec<String>], out: &mut dyn Write) -> io::Result<()> {
    let width = |column: usize, header: &str| {
        let cells = rows.iter().map(|row| row[column].chars().count());
        cells.chain([header.len()]).max().unwrap_or_default()
    };
    let widths: Vec<usize> =
        headers.iter().enumerate().map(|(column, header)| width(column, header)).collect();
    let mut line = |cells: &mut dyn Iterator<Item = &str>| {
        let cells: String = cells.zip(&widths).map(|(cell, &width)| format!("{cell:<width$}\t")).collect();
        writeln!(out, "{cells}")
    };
    line(&mut headers.iter().copied())?;
    rows.iter().try_for_each(|row| line(&mut row.iter().map(String::as_str)))
}
