//! What is known about the values that a writer may produce at one place.

use serde_json::Value;

use crate::json::graph::Graph;
use crate::json::node::{Id, Node, TypeSet};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Written<'a> {
    /// Subschemas of the writer that all apply, sorted. Without any, everything may be written.
    pub ids: Vec<Id>,
    pub types: TypeSet,
    /// One value of an `enum`, with its text, if only that is considered.
    pub value: Option<(&'a str, &'a Value)>,
}

impl<'a> Written<'a> {
    pub fn anything() -> Written<'a> {
        Written { ids: Vec::new(), types: TypeSet::ALL, value: None }
    }

    /// The subset of the values that is also valid for `more`.
    pub fn and(&self, graph: &Graph, more: impl IntoIterator<Item = Id>) -> Written<'a> {
        let ids = graph.closure(self.ids.iter().copied().chain(more));
        Written { types: self.types & graph.types(&ids), ids, value: self.value }
    }

    pub fn only(&self, types: TypeSet) -> Written<'a> {
        Written { types: self.types & types, ..self.clone() }
    }

    pub fn nodes(&self, graph: &'a Graph) -> impl Iterator<Item = &'a Node> {
        self.ids.iter().map(|&id| &graph[id])
    }
}
