//! Long lists: search, order and pages.

use std::cmp::Ordering;

pub use klamm_base::sorting::natural;
use schemars::JsonSchema;
use serde::Serialize;

/// A part of a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "{T}Page")]
pub struct Page<T> {
    /// Number of items that match, on all pages.
    pub total: usize,
    pub items: Vec<T>,
}

impl<T> Page<T> {
    pub fn map<U>(self, convert: impl FnMut(T) -> U) -> Page<U> {
        Page { total: self.total, items: self.items.into_iter().map(convert).collect() }
    }
}

/// Declares the query of a list: `search`, `sort`, `descending`, `offset`, `limit`, and the fields in braces. All are
/// optional. It is a macro because serde cannot refuse unknown fields next to a flattened struct.
#[macro_export]
macro_rules! list_query {
    ($(#[$meta:meta])* pub struct $name:ident sorted by $sort:ty { $($fields:tt)* }) => {
        $(#[$meta])*
        #[derive(Clone, Debug, Default, PartialEq, serde::Deserialize, schemars::JsonSchema)]
        #[serde(default, deny_unknown_fields)]
        pub struct $name {
            /// Words that must all occur, in upper or lower case.
            pub search: String,
            pub sort: $sort,
            pub descending: bool,
            /// Number of items to skip.
            pub offset: usize,
            /// Maximum number of items. Default: all.
            pub limit: Option<usize>,
            $($fields)*
        }

        impl $name {
            pub fn window(&self) -> $crate::page::Window {
                $crate::page::Window { descending: self.descending, offset: self.offset, limit: self.limit }
            }
        }
    };
}

/// The direction of a list, and the part of it to return.
#[derive(Clone, Copy, Debug, Default)]
pub struct Window {
    pub descending: bool,
    pub offset: usize,
    pub limit: Option<usize>,
}

impl Window {
    /// Sorts the items and returns one page. Equal items keep their order in both directions.
    pub fn page<T>(
        self,
        items: impl IntoIterator<Item = T>,
        compare: impl Fn(&T, &T) -> Ordering,
    ) -> Page<T> {
        let mut items: Vec<T> = items.into_iter().collect();
        items.sort_by(|a, b| if self.descending { compare(b, a) } else { compare(a, b) });
        let total = items.len();
        let items = items.into_iter().skip(self.offset).take(self.limit.unwrap_or(total));
        Page { total, items: items.collect() }
    }
}

/// The words in a search box.
pub struct Search(Vec<String>);

impl Search {
    pub fn new(text: &str) -> Search {
        Search(text.split_whitespace().map(str::to_lowercase).collect())
    }

    /// Whether each word occurs in one of the texts, in upper or lower case.
    pub fn matches(&self, texts: &[&str]) -> bool {
        self.0.iter().all(|word| texts.iter().any(|text| text.to_lowercase().contains(word)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_word_must_occur() {
        assert!(Search::new(" EU  ord ").matches(&["Orders", "eu-west"]));
        assert!(!Search::new("eu pay").matches(&["orders.eu"]));
        assert!(Search::new("").matches(&[]));
    }

    #[test]
    fn equal_items_keep_their_order() {
        let items = [("a", 1), ("b", 2), ("c", 1), ("d", 2)];
        let page = |descending, offset, limit| {
            Window { descending, offset, limit }.page(items, |a, b| a.1.cmp(&b.1)).map(|item| item.0)
        };
        assert_eq!(page(false, 0, None).items, ["a", "c", "b", "d"]);
        assert_eq!(page(true, 1, Some(2)), Page { total: 4, items: vec!["d", "a"] });
        assert_eq!(page(true, usize::MAX, Some(usize::MAX)), Page { total: 4, items: Vec::new() });
    }
}
