//! Compiles the keywords that apply subschemas to a value or to its parts.

use referencing::Draft;
use serde_json::Value;

use super::assertions::{required, size};
use super::compiler::{Compiler, Compiling, Place};
use super::rule::{Properties, Rule};
use crate::fault::shortened;
use crate::json::node::Id;

impl<'a> Compiler<'a> {
    pub fn add_applicators(&mut self, place: Place<'a>, rules: &mut Vec<Rule>) -> Compiling<()> {
        if !place.dialect.has_applicators {
            return Ok(());
        }
        rules.extend(self.properties(place)?);
        if place.get("propertyNames").is_some_and(is_schema) {
            rules.extend(self.child(place, "propertyNames")?.map(Rule::PropertyNames));
        }
        rules.extend(self.items(place)?);
        rules.extend(self.contains(place)?);
        for (keyword, evaluates) in [("dependencies", false), ("dependentSchemas", true)] {
            for (property, schema) in place.members(keyword)?.into_iter().flatten() {
                rules.push(if schema.is_array() && !evaluates {
                    Rule::Assertion(required(Some(property), schema)?)
                } else {
                    let subschema = self.inner(place, schema)?;
                    Rule::Dependent { property: property.clone(), subschema, evaluates }
                });
            }
        }
        for id in self.children(place, "allOf")?.unwrap_or_default() {
            rules.push(Rule::Also(id));
        }
        rules.extend(self.children(place, "anyOf")?.map(Rule::AnyOf));
        rules.extend(self.children(place, "oneOf")?.map(Rule::OneOf));
        if let Some(schema) = place.get("not") {
            rules.push(Rule::Not(self.inner(place, schema)?, shortened(&schema.to_string(), 400)));
        }
        rules.extend(self.condition(place)?);
        Ok(())
    }

    pub fn add_unevaluated(&mut self, place: Place<'a>, rules: &mut Vec<Rule>) -> Compiling<()> {
        if place.dialect.has_unevaluated {
            rules.extend(self.child(place, "unevaluatedProperties")?.map(Rule::UnevaluatedProperties));
            rules.extend(self.child(place, "unevaluatedItems")?.map(Rule::UnevaluatedItems));
        }
        Ok(())
    }

    /// Returns `None` if the subschema lacks the keyword.
    fn child(&mut self, place: Place<'a>, keyword: &str) -> Compiling<Option<Id>> {
        place.get(keyword).map(|schema| self.inner(place, schema)).transpose()
    }

    fn children(&mut self, place: Place<'a>, keyword: &str) -> Compiling<Option<Vec<Id>>> {
        let Some(schemas) = place.list(keyword)? else { return Ok(None) };
        let mut ids = Vec::with_capacity(schemas.len());
        for schema in schemas {
            ids.push(self.inner(place, schema)?);
        }
        Ok(Some(ids))
    }

    fn properties(&mut self, place: Place<'a>) -> Compiling<Option<Rule>> {
        let additional = self.child(place, "additionalProperties")?;
        let mut all = Properties { additional, ..Properties::default() };
        for (name, schema) in place.members("properties")?.into_iter().flatten() {
            all.named.insert(name.clone(), self.inner(place, schema)?);
        }
        for (source, schema) in place.members("patternProperties")?.into_iter().flatten() {
            all.patterns.push((self.pattern(source, schema)?, self.inner(place, schema)?));
        }
        let is_needed = additional.is_some() || !all.named.is_empty() || !all.patterns.is_empty();
        Ok(is_needed.then(|| Rule::Properties(Box::new(all))))
    }

    fn items(&mut self, place: Place<'a>) -> Compiling<Option<Rule>> {
        let (prefix, rest) = match place.get("items") {
            Some(Value::Array(_)) => (self.children(place, "items")?, self.child(place, "additionalItems")?),
            Some(items) if is_schema(items) => {
                (self.children(place, "prefixItems")?, self.child(place, "items")?)
            }
            _ => (self.children(place, "prefixItems")?, None),
        };
        let is_needed = prefix.is_some() || rest.is_some();
        Ok(is_needed.then(|| Rule::Items { prefix: prefix.unwrap_or_default(), rest }))
    }

    fn contains(&mut self, place: Place<'a>) -> Compiling<Option<Rule>> {
        let Some(subschema) = self.child(place, "contains")? else { return Ok(None) };
        let limit = |keyword| if place.dialect.has_validation { size(place, keyword) } else { Ok(None) };
        let evaluates = place.dialect.draft > Draft::Draft201909;
        Ok(Some(Rule::Contains {
            subschema,
            evaluates,
            min: limit("minContains")?,
            max: limit("maxContains")?,
        }))
    }

    fn condition(&mut self, place: Place<'a>) -> Compiling<Option<Rule>> {
        let Some(schema) = place.get("if") else { return Ok(None) };
        let then = self.child(place, "then")?;
        let otherwise = self.child(place, "else")?;
        let is_lone = then.is_none() && otherwise.is_none();
        let condition = if is_lone { self.inner_id(place, schema)? } else { self.inner(place, schema)? };
        Ok(Some(Rule::If { condition, then, otherwise }))
    }
}

/// Stored schemas may refer to documents in which `items` or `propertyNames` is something else. It then has no effect.
fn is_schema(value: &Value) -> bool {
    value.is_object() || value.is_boolean()
}
