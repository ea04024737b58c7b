//! Builds mappings and texts from the events of the YAML parser. The library's own tree would turn the password `007` into 7.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::str::Chars;

use yaml_rust2::parser::{Event, Parser};
use yaml_rust2::scanner::TScalarStyle;

const DEPTH_MAX: usize = 64;

/// Clones share their content, so aliases cannot multiply the memory.
#[derive(Clone)]
enum Node {
    Text(Rc<str>),
    Mapping(Rc<[Entry]>),
    /// A list, or null.
    Other,
}

/// A key with its value.
#[derive(Clone)]
pub struct Entry {
    pub key: Rc<str>,
    line: usize,
    value: Node,
}

impl Entry {
    pub fn entries(&self) -> Result<&[Entry], String> {
        match &self.value {
            Node::Mapping(entries) => Ok(entries),
            _ => Err(self.fault("must have keys with values")),
        }
    }

    pub fn text(&self) -> Result<String, String> {
        match &self.value {
            Node::Text(text) => Ok(text.to_string()),
            _ => Err(self.fault("must be one text, number or boolean; a template must be rendered first")),
        }
    }

    pub fn fault(&self, cause: &str) -> String {
        format!("line {}: {} {cause}", self.line, self.key)
    }
}

/// The documents that are mappings.
pub fn documents(text: &str) -> Result<Vec<Rc<[Entry]>>, String> {
    let mut reader = Reader { parser: Parser::new_from_str(text), anchors: BTreeMap::new(), line: 0 };
    let mut documents = Vec::new();
    while let Some(node) = reader.node(0)? {
        if let Node::Mapping(entries) = node {
            documents.push(entries);
        }
    }
    Ok(documents)
}

struct Reader<'a> {
    parser: Parser<Chars<'a>>,
    anchors: BTreeMap<usize, Node>,
    /// The line of the last event.
    line: usize,
}

impl Reader<'_> {
    /// The next value; `None` at the end of a mapping, a list or the text.
    fn node(&mut self, depth: usize) -> Result<Option<Node>, String> {
        if depth > DEPTH_MAX {
            return Err(format!("line {}: the YAML has more than {DEPTH_MAX} levels", self.line));
        }
        let (node, anchor) = loop {
            break match self.event()? {
                Event::Nothing | Event::StreamStart | Event::DocumentStart | Event::DocumentEnd => continue,
                Event::StreamEnd | Event::SequenceEnd | Event::MappingEnd => return Ok(None),
                Event::Alias(anchor) => (self.anchors.get(&anchor).cloned().unwrap_or(Node::Other), anchor),
                Event::Scalar(text, TScalarStyle::Plain, anchor, _) if is_null(&text) => {
                    (Node::Other, anchor)
                }
                Event::Scalar(text, _, anchor, _) => (Node::Text(text.into()), anchor),
                Event::MappingStart(anchor, _) => (self.mapping(depth + 1)?, anchor),
                Event::SequenceStart(anchor, _) => {
                    while self.node(depth + 1)?.is_some() {}
                    (Node::Other, anchor)
                }
            };
        };
        self.anchors.insert(anchor, node.clone());
        Ok(Some(node))
    }

    fn mapping(&mut self, depth: usize) -> Result<Node, String> {
        let mut entries = Vec::new();
        while let Some(key) = self.node(depth)? {
            let line = self.line;
            let Node::Text(key) = key else {
                return Err(format!("line {line}: a key must be a text; a template must be rendered first"));
            };
            entries.push(Entry { key, line, value: self.node(depth)?.unwrap_or(Node::Other) });
        }
        Ok(Node::Mapping(entries.into()))
    }

    fn event(&mut self) -> Result<Event, String> {
        let (event, marker) = self
            .parser
            .next_token()
            .map_err(|error| format!("line {}: {}", error.marker().line(), error.info()))?;
        self.line = marker.line();
        Ok(event)
    }
}

fn is_null(plain: &str) -> bool {
    matches!(plain, "" | "~" | "null" | "Null" | "NULL")
}
