//! Reads the XML of S3 and STS: elements, text, entities, CDATA and comments. Attributes and prefixes of names are
//! skipped, and document type declarations refused.

const DEPTH_MAX: usize = 16;
/// Maximum number of elements. A listing of 1,000 objects has about 10,000.
const ELEMENTS_MAX: usize = 100_000;

#[derive(Debug, Default)]
pub struct Element {
    pub name: String,
    text: String,
    children: Vec<Element>,
}

impl Element {
    /// The root of a document; `None` if the document is malformed, incomplete or beyond the limits.
    pub fn parse(bytes: &[u8]) -> Option<Element> {
        let mut rest = str::from_utf8(bytes).ok()?;
        let mut open: Vec<Element> = Vec::new();
        for _ in 0..2 * ELEMENTS_MAX {
            let (text, markup) = rest.split_once('<')?;
            if let Some(parent) = open.last_mut() {
                unescape(text, &mut parent.text)?;
            }
            let has_ended;
            (rest, has_ended) = read_markup(markup, &mut open)?;
            if has_ended {
                let element = open.pop()?;
                match open.last_mut() {
                    Some(parent) => parent.children.push(element),
                    None => return Some(element),
                }
            }
        }
        None
    }

    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Element> {
        self.children.iter().filter(move |child| child.name == name)
    }

    pub fn child(&self, name: &str) -> Option<&Element> {
        self.children.iter().find(|child| child.name == name)
    }

    /// The text of the first child with this name, unless it is empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.child(name).map(|child| child.text.as_str()).filter(|text| !text.is_empty())
    }
}

/// Reads what follows a `<`. Returns the text after it, and whether the innermost open element has ended.
fn read_markup<'a>(markup: &'a str, open: &mut Vec<Element>) -> Option<(&'a str, bool)> {
    for (begin, end) in [("?", "?>"), ("!--", "-->")] {
        if let Some(skipped) = markup.strip_prefix(begin) {
            return Some((skipped.split_once(end)?.1, false));
        }
    }
    if let Some(declaration) = markup.strip_prefix('!') {
        let (text, rest) = declaration.strip_prefix("[CDATA[")?.split_once("]]>")?;
        open.last_mut()?.text.push_str(text);
        return Some((rest, false));
    }
    let (tag, rest) = split_tag(markup)?;
    if let Some(name) = tag.strip_prefix('/') {
        return (open.last()?.name == local_name(name)?).then_some((rest, true));
    }
    open.push(Element { name: local_name(tag.trim_end_matches('/'))?.to_owned(), ..Element::default() });
    (open.len() <= DEPTH_MAX).then_some((rest, tag.ends_with('/')))
}

/// Splits at the first `>` outside the values of attributes.
fn split_tag(markup: &str) -> Option<(&str, &str)> {
    let mut quote = None;
    for (at, byte) in markup.bytes().enumerate() {
        match (quote, byte) {
            (None, b'>') => return Some((&markup[..at], &markup[at + 1..])),
            (None, b'"' | b'\'') => quote = Some(byte),
            _ if quote == Some(byte) => quote = None,
            _ => {}
        }
    }
    None
}

fn local_name(tag: &str) -> Option<&str> {
    tag.split_ascii_whitespace().next()?.rsplit(':').next()
}

fn unescape(mut text: &str, plain: &mut String) -> Option<()> {
    while let Some((before, entity)) = text.split_once('&') {
        let name;
        (name, text) = entity.split_once(';')?;
        plain.push_str(before);
        plain.push(match name {
            "amp" => '&',
            "lt" => '<',
            "gt" => '>',
            "quot" => '"',
            "apos" => '\'',
            _ => char::from_u32(match name.strip_prefix("#x") {
                Some(digits) => u32::from_str_radix(digits, 16).ok()?,
                None => name.strip_prefix('#')?.parse().ok()?,
            })?,
        });
    }
    plain.push_str(text);
    Some(())
}

/// The text as the content of an element.
pub fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

#[cfg(test)]
mod tests {
    use super::*;

    const DOCUMENT: &str = "\n<?xml version=\"1.0\"?> \n <s:a b='>' c=\"'/\"><!-- <x> --><k>1</k><e/><e />\
                            <k >&lt;&amp;amp;&#34;&#xE9;<![CDATA[<&]]> </k ></s:a>";

    #[test]
    fn elements_and_their_text_are_read() {
        let root = Element::parse(DOCUMENT.as_bytes()).expect("well-formed");
        assert_eq!((root.name.as_str(), root.text("k"), root.text("e")), ("a", Some("1"), None));
        assert_eq!(root.all("k").map(|k| k.text.as_str()).collect::<Vec<_>>(), ["1", "<&amp;\"é<& "]);
        assert_eq!(root.all("e").count(), 2);
    }

    #[test]
    fn incomplete_malformed_and_huge_documents_are_refused() {
        for len in 0..DOCUMENT.len() {
            assert!(Element::parse(&DOCUMENT.as_bytes()[..len]).is_none(), "{len}");
        }
        let deep = "<a>".repeat(17) + &"</a>".repeat(17);
        let wide = format!("<a>{}</a>", "<b></b>".repeat(ELEMENTS_MAX));
        let entities = ["<a>&b;</a>", "<a>&</a>", "<a>&#xD800;</a>", "<!DOCTYPE a><a/>"];
        for text in ["<a></b>", "</a>", "<></>", &deep, &wide].into_iter().chain(entities) {
            assert!(Element::parse(text.as_bytes()).is_none(), "{text:.40}");
        }
    }
}
