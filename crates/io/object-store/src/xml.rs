//! A document of a store or of STS as a tree of limited size. Attributes and prefixes of names are skipped, and document
//! type declarations refused.

use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::Event;

const DEPTH_MAX: usize = 16;
/// Maximum number of tags, texts and entities. A listing of 1,000 objects has up to 50,000.
const EVENTS_MAX: usize = 1_000_000;

#[derive(Debug, Default)]
pub struct Element {
    pub name: String,
    text: String,
    children: Vec<Element>,
}

impl Element {
    /// The root of a document; `None` if the document is malformed, incomplete or beyond the limits.
    pub fn parse(bytes: &[u8]) -> Option<Element> {
        let mut reader = Reader::from_str(str::from_utf8(bytes).ok()?);
        reader.config_mut().expand_empty_elements = true;
        let mut open: Vec<Element> = Vec::new();
        for _ in 0..EVENTS_MAX {
            match reader.read_event().ok()? {
                Event::Start(tag) if open.len() < DEPTH_MAX && !tag.is_empty() => {
                    open.push(Element { name: tag.local_name().as_ref().to_owned(), ..Element::default() })
                }
                Event::End(_) => {
                    let element = open.pop()?;
                    match open.last_mut() {
                        Some(parent) => parent.children.push(element),
                        None => return Some(element),
                    }
                }
                Event::Text(text) if !open.is_empty() => open.last_mut()?.text.push_str(&text),
                Event::CData(text) => open.last_mut()?.text.push_str(&text),
                Event::GeneralRef(entity) => match entity.resolve_char_ref().ok()? {
                    Some(char) => open.last_mut()?.text.push(char),
                    None => open.last_mut()?.text.push_str(resolve_xml_entity(&entity)?),
                },
                Event::Text(_) | Event::Comment(_) | Event::Decl(_) | Event::PI(_) => {}
                _ => return None,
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
        let wide = format!("<a>{}</a>", "<b></b>".repeat(EVENTS_MAX / 2));
        let entities = ["<a>&b;</a>", "<a>&</a>", "<a>&#xD800;</a>", "<!DOCTYPE a><a/>"];
        for text in ["<a></b>", "</a>", "<></>", &deep, &wide].into_iter().chain(entities) {
            assert!(Element::parse(text.as_bytes()).is_none(), "{text:.40}");
        }
    }
}
