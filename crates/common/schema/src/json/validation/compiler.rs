//! Compiles a schema and the subschemas that it uses, and resolves their references.

use std::collections::HashMap;
use std::sync::Arc;

use referencing::{Draft, Registry, Resolved, Resolver, Uri, Vocabulary, VocabularySet};
use serde_json::{Map, Value};

use super::Validator;
use super::message::Cause;
use super::rule::{Anchor, Assertion, Rule, Subschema};
use crate::json::node::Id;
use crate::json::patterns::Pattern;
use crate::json::sources::{BASE, unresolved};

/// Maximum of the number of schema resources times the number of names in dynamic references.
const ANCHOR_SEARCHES_MAX: usize = 1_000_000;
/// The name under which a `$recursiveAnchor` counts as a dynamic anchor.
const RECURSIVE: &str = "";

pub(super) type Compiling<T> = Result<T, Cause>;

/// A draft and the vocabularies that are in effect.
#[derive(Clone, Copy)]
pub(super) struct Dialect {
    pub draft: Draft,
    pub has_applicators: bool,
    pub has_validation: bool,
    pub has_unevaluated: bool,
    /// Whether a vocabulary demands that every format is checked.
    pub demands_formats: bool,
}

impl Dialect {
    fn new(draft: Draft, vocabularies: &VocabularySet) -> Dialect {
        let has = |vocabulary| draft < Draft::Draft201909 || vocabularies.contains(&vocabulary);
        let unevaluated =
            if draft == Draft::Draft201909 { Vocabulary::Applicator } else { Vocabulary::Unevaluated };
        Dialect {
            draft,
            has_applicators: has(Vocabulary::Applicator),
            has_validation: has(Vocabulary::Validation),
            has_unevaluated: has(unevaluated),
            demands_formats: vocabularies.contains(&Vocabulary::Format)
                || vocabularies.contains(&Vocabulary::FormatAssertion),
        }
    }
}

/// A subschema in its document.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub schema: &'a Value,
    pub dialect: Dialect,
    resource: usize,
}

impl<'a> Place<'a> {
    /// Keywords of other drafts have no effect.
    pub fn get(self, keyword: &str) -> Option<&'a Value> {
        self.schema.get(keyword).filter(|_| self.dialect.draft.is_known_keyword(keyword))
    }

    pub fn text(self, keyword: &str) -> Compiling<Option<&'a str>> {
        self.get(keyword).map(|value| value.as_str().ok_or_else(|| malformed(value, "string"))).transpose()
    }

    pub fn list(self, keyword: &str) -> Compiling<Option<&'a Vec<Value>>> {
        self.get(keyword).map(|value| value.as_array().ok_or_else(|| malformed(value, "array"))).transpose()
    }

    pub fn members(self, keyword: &str) -> Compiling<Option<&'a Map<String, Value>>> {
        self.get(keyword).map(|value| value.as_object().ok_or_else(|| malformed(value, "object"))).transpose()
    }
}

/// The meta-schema does not cover the schema's references, nor subschemas under unknown keywords.
pub(super) fn malformed(value: &Value, expected: &str) -> Cause {
    Cause::about(value, &super::message::needs_type(expected))
}

struct Resource<'a> {
    resolver: Resolver<'a>,
    anchors: Vec<Anchor>,
    /// Number of names for which its anchors are known.
    searched: usize,
}

pub(super) struct Compiler<'a> {
    registry: &'a Registry<'a>,
    pattern_count: usize,
    patterns: HashMap<&'a str, Arc<Pattern>>,
    subschemas: Vec<Subschema>,
    /// The place of each subschema, until it is compiled.
    places: Vec<Option<Place<'a>>>,
    ids: HashMap<(*const Value, u8), Id>,
    pending: Vec<Id>,
    /// Subschemas whose evaluated parts may count. Only in these does an `if` without `then` and `else` have an effect.
    collecting: Vec<Id>,
    resources: Vec<Resource<'a>>,
    resource_positions: HashMap<String, usize>,
    anchor_names: HashMap<String, usize>,
}

impl Validator {
    /// `root` is a schema in `registry`. Its `pattern_count` regular expressions share the memory for them.
    pub(super) fn compile<'a>(
        registry: &'a Registry<'a>,
        root: Resolved<'a>,
        pattern_count: usize,
    ) -> Compiling<Validator> {
        let mut compiler = Compiler {
            registry,
            pattern_count,
            patterns: HashMap::new(),
            subschemas: Vec::new(),
            places: Vec::new(),
            ids: HashMap::new(),
            pending: Vec::new(),
            collecting: Vec::new(),
            resources: Vec::new(),
            resource_positions: HashMap::new(),
            anchor_names: HashMap::new(),
        };
        compiler.target(root)?;
        compiler.compile_pending()?;
        let Compiler { subschemas, resources, anchor_names, .. } = compiler;
        let anchors = resources.into_iter().map(|resource| resource.anchors).collect();
        Ok(Validator { subschemas, anchors, anchor_names: anchor_names.len() })
    }
}

impl<'a> Compiler<'a> {
    fn compile_pending(&mut self) -> Compiling<()> {
        let mut is_collecting = Vec::new();
        while !self.pending.is_empty() {
            while let Some(id) = self.pending.pop() {
                self.compile_one(id)?;
            }
            while let Some(id) = self.collecting.pop() {
                is_collecting.resize(self.subschemas.len(), false);
                if !std::mem::replace(&mut is_collecting[id], true) {
                    self.compile_one(id)?;
                    self.subschemas[id]
                        .rules
                        .iter()
                        .for_each(|rule| rule.add_evaluating(&mut self.collecting));
                }
            }
            self.search_anchors()?;
        }
        Ok(())
    }

    fn compile_one(&mut self, id: Id) -> Compiling<()> {
        let Some(place) = self.places[id].take() else { return Ok(()) };
        self.subschemas[id].rules =
            self.rules(place).map_err(|cause| self.in_resource(cause, place.resource))?;
        self.collecting.extend(self.subschemas[id].has_unevaluated().then_some(id));
        Ok(())
    }

    /// Names the place of a fault outside the root resource, in which the caller could not find it.
    fn in_resource(&self, cause: Cause, resource: usize) -> Cause {
        let resolver = &self.resources[resource].resolver;
        let Some(root) = resolver.lookup("#").ok().filter(|_| resource > 0) else { return cause };
        let text = cause.located(root.contents(), "");
        Cause::general(&format!("in '{}', {text}", resolver.base_uri().as_str().trim_start_matches(BASE)))
    }

    fn rules(&mut self, place: Place<'a>) -> Compiling<Vec<Rule>> {
        let mut rules = Vec::new();
        let is_old = place.dialect.draft < Draft::Draft201909;
        match place.schema {
            Value::Bool(true) => {}
            Value::Bool(false) => rules.push(Rule::Assertion(Assertion::False)),
            // Up to draft 7, the keywords next to a `$ref` have no effect.
            Value::Object(keywords) if is_old && keywords.contains_key("$ref") => {
                self.add_references(place, &mut rules)?;
            }
            Value::Object(_) => {
                self.add_assertions(place, &mut rules)?;
                self.add_applicators(place, &mut rules)?;
                self.add_references(place, &mut rules)?;
                self.add_unevaluated(place, &mut rules)?;
            }
            other => return Err(malformed(other, "boolean or object")),
        }
        rules.shrink_to_fit();
        Ok(rules)
    }

    fn add_references(&mut self, place: Place<'a>, rules: &mut Vec<Rule>) -> Compiling<()> {
        for keyword in ["$ref", "$recursiveRef", "$dynamicRef"] {
            let is_recursive = keyword == "$recursiveRef";
            if is_recursive && place.dialect.draft != Draft::Draft201909 {
                continue;
            }
            let reference = place.text(keyword)?.map(|text| if is_recursive { "#" } else { text });
            let Some(reference) = reference.filter(|reference| !reference.is_empty()) else { continue };
            let resolved = self.resources[place.resource].resolver.lookup(reference)?;
            // A reference is dynamic only if its static target has the anchor too.
            let name = reference.rsplit_once('#').map(|(_, fragment)| fragment).filter(|name| {
                keyword != "$ref" && is_recursive == name.is_empty() && has_anchor(resolved.contents(), name)
            });
            let target = self.target(resolved)?;
            rules.push(match name {
                Some(name) => {
                    let count = self.anchor_names.len();
                    let name = *self.anchor_names.entry(name.into()).or_insert(count);
                    Rule::Dynamic(Anchor { name, target })
                }
                None => Rule::Also(target),
            });
        }
        Ok(())
    }

    /// Finds, in all resources that are used so far, the anchors that dynamic references may select.
    fn search_anchors(&mut self) -> Compiling<()> {
        let count = self.anchor_names.len();
        if count * self.resources.len() > ANCHOR_SEARCHES_MAX {
            return Err(Cause::general("the schema has too many dynamic anchors"));
        }
        let mut names = vec![String::new(); count];
        self.anchor_names.iter().for_each(|(name, number)| names[*number].clone_from(name));
        for resource in 0..self.resources.len() {
            let searched = std::mem::replace(&mut self.resources[resource].searched, count);
            for (name, text) in names.iter().enumerate().skip(searched) {
                let found = self.resources[resource].resolver.lookup(&format!("#{text}")).ok();
                if let Some(resolved) = found.filter(|resolved| has_anchor(resolved.contents(), text)) {
                    let target = self.target(resolved)?;
                    self.subschemas[target].is_shared = true;
                    self.collecting.push(target);
                    self.resources[resource].anchors.push(Anchor { name, target });
                }
            }
        }
        Ok(())
    }

    /// The subschema to which a reference leads.
    fn target(&mut self, resolved: Resolved<'a>) -> Compiling<Id> {
        let (schema, resolver, draft) = resolved.into_inner();
        let vocabularies = resolver.find_vocabularies(draft, schema);
        if let Some(uri) = vocabularies.custom().min() {
            return Err(Cause::general(&format!("the meta-schema requires the unknown vocabulary '{uri}'")));
        }
        let resource = self.resource(&resolver.base_uri());
        let id = self.id(Place { schema, dialect: Dialect::new(draft, &vocabularies), resource });
        self.pending.push(id);
        Ok(id)
    }

    /// A subschema that is written in `outer`.
    pub fn inner(&mut self, outer: Place<'a>, schema: &'a Value) -> Compiling<Id> {
        let id = self.inner_id(outer, schema)?;
        self.pending.push(id);
        Ok(id)
    }

    /// Numbers a subschema without scheduling its compilation. It may have its own `$id` and `$schema`.
    pub fn inner_id(&mut self, outer: Place<'a>, schema: &'a Value) -> Compiling<Id> {
        let mut place = Place { schema, ..outer };
        let draft = outer.dialect.draft.detect(schema);
        let embedded = draft.create_resource_ref(schema);
        if embedded.id().is_some() {
            let base = self.resources[outer.resource].resolver.in_subresource(embedded)?.base_uri();
            place.resource = self.resource(&base);
        }
        if draft != outer.dialect.draft {
            let vocabularies = self.resources[place.resource].resolver.find_vocabularies(draft, schema);
            place.dialect = Dialect::new(draft, &vocabularies);
        }
        Ok(self.id(place))
    }

    fn id(&mut self, place: Place<'a>) -> Id {
        let next = self.subschemas.len();
        let id = *self.ids.entry((place.schema, place.dialect.draft as u8)).or_insert(next);
        if id == next {
            self.subschemas.push(Subschema { resource: place.resource, ..Subschema::default() });
            self.places.push(Some(place));
        } else {
            self.subschemas[id].is_shared = true;
        }
        id
    }

    fn resource(&mut self, base: &Uri<String>) -> usize {
        let next = self.resources.len();
        let position = *self.resource_positions.entry(base.as_str().into()).or_insert(next);
        if position == next {
            let resolver = self.registry.resolver(base.clone());
            self.resources.push(Resource { resolver, anchors: Vec::new(), searched: 0 });
        }
        position
    }

    /// `place` is the value that a fault points to.
    pub fn pattern(&mut self, source: &'a str, place: &Value) -> Compiling<Arc<Pattern>> {
        if let Some(pattern) = self.patterns.get(source) {
            return Ok(pattern.clone());
        }
        let invalid = || Cause::about(&source.into(), super::message::NO_REGEX).at(place);
        let pattern = Arc::new(Pattern::new(source, self.pattern_count).ok_or_else(invalid)?);
        self.patterns.insert(source, pattern.clone());
        Ok(pattern)
    }
}

fn has_anchor(schema: &Value, name: &str) -> bool {
    if name == RECURSIVE { schema["$recursiveAnchor"] == true } else { schema["$dynamicAnchor"] == name }
}

impl From<referencing::Error> for Cause {
    fn from(error: referencing::Error) -> Cause {
        Cause::general(&unresolved(error).0)
    }
}
