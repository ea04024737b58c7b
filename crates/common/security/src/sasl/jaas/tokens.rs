//! Splits JAAS text into tokens, as Java's `StreamTokenizer` does. Words may contain more characters than in Java.

/// Where and why JAAS text is invalid. It quotes nothing, because any word may be a part of a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what} (line {line}, column {column})")]
pub struct SyntaxFault {
    /// Number of the line, counted from 1.
    pub line: usize,
    pub column: usize,
    pub what: &'static str,
}

#[derive(PartialEq, Eq)]
pub enum Token {
    /// A word, or the text between quotation marks.
    Text(String),
    Symbol(char),
    End,
}

pub struct Tokens<'a> {
    text: &'a str,
    rest: &'a str,
    /// Offset of the last token.
    start: usize,
}

impl<'a> Tokens<'a> {
    pub fn new(text: &'a str) -> Tokens<'a> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        Tokens { text, rest: text, start: 0 }
    }

    /// A fault at the last token.
    pub fn fault(&self, what: &'static str) -> SyntaxFault {
        let before = &self.text[..self.start];
        let line_start = before.rfind('\n').map_or(0, |at| at + 1);
        let line = before.matches('\n').count() + 1;
        let column = before[line_start..].chars().count() + 1;
        SyntaxFault { line, column, what }
    }

    pub fn next(&mut self) -> Result<Token, SyntaxFault> {
        self.skip_spaces_and_comments();
        self.start = self.text.len() - self.rest.len();
        match self.rest.chars().next() {
            None => Ok(Token::End),
            Some(quote @ ('"' | '\'')) => self.quoted(quote).map(Token::Text),
            Some(symbol @ ('=' | ';' | '{' | '}')) => {
                self.rest = &self.rest[1..];
                Ok(Token::Symbol(symbol))
            }
            Some(_) => Ok(Token::Text(self.word().to_owned())),
        }
    }

    fn skip_spaces_and_comments(&mut self) {
        loop {
            self.rest = self.rest.trim_start_matches(|c| c <= ' ');
            let end = match self.rest.get(..2) {
                Some("//") => "\n",
                Some("/*") => "*/",
                _ => return,
            };
            self.rest = self.rest[2..].split_once(end).map_or("", |(_, rest)| rest);
        }
    }

    fn word(&mut self) -> &'a str {
        let rest = self.rest;
        let ends = |&(at, c): &(usize, char)| {
            c <= ' ' || "=;{}\"'".contains(c) || matches!(rest.get(at..at + 2), Some("//" | "/*"))
        };
        let (word, after) = rest.split_at(rest.char_indices().find(ends).map_or(rest.len(), |(at, _)| at));
        self.rest = after;
        word
    }

    fn quoted(&mut self, quote: char) -> Result<String, SyntaxFault> {
        let mut chars = self.rest[1..].chars();
        let mut text = String::new();
        loop {
            let c = match chars.next() {
                Some(c) if c == quote => break,
                Some('\\') => escaped(&mut chars),
                Some('\n' | '\r') => None,
                other => other,
            };
            text.push(c.ok_or_else(|| self.fault("a quotation mark is not closed"))?);
        }
        self.rest = chars.as_str();
        Ok(text)
    }
}

/// The character that follows a backslash.
fn escaped(chars: &mut std::str::Chars<'_>) -> Option<char> {
    Some(match chars.next()? {
        'a' => '\u{7}',
        'b' => '\u{8}',
        'f' => '\u{c}',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\u{b}',
        first @ '0'..='7' => {
            let mut code = first.to_digit(8)?;
            for _ in 0..if first <= '3' { 2 } else { 1 } {
                let Some(digit) = chars.clone().next().and_then(|c| c.to_digit(8)) else { break };
                chars.next();
                code = code * 8 + digit;
            }
            char::from_u32(code)?
        }
        other => other,
    })
}
