//! The scalars of YAML: plain, quoted, and blocks. Numbers and booleans keep their text.

use std::iter::once;
use std::str::Chars;

/// The error continues a sentence that begins with the key.
type Read<T> = Result<T, &'static str>;

const NOT_TEXT: &str =
    "is not plain text; quote it, and write a list with commas. Anchors and templates are not read";
const BAD_ESCAPE: &str = "has an unknown escape; use single quotes, or double the backslash";
const BAD_INDENT: &str = "is followed by a line with a wrong indentation";

pub fn indent(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

/// Whether a line has at most a comment.
pub fn is_blank(line: &str) -> bool {
    without_comment(line).is_empty()
}

pub fn without_comment(line: &str) -> &str {
    let mut marks = line.match_indices('#').map(|(at, _)| at);
    let end = marks.find(|&at| at == 0 || line[..at].ends_with([' ', '\t']));
    line[..end.unwrap_or(line.len())].trim_end()
}

/// Divides a line at the colon that ends a key.
pub fn split_pair(line: &str) -> Option<(&str, &str)> {
    let mut pairs = line.match_indices(':').map(|(at, _)| (&line[..at], &line[at + 1..]));
    pairs.find(|(_, rest)| rest.is_empty() || rest.starts_with([' ', '\t']))
}

/// `first` is the rest of the key's line, and `depth` the indentation of the key.
pub fn read(first: &str, below: &[&str], depth: usize) -> Read<String> {
    if first.starts_with(['|', '>']) {
        return block(without_comment(first), below, depth);
    }
    let lines = once(first).chain(below.iter().copied()).skip_while(|line| is_blank(line));
    let text = Vec::from_iter(lines.map(str::trim)).join("\n");
    match text.chars().next() {
        Some(quote @ ('"' | '\'')) => quoted(&text[1..], quote),
        Some('[' | '{' | '&' | '*' | '!' | '|' | '>') => Err(NOT_TEXT),
        _ => plain(&text),
    }
}

fn plain(text: &str) -> Read<String> {
    let lines = Vec::from_iter(text.lines().map(without_comment));
    if text.starts_with("- ") || lines.iter().any(|line| split_pair(line).is_some()) {
        return Err(NOT_TEXT);
    }
    let value = folded(&lines);
    if matches!(value.as_str(), "" | "~" | "null" | "Null" | "NULL") {
        return Err("has no value; write \"\" for an empty one");
    }
    Ok(value)
}

/// `text` begins after the opening quote, and its lines are trimmed.
fn quoted(text: &str, quote: char) -> Read<String> {
    let mut value = String::new();
    let mut chars = text.chars();
    while let Some(next) = chars.next() {
        let rest = chars.as_str();
        match next {
            '\'' if quote == '\'' && rest.starts_with('\'') => value.extend(chars.next()),
            '\\' if quote == '"' => value.extend(escaped(&mut chars)?),
            '\n' if rest.starts_with('\n') => {
                let after = rest.trim_start_matches('\n');
                value.push_str(&rest[..rest.len() - after.len()]);
                chars = after.chars();
            }
            '\n' => value.push(' '),
            _ if next != quote => value.push(next),
            _ if rest.lines().all(is_blank) => return Ok(value),
            _ => return Err("has text after its closing quote"),
        }
    }
    Err("has no closing quote")
}

/// Reads what follows a backslash. An escaped line break stands for nothing.
fn escaped(chars: &mut Chars<'_>) -> Read<Option<char>> {
    let length = match chars.next() {
        Some('\n') => return Ok(None),
        Some('n') => return Ok(Some('\n')),
        Some('r') => return Ok(Some('\r')),
        Some('t') => return Ok(Some('\t')),
        Some(same @ ('"' | '\\' | '/' | ' ')) => return Ok(Some(same)),
        Some('x') => 2,
        Some('u') => 4,
        Some('U') => 8,
        _ => return Err(BAD_ESCAPE),
    };
    let digits: String = chars.take(length).collect();
    let code = u32::from_str_radix(&digits, 16).map_err(|_| BAD_ESCAPE)?;
    char::from_u32(code).map(Some).ok_or(BAD_ESCAPE)
}

fn block(header: &str, below: &[&str], depth: usize) -> Read<String> {
    if !matches!(header, "|" | "|-" | ">" | ">-") {
        return Err("must begin its block with |, |-, > or >-");
    }
    let first = below.iter().find(|line| !line.trim().is_empty());
    let margin = first.map_or(0, |line| indent(line)).max(depth + 1);
    let length = below.iter().take_while(|line| line.trim().is_empty() || indent(line) >= margin).count();
    let (content, after) = below.split_at(length);
    if !after.iter().all(|line| is_blank(line)) {
        return Err(BAD_INDENT);
    }
    let lines = Vec::from_iter(content.iter().map(|line| line.get(margin..).unwrap_or_default()));
    let text = if header.starts_with('|') { lines.join("\n") } else { folded(&lines) };
    let text = text.trim_end_matches('\n');
    let end = if header.ends_with('-') || text.is_empty() { "" } else { "\n" };
    Ok(format!("{text}{end}"))
}

/// Joins lines with spaces. Empty lines become line breaks, and indented lines keep theirs.
fn folded(lines: &[&str]) -> String {
    let mut text = String::new();
    let mut empty_lines = 0;
    let mut was_indented = false;
    for line in lines {
        if line.is_empty() {
            empty_lines += 1;
            continue;
        }
        let is_indented = line.starts_with([' ', '\t']);
        if !text.is_empty() && (is_indented || was_indented) {
            text.push('\n');
        } else if !text.is_empty() && empty_lines == 0 {
            text.push(' ');
        }
        text.push_str(&"\n".repeat(empty_lines));
        text.push_str(line);
        empty_lines = 0;
        was_indented = is_indented;
    }
    text
}
