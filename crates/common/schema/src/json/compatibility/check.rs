//! The comparison of one subschema of the reader with what the writer may produce. The rules for each group of keywords
//! are in the files next to this one.

use std::collections::HashMap;

use super::sameness::Sameness;
use super::written::Written;
use crate::budget::Exhausted;
use crate::comparison::Comparison;
use crate::json::graph::Graph;
use crate::json::node::{CONJUNCTIONS, DISJUNCTIONS, Id, Node, TypeSet};
use crate::json::patterns::Matcher;
use crate::rules::Rules;

/// Whether the reader accepts all that is written.
pub(super) type Verdict = Result<bool, Exhausted>;

pub(super) struct Check<'a> {
    pub readers: &'a Graph,
    pub writers: &'a Graph,
    pub state: Comparison<(bool, Id, Written<'a>)>,
    pub matcher: Matcher<'a>,
    pub rules: Rules,
    /// The names of the enclosing properties.
    pub properties: Vec<&'a str>,
    /// For each of the reader's unions, by its first branch, the position of the branch that was compatible last.
    pub last_branches: HashMap<Id, usize>,
    /// Within `not`, the schemas change roles.
    is_swapped: bool,
    sameness: [Sameness; 2],
}

impl<'a> Check<'a> {
    pub fn new(readers: &'a Graph, writers: &'a Graph, rules: Rules) -> Check<'a> {
        let (matcher, properties, last_branches, sameness) = Default::default();
        Check {
            readers,
            writers,
            state: Comparison::new("#"),
            matcher,
            rules,
            properties,
            last_branches,
            is_swapped: false,
            sameness,
        }
    }

    pub fn is_exact(&self) -> bool {
        self.rules == Rules::Exact
    }

    /// Compares with what is valid for all of the writer's subschemas.
    pub fn pair(&mut self, reader: Id, writers: impl IntoIterator<Item = Id>) -> Verdict {
        self.covers(reader, &Written::anything().and(self.writers, writers))
    }

    pub fn covers(&mut self, reader: Id, written: &Written<'a>) -> Verdict {
        self.state.budget.spend(1 + written.ids.len())?;
        if written.types == TypeSet::NONE {
            return Ok(true);
        }
        if !self.is_exact() {
            let are_bytes = self.readers.of_bytes.contains(&reader)
                && written.ids.iter().any(|id| self.writers.of_bytes.contains(id));
            if are_bytes && !self.readers[reader].assertions.types.meets(written.types) {
                return Ok(true);
            }
            let implied = written.nodes(self.writers).map(Node::implied_types).find(|it| *it != TypeSet::ALL);
            if let Some(types) = implied.filter(|_| written.types == TypeSet::ALL) {
                return self.covers(reader, &written.only(types));
            }
        }
        let pair = (self.is_swapped, reader, written.clone());
        if let Some(verdict) = self.state.begin(pair.clone())? {
            return Ok(verdict);
        }
        let verdict = self.is_among(reader, &written.ids)? || self.cases(reader, written)?;
        Ok(self.state.end(pair, verdict))
    }

    pub fn is_among(&mut self, reader: Id, writers: &[Id]) -> Verdict {
        for &writer in writers {
            let sameness = &mut self.sameness[usize::from(self.is_swapped)];
            if sameness.holds(self.readers, self.writers, (reader, writer), &mut self.state.budget)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Divides the writer's values into the values of an `enum` or the branches of a union.
    fn cases(&mut self, reader: Id, written: &Written<'a>) -> Verdict {
        let node = &self.readers[reader];
        let writers = self.writers;
        if node.is_conjunction() {
            return self.all(node.ids(&CONJUNCTIONS), |check, part| check.covers(part, written));
        }
        let lists: Vec<_> =
            written.nodes(writers).filter_map(|node| node.assertions.values.as_ref()).collect();
        if let (Some(first), None) = (lists.first(), written.value) {
            let values = first.iter().filter(|(text, _)| lists.iter().all(|list| list.contains_key(*text)));
            return self.all(values, |check, (text, value)| {
                check.state.budget.spend(text.len() / 16)?;
                check.covers(
                    reader,
                    &Written { value: Some((text, value)), ..written.only(TypeSet::of(value)) },
                )
            });
        }
        let mut unions =
            written.nodes(writers).flat_map(|node| DISJUNCTIONS.map(|keyword| node.entries(keyword)));
        let is_chosen = |(_, branch): &(String, Id)| written.ids.binary_search(branch).is_ok();
        match unions.find(|branches| !branches.is_empty() && !branches.iter().any(is_chosen)) {
            None => self.keywords(node, written),
            // Several unions have very many combinations, which are mostly not needed.
            Some(_) if self.trial(|check| check.keywords(node, written))? => Ok(true),
            Some(branches) => {
                self.all(branches, |check, (_, id)| check.covers(reader, &written.and(writers, [*id])))
            }
        }
    }

    fn keywords(&mut self, node: &'a Node, written: &Written<'a>) -> Verdict {
        type Rule<'a> = fn(&mut Check<'a>, &'a Node, &Written<'a>) -> Verdict;
        let rules: [(TypeSet, Rule<'a>); 4] = [
            (TypeSet::ALL, Check::scalars),
            (TypeSet::OBJECT, Check::objects),
            (TypeSet::ARRAY, Check::arrays),
            (TypeSet::ALL, Check::combinations),
        ];
        let applicable = rules.into_iter().filter(|(types, _)| written.types.meets(*types));
        Ok(self.types(node, written)
            && self.all(applicable, |check, (_, rule)| rule(check, node, written))?)
    }

    fn types(&mut self, node: &Node, written: &Written<'a>) -> bool {
        let read = node.assertions.types;
        let written = written.types;
        read.includes(written)
            || self.report(if read.meets(written) { "TYPE_NARROWED" } else { "TYPE_CHANGED" }, || {
                let read = read.described();
                let written = written.described();
                format!("the reader's schema allows {read}, and the writer's schema allows {written}")
            })
    }

    /// Continues after a failure only to find more reasons.
    pub fn all<T>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        mut rule: impl FnMut(&mut Self, T) -> Verdict,
    ) -> Verdict {
        let mut verdict = true;
        for item in items {
            self.state.budget.spend(1)?;
            verdict &= rule(self, item)?;
            if !verdict && !self.state.is_reporting() {
                break;
            }
        }
        Ok(verdict)
    }

    /// Only tries the comparison, and records no reasons.
    pub fn any<T>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        mut rule: impl FnMut(&mut Self, T) -> Verdict,
    ) -> Verdict {
        for item in items {
            if self.trial(|check| rule(check, item))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Only tries the comparison, and records no reasons.
    pub fn trial(&mut self, rule: impl FnOnce(&mut Self) -> Verdict) -> Verdict {
        self.state.trials += 1;
        let verdict = rule(self);
        self.state.trials -= 1;
        verdict
    }

    pub fn swapped(&mut self, rule: impl FnOnce(&mut Self) -> Verdict) -> Verdict {
        let swap = |check: &mut Self| {
            std::mem::swap(&mut check.readers, &mut check.writers);
            check.is_swapped = !check.is_swapped;
        };
        swap(self);
        let verdict = self.trial(rule);
        swap(self);
        verdict
    }

    /// `steps` are added to the path meanwhile.
    pub fn at<T>(&mut self, steps: &[&str], rule: impl FnOnce(&mut Self) -> T) -> T {
        let length = self.state.path.len();
        if self.state.is_reporting() {
            self.state.path.extend(steps.iter().map(|step| step.replace('~', "~0").replace('/', "~1")));
        }
        let result = rule(self);
        self.state.path.truncate(length);
        result
    }

    /// Records a reason and returns the verdict `false`.
    pub fn report(&mut self, kind: &'static str, cause: impl FnOnce() -> String) -> bool {
        let properties = &self.properties;
        self.state.report(kind, || match properties.as_slice() {
            [] => cause(),
            names => format!("property '{}': {}", names.join("."), cause()),
        })
    }

    /// Reports that the reader's `keyword` is new or stricter, unless it is `fulfilled`.
    pub fn demand(&mut self, fulfilled: bool, keyword: &str, kind: &'static str) -> bool {
        let cause =
            || format!("\"{keyword}\" in the reader's schema rejects values that the writer's schema allows");
        fulfilled || self.at(&[keyword], |check| check.report(kind, cause))
    }
}
