//! Names and texts in SQL. Neither can contain a zero byte: a connection refuses such a statement.

/// A name in double quotes.
pub fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// A string constant of SQL, whatever `standard_conforming_strings` is. Replication commands have no `E'...'`, and
/// need only doubled quotes; so use this for them only with texts without a backslash.
pub fn quote_literal(text: &str) -> String {
    let prefix = if text.contains('\\') { "E" } else { "" };
    format!("{prefix}'{}'", text.replace('\\', "\\\\").replace('\'', "''"))
}
