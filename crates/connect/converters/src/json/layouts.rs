//! The keys of objects without a schema, in the order of Java's `HashMap`.
//!
//! Most objects of a topic have the same few lists of names. So each thread remembers some, and their keys are neither decoded,
//! allocated nor sorted again.

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;

use klamm_connect_api::Value;
use klamm_connect_api::data::in_hash_order;

use super::node::Node;

const KNOWN_MAX: usize = 61;
/// An object whose names are longer than this is not remembered.
const NAMES_BYTES_MAX: usize = 16 << 10;

thread_local! {
    /// A layout replaces another one whose names have the same hash.
    static KNOWN: RefCell<[Option<Rc<Layout>>; KNOWN_MAX]> = const { RefCell::new([const { None }; KNOWN_MAX]) };
}

pub(super) struct Layout {
    /// The names as the text has them, one after the other and with their quotation marks.
    names: Vec<u8>,
    /// The different keys, in their order in the map.
    pub keys: Vec<Arc<str>>,
    /// For each member of the object, the position of its key.
    pub positions: Vec<usize>,
}

impl Layout {
    pub fn of(object: Node<'_>) -> Rc<Layout> {
        let mix = |hash: usize, (name, _): (Node<'_>, _)| {
            let name = name.source();
            hash.wrapping_mul(31).wrapping_add(name.len() + usize::from(name[name.len() / 2]))
        };
        let slot = object.members().fold(0, mix) % KNOWN_MAX;
        KNOWN.with_borrow_mut(|known| {
            if let Some(layout) = known[slot].as_ref().filter(|layout| layout.fits(object)) {
                return layout.clone();
            }
            let layout = Rc::new(Layout::new(object));
            if layout.names.len() <= NAMES_BYTES_MAX {
                known[slot] = Some(layout.clone());
            }
            layout
        })
    }

    fn new(object: Node<'_>) -> Layout {
        let texts: Vec<_> = object.members().map(|(name, _)| name.text().unwrap_or_default()).collect();
        let entries = in_hash_order(texts.iter().map(|text| (Value::from(&**text), Value::Null)).collect());
        let keys: Vec<Arc<str>> = entries.iter().filter_map(|(key, _)| key.as_str()).map(Arc::from).collect();
        let by_text: HashMap<&str, usize> = keys.iter().map(Arc::as_ref).zip(0..).collect();
        let positions = texts.iter().map(|text| by_text[&**text]).collect();
        let names = object.members().flat_map(|(name, _)| name.source()).copied().collect();
        Layout { names, keys, positions }
    }

    fn fits(&self, object: Node<'_>) -> bool {
        let rest =
            object.members().try_fold(&self.names[..], |rest, (name, _)| rest.strip_prefix(name.source()));
        rest.is_some_and(<[u8]>::is_empty)
    }
}

#[cfg(test)]
mod tests {
    use super::super::schemaless::{read_in_order, schemaless};
    use super::super::tokens::Tokens;
    use super::*;

    /// All but the last have the same hash, so each finds the layout of the one before it.
    #[test]
    fn an_object_never_gets_the_keys_of_a_similar_one() {
        let texts = [
            r#"{"abc":1,"xyz":2}"#,
            r#"{"abc":3,"xyz":4}"#,
            r#"{"abd":5,"xyz":6}"#,
            r#"{"a":1,"\u0061":2,"b":3}"#,
        ];
        for text in texts {
            let mut tokens = Tokens::default();
            let bytes = text.as_bytes();
            let root = Node { bytes, tokens: tokens.scan(bytes, None).unwrap() };
            let Ok(Value::Map(entries)) = read_in_order(text) else { panic!("{text}") };
            assert_eq!(schemaless(root), Ok(Value::Map(in_hash_order(entries))), "{text}");
        }
    }
}
