//! All subschemas that a schema uses, with their references resolved.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::ops::Index;
use std::sync::Arc;

use referencing::{Draft, Error as ReferencingError, Registry, Uri};
use serde_json::Value;

use super::keywords::Keywords;
use super::node::{CONJUNCTIONS, IN_PLACE, Id, Node, TypeSet};
use super::sources::{BASE, Sources, unresolved};
use crate::fault::SchemaFault;

/// Maximum number of nested subschemas for one value. Validation needs stack for each.
const CHAIN_MAX: usize = 100;

/// The schema `true`.
pub(super) const ANY: Id = 0;
pub(super) const ROOT: Id = 1;

#[derive(Debug)]
pub(super) struct Graph {
    pub nodes: Vec<Node>,
    pub with_default: HashSet<Id>,
    /// Subschemas for bytes of Kafka Connect, whose decimals are strings or numbers.
    pub of_bytes: HashSet<Id>,
    /// The greatest number of nested subschemas that apply to one value.
    pub longest_chain: usize,
}

impl Index<Id> for Graph {
    type Output = Node;

    fn index(&self, id: Id) -> &Node {
        &self.nodes[id]
    }
}

impl Graph {
    pub fn new(sources: &Sources, registry: &Registry<'_>) -> Result<Graph, SchemaFault> {
        let mut graph = Graph {
            nodes: vec![Node::default()],
            with_default: HashSet::new(),
            of_bytes: HashSet::new(),
            longest_chain: 0,
        };
        graph.read(sources, registry).map_err(unresolved)?;
        let mut lengths = vec![None; graph.nodes.len()];
        for id in 0..graph.nodes.len() {
            graph.longest_chain = graph.longest_chain.max(graph.chain(id, 0, &mut lengths)?);
        }
        Ok(graph)
    }

    fn read(&mut self, sources: &Sources, registry: &Registry<'_>) -> Result<(), ReferencingError> {
        let mut reader = Reader { registry, ids: HashMap::new(), places: Vec::new() };
        let base = Arc::new(referencing::uri::from_str(BASE)?);
        reader.inner(
            &Place { keywords: Keywords { schema: &sources.root, draft: sources.draft }, base },
            &sources.root,
        )?;
        while let Some(place) = reader.places.get(self.nodes.len() - ROOT).cloned() {
            self.with_default.extend(place.keywords.schema.get("default").map(|_| self.nodes.len()));
            self.of_bytes
                .extend((place.keywords.schema["connect.type"] == "bytes").then_some(self.nodes.len()));
            self.nodes.push(reader.node(&place)?);
        }
        Ok(())
    }

    /// In `lengths`, 0 marks the nodes on the way to this one.
    fn chain(&self, id: Id, depth: usize, lengths: &mut [Option<usize>]) -> Result<usize, SchemaFault> {
        let mut length = lengths[id].unwrap_or(1);
        if length == 0 {
            return Err(SchemaFault(
                "a $ref leads back to itself without passing a property or an item".into(),
            ));
        }
        if depth + length > CHAIN_MAX {
            return Err(SchemaFault(format!("more than {CHAIN_MAX} nested subschemas apply to one value")));
        }
        if lengths[id].is_none() {
            lengths[id] = Some(0);
            for child in self[id].ids(&IN_PLACE) {
                length = length.max(1 + self.chain(child, depth + 1, lengths)?);
            }
            lengths[id] = Some(length);
        }
        Ok(length)
    }

    /// The nodes with all that `$ref` and `allOf` add to them, sorted.
    pub fn closure(&self, ids: impl IntoIterator<Item = Id>) -> Vec<Id> {
        let mut pending: Vec<Id> = ids.into_iter().collect();
        let mut all = BTreeSet::new();
        while let Some(id) = pending.pop() {
            if all.insert(id) {
                pending.extend(self[id].ids(&CONJUNCTIONS));
            }
        }
        all.into_iter().collect()
    }

    /// The types that all of the nodes allow.
    pub fn types(&self, ids: &[Id]) -> TypeSet {
        ids.iter().fold(TypeSet::ALL, |types, &id| types & self[id].assertions.types)
    }

    pub fn patterns(&self) -> HashSet<&str> {
        let of_names =
            self.nodes.iter().flat_map(|node| node.entries("patternProperties")).map(|(name, _)| name);
        let of_strings = self.nodes.iter().filter_map(|node| node.assertions.pattern.as_ref());
        of_names.chain(of_strings).map(String::as_str).collect()
    }
}

#[derive(Clone)]
struct Place<'a> {
    keywords: Keywords<'a>,
    base: Arc<Uri<String>>,
}

struct Reader<'a> {
    registry: &'a Registry<'a>,
    ids: HashMap<*const Value, Id>,
    /// The places of all nodes from `ROOT` on, including those that are not read yet.
    places: Vec<Place<'a>>,
}

impl<'a> Reader<'a> {
    fn id(&mut self, schema: &'a Value, draft: Draft, base: Arc<Uri<String>>) -> Id {
        *self.ids.entry(schema).or_insert_with(|| {
            self.places.push(Place { keywords: Keywords { schema, draft }, base });
            self.places.len()
        })
    }

    /// A subschema that is written in `outer`. It may have an `$id`.
    fn inner(&mut self, outer: &Place<'a>, schema: &'a Value) -> Result<Id, ReferencingError> {
        let draft = outer.keywords.draft;
        let mut base = outer.base.clone();
        let resource = draft.create_resource_ref(schema);
        if resource.id().is_some() {
            base = self.registry.resolver((*base).clone()).in_subresource(resource)?.base_uri();
        }
        Ok(self.id(schema, draft, base))
    }

    fn node(&mut self, place: &Place<'a>) -> Result<Node, ReferencingError> {
        let mut node = Node { assertions: place.keywords.assertions(), ..Node::default() };
        for reference in place.keywords.references() {
            let (schema, resolver, draft) =
                self.registry.resolver((*place.base).clone()).lookup(reference)?.into_inner();
            node.children
                .entry("$ref")
                .or_default()
                .push((String::new(), self.id(schema, draft, resolver.base_uri())));
        }
        for (keyword, name, schema) in place.keywords.subschemas() {
            node.children.entry(keyword).or_default().push((name, self.inner(place, schema)?));
        }
        Ok(node)
    }
}
