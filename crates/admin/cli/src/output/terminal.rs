//! Colour, and text that a terminal shows instead of acting on it.

use std::borrow::Cow;
use std::io::{self, IsTerminal, Write};

use serde::Serialize;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tone {
    #[default]
    Plain,
    Heading,
    Dim,
    Good,
    Warning,
    Bad,
}

impl Tone {
    pub fn paint(self, text: &str, has_colour: bool) -> Cow<'_, str> {
        let code = match self {
            _ if !has_colour || text.is_empty() => return text.into(),
            Tone::Plain => return text.into(),
            Tone::Heading => 1,
            Tone::Dim => 2,
            Tone::Bad => 31,
            Tone::Good => 32,
            Tone::Warning => 33,
        };
        format!("\x1b[{code}m{text}\x1b[0m").into()
    }
}

pub fn has_colour(stream: &impl IsTerminal) -> bool {
    stream.is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
        && std::env::var_os("TERM").is_none_or(|name| name != "dumb")
}

/// Control characters, line separators, and characters that change the direction of the text.
fn is_active(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The text as one line, with escapes such as `\n` and `\u{1b}`.
pub fn escaped(text: &str) -> Cow<'_, str> {
    replace(text, is_active, |c| c.escape_default().to_string())
}

/// Escapes the text as [`escaped`] does, but keeps line ends and tabs.
pub fn escaped_lines(text: &str) -> Cow<'_, str> {
    replace(text, |c| is_active(c) && c != '\n' && c != '\t', |c| c.escape_default().to_string())
}

/// Also escapes the active characters that JSON allows.
pub fn escaped_json(json: &str) -> Cow<'_, str> {
    replace(json, |c| is_active(c) && c != '\n', |c| format!("\\u{:04x}", u32::from(c)))
}

/// A serializable value behind a `dyn` reference, so that the functions which print it are not generic.
pub trait Json {
    fn to_indented(&self) -> serde_json::Result<String>;
}

impl<T: Serialize> Json for T {
    fn to_indented(&self) -> serde_json::Result<String> {
        serde_json::to_string_pretty(self)
    }
}

/// Indented JSON with a line end.
pub fn json(value: &dyn Json) -> io::Result<String> {
    Ok(escaped_json(&value.to_indented()?).into_owned() + "\n")
}

/// Hides the user and the password in a URL.
pub fn without_login(text: &str) -> String {
    match (text.split_once("://"), text.rsplit_once('@')) {
        (Some((scheme, _)), Some((_, host))) => format!("{scheme}://[hidden]@{host}"),
        _ => text.to_owned(),
    }
}

fn replace(text: &str, is_replaced: fn(char) -> bool, escape: fn(char) -> String) -> Cow<'_, str> {
    // An indexed loop over the usual characters is quick even without optimisation.
    let bytes = text.as_bytes();
    let mut plain = 0;
    while plain < bytes.len()
        && (matches!(bytes[plain], b' '..=b'~') || (bytes[plain] == b'\n' && !is_replaced('\n')))
    {
        plain += 1;
    }
    if plain == bytes.len() || !text[plain..].contains(is_replaced) {
        return text.into();
    }
    let mut replaced = String::with_capacity(text.len());
    text.chars().for_each(|c| if is_replaced(c) { replaced += &escape(c) } else { replaced.push(c) });
    replaced.into()
}

/// Writes to standard output, as it is.
pub fn print(text: impl AsRef<[u8]>) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(text.as_ref())?;
    stdout.flush()
}

/// Writes `label: text` to standard error.
pub fn notify(tone: Tone, label: &str, text: &str) {
    let label = tone.paint(label, has_colour(&io::stderr()));
    print_error(&format!("{label}: {}\n", escaped_lines(text)));
}

pub fn notify_json(value: &dyn Json) {
    print_error(&json(value).unwrap_or_default());
}

/// A failure is ignored, since there is no other place to report it.
pub(super) fn print_error(text: &str) {
    let _ = io::stderr().write_all(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn active_characters_are_escaped() {
        let text = "é\n\x1b[2J\u{9b}\u{202e}";
        assert_eq!(escaped(text), r"é\n\u{1b}[2J\u{9b}\u{202e}");
        assert_eq!(escaped_lines(text), "é\n\\u{1b}[2J\\u{9b}\\u{202e}");
        let json = json(&text).unwrap();
        assert!(!json.trim_end().contains(is_active), "{json}");
        assert_eq!(serde_json::from_str::<String>(&json).unwrap(), text);
    }
}
