//! The block mappings of YAML. A value is only read when it is needed, so all others may use any syntax.

use super::scalar;

pub struct Line<'a> {
    number: usize,
    text: &'a str,
}

impl Line<'_> {
    pub fn separates_documents(&self) -> bool {
        matches!(scalar::without_comment(self.text), "---" | "...")
    }
}

pub fn lines(text: &str) -> Vec<Line<'_>> {
    text.lines().zip(1..).map(|(text, number)| Line { number, text }).collect()
}

/// A key with the text of its value.
pub struct Entry<'a> {
    pub key: String,
    line: &'a Line<'a>,
    /// What follows the colon in the key's line.
    rest: &'a str,
    below: &'a [Line<'a>],
}

impl<'a> Entry<'a> {
    pub fn entries(&self) -> Result<Vec<Entry<'a>>, String> {
        match scalar::without_comment(self.rest) {
            "" | "{}" => mapping(self.below),
            _ => Err(self.fault("must have each of its keys on a line of its own")),
        }
    }

    pub fn text(&self) -> Result<String, String> {
        let below = Vec::from_iter(self.below.iter().map(|line| line.text));
        scalar::read(self.rest, &below, scalar::indent(self.line.text)).map_err(|cause| self.fault(cause))
    }

    pub fn fault(&self, cause: &str) -> String {
        format!("line {}: {} {cause}", self.line.number, self.key)
    }
}

pub fn mapping<'a>(lines: &'a [Line<'a>]) -> Result<Vec<Entry<'a>>, String> {
    let Some(first) = lines.iter().position(|line| !scalar::is_blank(line.text)) else {
        return Ok(Vec::new());
    };
    let depth = scalar::indent(lines[first].text);
    // The items of a list may be as deep as their key.
    let is_below = |text: &str| {
        scalar::is_blank(text) || scalar::indent(text) > depth || text.split_whitespace().next() == Some("-")
    };
    let mut entries = Vec::new();
    for group in lines[first..].chunk_by(|_, next| is_below(next.text)) {
        let line = &group[0];
        if scalar::indent(line.text) != depth || line.text[depth..].starts_with('\t') {
            return Err(format!("line {}: the indentation differs from that of the other keys", line.number));
        }
        let Some((key, rest)) = split_key(&line.text[depth..]) else {
            return Err(format!(
                "line {}: expected KEY: VALUE; a template must be rendered first",
                line.number
            ));
        };
        entries.push(Entry { key, line, rest, below: &group[1..] });
    }
    Ok(entries)
}

fn split_key(text: &str) -> Option<(String, &str)> {
    let (key, rest) = scalar::split_pair(text)?;
    let key = scalar::read(key, &[], 0).ok()?;
    Some((key, rest.trim_start()))
}
