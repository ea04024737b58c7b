//! Rules for properties. A content model is open if it allows any other properties, closed if it allows none, and
//! partially open if they must match `additionalProperties` or `patternProperties`.

use std::collections::BTreeSet;

use super::check::{Check, Verdict};
use super::written::Written;
use crate::budget::Exhausted;
use crate::json::graph::ANY;
use crate::json::node::{Id, Node, TypeSet};
use crate::rules::Rules;

impl<'a> Check<'a> {
    pub fn objects(&mut self, node: &'a Node, written: &Written<'a>) -> Verdict {
        let writers: Vec<&Node> = written.nodes(self.writers).collect();
        let declared = writers.iter().chain([&node]).flat_map(|node| node.entries("properties"));
        let mut names: BTreeSet<&str> = BTreeSet::new();
        names.extend(declared.map(|(name, _)| name.as_str()));
        self.state.budget.spend(names.len())?;
        Ok(self.all(names.iter().copied(), |check, name| {
            check.within(name, &["properties", name], |check| check.property(name, node, &writers))
        })? & self.all(&node.assertions.required, |check, name| check.required(name, node, &writers))?
            & self.undeclared(node, &writers)?
            & self.dependencies(node, written, &writers)?
            & self.names(node, &writers, &names)?
            & self.unevaluated("unevaluatedProperties", node, &writers)?)
    }

    /// What such a keyword applies to depends on all other subschemas, so the exact rules cannot compare it.
    pub fn unevaluated(&mut self, keyword: &str, node: &Node, writers: &[&Node]) -> Verdict {
        let Some(read) = node.child(keyword) else { return Ok(true) };
        let written = writers.iter().filter_map(|writer| writer.child(keyword));
        let fulfilled = (self.rules == Rules::Lenient && keyword == "unevaluatedProperties")
            || (!self.is_exact() && self.trial(|check| check.pair(read, written))?);
        Ok(self.demand(fulfilled, keyword, "UNEVALUATED_CHANGED"))
    }

    fn within(&mut self, name: &'a str, steps: &[&str], rule: impl FnOnce(&mut Self) -> Verdict) -> Verdict {
        self.properties.push(name);
        let verdict = self.at(steps, rule);
        self.properties.pop();
        verdict
    }

    /// The subschemas that apply to a property.
    fn schemas_of(&mut self, name: &str, nodes: &[&'a Node]) -> Result<Vec<Id>, Exhausted> {
        self.state.budget.spend(nodes.len())?;
        let mut ids = Vec::new();
        for node in nodes {
            let before = ids.len();
            ids.extend(node.named("properties", name));
            for (pattern, id) in node.entries("patternProperties") {
                ids.extend(self.matcher.matches(pattern, name, &mut self.state.budget)?.then_some(id));
            }
            ids.extend(node.child("additionalProperties").filter(|_| ids.len() == before));
        }
        Ok(ids)
    }

    fn is_never_written(&mut self, name: &str, writers: &[&'a Node]) -> Verdict {
        Ok(Written::anything().and(self.writers, self.schemas_of(name, writers)?).types == TypeSet::NONE)
    }

    fn property(&mut self, name: &str, node: &'a Node, writers: &[&'a Node]) -> Verdict {
        let read = self.schemas_of(name, &[node])?;
        let written = self.schemas_of(name, writers)?;
        let compare =
            |check: &mut Self| check.all(&read, |check, &id| check.pair(id, written.iter().copied()));
        let is_declared = |node: &&Node| node.named("properties", name).is_some();
        let is_unconstrained = written.iter().all(|&id| self.writers[id].is_empty());
        let has_patterns = writers.iter().any(|writer| writer.child("patternProperties").is_some());
        let (kind, cause) = match (is_declared(&node), writers.iter().any(is_declared)) {
            (true, true) if !self.is_exact() => {
                return self.all(node.named("properties", name), |check, id| {
                    check.pair(id, written.iter().copied())
                });
            }
            (true, true) => return compare(self),
            _ if self.trial(compare)? => return Ok(true),
            (true, _)
                if is_unconstrained
                    && (self.rules == Rules::Lenient || (!self.is_exact() && has_patterns)) =>
            {
                return Ok(true);
            }
            (false, _) if self.rules == Rules::Lenient && self.readers.types(&read) == TypeSet::NONE => {
                return Ok(true);
            }
            (true, _) if is_unconstrained => (
                "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                "it is only in the reader's schema, and the writer's schema allows any value for it because it lacks \"additionalProperties\": false",
            ),
            (true, _) => (
                "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                "it is only in the reader's schema, and the writer's schema allows other values for it as an additional property",
            ),
            _ if self.readers.types(&read) == TypeSet::NONE => (
                "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                "it is only in the writer's schema, and the reader's schema allows no additional properties",
            ),
            _ => (
                "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
                "it is only in the writer's schema, and the reader's schema rejects its values as an additional property",
            ),
        };
        Ok(self.report(kind, || cause.into()))
    }

    fn required(&mut self, name: &'a str, node: &Node, writers: &[&Node]) -> Verdict {
        let schemas = self.readers.closure(node.named("properties", name));
        self.state.budget.spend(schemas.len() + writers.len())?;
        let is_undeclared = node.named("properties", name).is_none();
        if writers.iter().any(|writer| writer.assertions.required.contains(name))
            || (is_undeclared && !self.is_exact())
            || schemas.iter().any(|id| self.readers.with_default.contains(id))
        {
            return Ok(true);
        }
        let is_known = writers.iter().any(|writer| writer.named("properties", name).is_some());
        let kind = if is_known {
            "REQUIRED_ATTRIBUTE_ADDED"
        } else {
            "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"
        };
        let cause = || {
            "the reader's schema requires it without a default, and the writer's schema does not require it"
                .into()
        };
        self.within(name, &["required", name], |check| Ok(check.report(kind, cause)))
    }

    /// Properties that neither schema declares. Different patterns are assumed to overlap.
    fn undeclared(&mut self, node: &'a Node, writers: &[&'a Node]) -> Verdict {
        let is_exact = self.is_exact();
        let is_lenient = self.rules == Rules::Lenient;
        let patterns = self.all(
            node.entries("patternProperties").iter().filter(|_| is_exact),
            |check, (pattern, read)| {
                let fulfilled = check.covers_others(*read, writers, |writer| {
                    match writer.named("patternProperties", pattern) {
                        Some(same) => vec![same],
                        None => others(writer, |_| true),
                    }
                })?;
                Ok(check.demand(fulfilled, "patternProperties", "PATTERN_PROPERTIES_NARROWED"))
            },
        )?;
        let Some(read) = node.child("additionalProperties") else { return Ok(patterns) };
        let is_removed = |pattern: &str| is_exact && node.named("patternProperties", pattern).is_none();
        let is_closed = self.readers[read].assertions.types == TypeSet::NONE;
        let was_open = writers
            .iter()
            .filter_map(|writer| writer.child("additionalProperties"))
            .all(|id| self.writers[id].is_empty());
        let fulfilled = (is_lenient && (is_closed || was_open))
            || self.covers_others(read, writers, |writer| others(writer, is_removed))?;
        let kind = if is_closed { "ADDITIONAL_PROPERTIES_REMOVED" } else { "ADDITIONAL_PROPERTIES_NARROWED" };
        let verdict = self.demand(fulfilled, "additionalProperties", kind);
        // Objects that are used as maps have properties within their values.
        let mut values = writers.iter().filter_map(|writer| writer.child("additionalProperties"));
        if let Some(written) = values.next().filter(|_| !verdict && !is_closed && self.state.is_reporting()) {
            self.at(&["additionalProperties"], |check| check.pair(read, [written]))?;
        }
        Ok(patterns & verdict)
    }

    /// Whether `read` accepts all `alternatives` of one of the writer's nodes.
    fn covers_others(
        &mut self,
        read: Id,
        writers: &[&Node],
        alternatives: impl Fn(&Node) -> Vec<Id>,
    ) -> Verdict {
        let choices = writers.iter().map(|writer| alternatives(writer)).chain([vec![ANY]]);
        self.any(choices, |check, ids| check.all(ids, |check, id| check.pair(read, [id])))
    }

    fn dependencies(&mut self, node: &'a Node, written: &Written<'a>, writers: &[&'a Node]) -> Verdict {
        let lists = self.all(&node.assertions.dependent_required, |check, (name, needed)| {
            check.state.budget.spend(needed.len() * writers.len())?;
            let is_present = |other: &String| {
                writers.iter().map(|writer| &writer.assertions).any(|writer| {
                    writer.required.contains(other)
                        || writer.dependent_required.get(name).is_some_and(|list| list.contains(other))
                })
            };
            let fulfilled = needed.iter().all(is_present) || check.is_never_written(name, writers)?;
            check.within(name, &[], |check| {
                Ok(check.demand(fulfilled, "dependencies", "DEPENDENCY_ARRAY_EXTENDED"))
            })
        })?;
        let schemas = self.all(node.entries("dependentSchemas"), |check, (name, read)| {
            let same = writers.iter().filter_map(|writer| writer.named("dependentSchemas", name));
            let written = written.only(TypeSet::OBJECT).and(check.writers, same);
            Ok(check.is_never_written(name, writers)?
                || check.at(&["dependencies", name], |check| check.covers(*read, &written))?)
        })?;
        Ok(lists & schemas)
    }

    fn names(&mut self, node: &'a Node, writers: &[&'a Node], declared: &BTreeSet<&str>) -> Verdict {
        let Some(read) = node.child("propertyNames").filter(|_| self.is_exact()) else { return Ok(true) };
        let same = writers.iter().filter_map(|writer| writer.child("propertyNames"));
        let written = Written::anything().only(TypeSet::STRING).and(self.writers, same);
        let fulfilled = self.trial(|check| check.covers(read, &written))?
            || self.matches_names(read, writers, declared)?;
        Ok(self.demand(fulfilled, "propertyNames", "PROPERTY_NAMES_NARROWED"))
    }

    /// For the usual `propertyNames`, which has only a pattern: it matches all names of a closed model, or any text.
    fn matches_names(&mut self, read: Id, writers: &[&Node], declared: &BTreeSet<&str>) -> Verdict {
        let node = &self.readers[read];
        let of = &node.assertions;
        let is_plain = node.children.is_empty() && of.numbers.is_empty() && of.values.is_none();
        let Some(pattern) = of.pattern.as_ref().filter(|_| is_plain && of.types.meets(TypeSet::STRING))
        else {
            return Ok(false);
        };
        let graph = self.writers;
        let is_closed =
            |writer: &&Node| others(writer, |_| true).iter().all(|&id| graph.types(&[id]) == TypeSet::NONE);
        let matches =
            |check: &mut Self, name: &&str| check.matcher.matches(pattern, name, &mut check.state.budget);
        if writers.iter().any(is_closed) {
            return self.all(declared, matches);
        }
        Ok(!pattern.contains(['^', '$', '\\', '(']) && matches(self, &"")?)
    }
}

/// One of these subschemas applies to a property that the node does not declare, if it matches no other patterns than these.
fn others(node: &Node, is_possible: impl Fn(&str) -> bool) -> Vec<Id> {
    let patterns = node.entries("patternProperties").iter().filter(|(pattern, _)| is_possible(pattern));
    patterns.map(|(_, id)| *id).chain([node.child("additionalProperties").unwrap_or(ANY)]).collect()
}
