//! Applies the rules of a validator to one document.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::{mem, ptr};

use serde_json::{Map, Value};

use super::Validator;
use super::message::{Cause, Failure};
use super::positions::Positions;
use super::rule::{Properties, Rule, Subschema};
use crate::json::node::Id;
use crate::json::patterns::Pattern;

/// Maximum number of subschemas under way. Only dynamic references can exceed what the caller has checked.
const DEPTH_MAX: usize = 1100;
/// Minimum number of steps for which a verdict is remembered. Without that, shared subschemas could take exponential time.
const REMEMBERED_STEPS_MIN: usize = 64;
/// Maximum number of different selections of dynamic anchors in one document.
const SCOPES_MAX: usize = 1000;
/// Maximum number of matches that may reach the limit of backtracking. All combinations of their outcomes are tried.
const UNDECIDED_MAX: usize = 6;

/// The limit that has ended an evaluation.
#[derive(Clone, Copy)]
enum Limit {
    Depth,
    Scopes,
    Steps,
    Backtracking,
}

type Verdict = Result<bool, Limit>;

/// A subschema, a scope, the address of a value, and whether evaluated parts are collected.
type Application = (Id, usize, *const Value, bool);

pub(super) struct Evaluation<'a> {
    validator: &'a Validator,
    depth: usize,
    steps: usize,
    steps_max: usize,
    /// For valid values, the positions of the evaluated parts, and `None` for invalid ones.
    remembered: HashMap<Application, Option<Positions>>,
    /// For each subschema under way that collects them, the properties or items that its rules have evaluated.
    evaluated: Vec<Positions>,
    is_collecting: bool,
    /// Whether a rule that is not satisfied sets `failure`.
    is_explaining: bool,
    failure: Option<Failure<'a>>,
    scopes: Scopes,
    backtracking: Backtracking<'a>,
}

/// A scope selects, for each name, the dynamic anchor of the outermost resource under way.
struct Scopes {
    current: usize,
    targets: Vec<Vec<Option<Id>>>,
    /// For a scope and a resource, the scope within that resource.
    inner: HashMap<(usize, usize), usize>,
}

#[derive(Default)]
struct Backtracking<'a> {
    /// The matches that have reached the limit.
    undecided: Vec<(&'a Pattern, String)>,
    /// One bit for each of them: whether it is assumed to match.
    assumptions: usize,
    /// The address of the value in which the first of them was found.
    place: Option<*const Value>,
}

impl<'a> Evaluation<'a> {
    pub fn new(validator: &'a Validator) -> Evaluation<'a> {
        let targets = vec![vec![None; validator.anchor_names]];
        Evaluation {
            validator,
            depth: 0,
            steps: 0,
            steps_max: usize::MAX,
            remembered: HashMap::new(),
            evaluated: Vec::new(),
            is_collecting: false,
            is_explaining: false,
            failure: None,
            scopes: Scopes { current: 0, targets, inner: HashMap::new() },
            backtracking: Backtracking::default(),
        }
    }

    /// With undecided matches, a document is valid only if it is for all of their outcomes.
    pub fn verdict(&mut self, document: &Value) -> Result<bool, Cause> {
        while self.backtracking.assumptions < 1 << self.backtracking.undecided.len() {
            self.remembered.clear();
            match self.visit(0, document) {
                Ok(true) => self.backtracking.assumptions += 1,
                Ok(false) if self.backtracking.undecided.is_empty() => return Ok(false),
                Ok(false) => return Err(self.exceeded(Limit::Backtracking)),
                Err(limit) => return Err(self.exceeded(limit)),
            }
        }
        Ok(true)
    }

    /// Explains the verdict `false`. Unlike the verdict, this follows every path to a shared subschema.
    pub fn cause(mut self, document: &Value, steps: usize) -> Cause {
        self.is_explaining = true;
        self.steps = 0;
        self.steps_max = steps;
        match (self.visit(0, document), &self.failure) {
            (Ok(_), Some(failure)) => failure.cause(document),
            (outcome, _) => self.exceeded(outcome.err().unwrap_or(Limit::Steps)),
        }
    }

    fn exceeded(&self, limit: Limit) -> Cause {
        Cause::general(match limit {
            Limit::Depth => "the references of the schema are nested too deeply for this document",
            Limit::Scopes => "the dynamic references of the schema have too many combinations of targets",
            Limit::Steps => "the document is invalid; the schema has too many alternatives to name the cause",
            Limit::Backtracking => "a regular expression needs too much backtracking",
        })
        .at(self.backtracking.place.unwrap_or(ptr::null()))
    }

    /// Applies a subschema to the value that is being evaluated. Only a valid value has evaluated parts.
    fn visit(&mut self, id: Id, value: &Value) -> Verdict {
        let subschema = &self.validator.subschemas[id];
        let application = (id, self.scopes.current, ptr::from_ref(value), self.is_collecting);
        self.steps += 1;
        if self.depth == DEPTH_MAX || self.steps > self.steps_max {
            return Err(if self.depth == DEPTH_MAX { Limit::Depth } else { Limit::Steps });
        }
        if subschema.is_shared
            && let Some(is_valid) = self.recall(&application)
        {
            return Ok(is_valid);
        }
        let steps = self.steps;
        self.enter(subschema)?;
        let mut is_valid = true;
        for rule in &subschema.rules {
            is_valid = self.apply(rule, value)?;
            if !is_valid {
                break;
            }
        }
        let is_remembered = subschema.is_shared && self.steps - steps >= REMEMBERED_STEPS_MIN;
        self.leave(application, is_valid, is_remembered);
        Ok(is_valid)
    }

    fn enter(&mut self, subschema: &Subschema) -> Result<(), Limit> {
        self.depth += 1;
        self.is_collecting |= subschema.has_unevaluated();
        self.evaluated.extend(self.is_collecting.then(Positions::default));
        let anchors = &self.validator.anchors[subschema.resource];
        let Scopes { current, targets, inner } = &mut self.scopes;
        if anchors.iter().all(|anchor| targets[*current][anchor.name].is_some()) {
            return Ok(());
        }
        let outer = *current;
        *current = *inner.entry((outer, subschema.resource)).or_insert(targets.len());
        if *current == targets.len() {
            let mut selected = targets[outer].clone();
            for anchor in anchors {
                selected[anchor.name].get_or_insert(anchor.target);
            }
            targets.push(selected);
        }
        if targets.len() > SCOPES_MAX { Err(Limit::Scopes) } else { Ok(()) }
    }

    /// Returns to the outer subschema, which takes over the evaluated parts if it collects them.
    fn leave(&mut self, application: Application, is_valid: bool, is_remembered: bool) {
        let own = if self.is_collecting { self.evaluated.pop() } else { None };
        self.depth -= 1;
        (_, self.scopes.current, _, self.is_collecting) = application;
        let passed = own.filter(|_| is_valid && self.is_collecting).unwrap_or_default();
        if let Some(outer) = self.evaluated.last_mut() {
            outer.add_all(&passed);
        }
        if is_remembered {
            self.remembered.insert(application, is_valid.then_some(passed));
        }
    }

    fn recall(&mut self, application: &Application) -> Option<bool> {
        let Some(positions) = self.remembered.get(application)? else {
            return (!self.is_explaining).then_some(false);
        };
        self.steps += positions.words();
        if let Some(outer) = self.evaluated.last_mut() {
            outer.add_all(positions);
        }
        Some(true)
    }

    /// Notes that the current subschema has evaluated a property or an item.
    fn mark(&mut self, position: usize) {
        if let Some(own) = self.evaluated.last_mut().filter(|_| self.is_collecting) {
            own.insert(position);
        }
    }

    fn apply(&mut self, rule: &'a Rule, value: &Value) -> Verdict {
        match (rule, value) {
            (Rule::Assertion(assertion), _) => Ok(assertion.holds(value) || self.fail(rule, value, &[])),
            (Rule::Also(id), _) => self.visit(*id, value),
            (Rule::Properties(all), Value::Object(members)) => self.properties(rule, all, value, members),
            (Rule::Items { prefix, rest }, Value::Array(items)) => self.items(prefix, *rest, items),
            (Rule::AnyOf(ids) | Rule::OneOf(ids), _) => self.branches(rule, ids, value),
            _ => self.apply_rare(rule, value),
        }
    }

    /// A function of its own keeps the stack frames for the frequent rules small.
    fn apply_rare(&mut self, rule: &'a Rule, value: &Value) -> Verdict {
        match (rule, value) {
            (Rule::Pattern(pattern), Value::String(text)) => {
                self.matches(pattern, text, value).map(|matches| matches || self.fail(rule, value, &[]))
            }
            (Rule::PropertyNames(id), Value::Object(members)) => self.names(*id, value, members),
            (Rule::Contains { subschema, min, max, .. }, Value::Array(items)) => {
                let allowed = min.unwrap_or(1)..=max.unwrap_or(u64::MAX);
                self.contains(rule, *subschema, allowed, value, items)
            }
            (Rule::Dependent { property, subschema, evaluates }, Value::Object(members))
                if members.contains_key(property) =>
            {
                if *evaluates {
                    self.visit(*subschema, value)
                } else {
                    self.visit_apart(*subschema, value)
                }
            }
            (Rule::Dynamic(anchor), _) => self
                .visit(self.scopes.targets[self.scopes.current][anchor.name].unwrap_or(anchor.target), value),
            (Rule::Not(id, _), _) => self
                .test(*id, value, Self::visit_apart)
                .map(|is_valid| !is_valid || self.fail(rule, value, &[])),
            (Rule::If { condition, then, otherwise }, _) => {
                let is_needed = then.is_some() || otherwise.is_some() || self.is_collecting;
                let holds = is_needed && self.test(*condition, value, Self::visit)?;
                if holds { then } else { otherwise }.map_or(Ok(true), |id| self.visit(id, value))
            }
            (Rule::UnevaluatedProperties(id), Value::Object(members)) => {
                self.unevaluated(rule, *id, value, &mut members.values())
            }
            (Rule::UnevaluatedItems(id), Value::Array(items)) => {
                self.unevaluated(rule, *id, value, &mut items.iter())
            }
            _ => Ok(true),
        }
    }

    /// Returns the verdict `false`.
    fn fail(&mut self, rule: &'a Rule, value: &Value, positions: &[usize]) -> bool {
        if self.is_explaining {
            self.failure =
                Some(Failure { rule, place: value, depth: 0, positions: positions.into(), name: None });
        }
        false
    }

    /// Applies a subschema whose evaluated parts do not count for the current value.
    fn visit_apart(&mut self, id: Id, value: &Value) -> Verdict {
        let was_collecting = mem::replace(&mut self.is_collecting, false);
        let verdict = self.visit(id, value);
        self.is_collecting = was_collecting;
        verdict
    }

    /// Applies a subschema to a property or an item of the current value, which is then evaluated.
    fn visit_part(&mut self, id: Id, part: &Value, position: usize) -> Verdict {
        let is_valid = self.visit_apart(id, part)?;
        if is_valid {
            self.mark(position);
        } else if let Some(failure) = self.failure.as_mut().filter(|_| self.is_explaining) {
            failure.depth += 1;
        }
        Ok(is_valid)
    }

    /// Applies a subschema whose failure is not a cause.
    fn test(&mut self, id: Id, value: &Value, visit: fn(&mut Self, Id, &Value) -> Verdict) -> Verdict {
        let was_explaining = mem::replace(&mut self.is_explaining, false);
        let verdict = visit(self, id, value);
        self.is_explaining = was_explaining;
        verdict
    }

    fn matches(&mut self, pattern: &'a Pattern, text: &str, place: &Value) -> Verdict {
        let Backtracking { undecided, assumptions, .. } = &mut self.backtracking;
        let known = undecided.iter().position(|(other, same)| ptr::eq(*other, pattern) && same == text);
        if let Some(position) = known {
            return Ok(*assumptions >> position & 1 == 1);
        }
        if let Some(matches) = pattern.matches(text) {
            return Ok(matches);
        }
        undecided.push((pattern, text.into()));
        self.backtracking.place.get_or_insert(place);
        if self.backtracking.undecided.len() > UNDECIDED_MAX { Err(Limit::Backtracking) } else { Ok(false) }
    }

    fn properties(
        &mut self,
        rule: &'a Rule,
        all: &'a Properties,
        object: &Value,
        members: &Map<String, Value>,
    ) -> Verdict {
        let mut unexpected = Vec::new();
        for (position, (name, member)) in members.iter().enumerate() {
            let named = all.named.get(name);
            if let Some(&id) = named
                && !self.visit_part(id, member, position)?
            {
                return Ok(false);
            }
            let mut is_declared = named.is_some();
            for (pattern, id) in &all.patterns {
                let matches = self.matches(pattern, name, object)?;
                if matches && !self.visit_part(*id, member, position)? {
                    return Ok(false);
                }
                is_declared |= matches;
            }
            match all.additional.filter(|_| !is_declared) {
                Some(id) if self.lists_unexpected(id) => unexpected.push(position),
                Some(id) if !self.visit_part(id, member, position)? => return Ok(false),
                _ => {}
            }
        }
        // Many members make a verdict worth remembering, even if no subschema applies to them.
        self.steps += if self.is_explaining { 0 } else { members.len() };
        Ok(unexpected.is_empty() || self.fail(rule, object, &unexpected))
    }

    /// Whether the failure names all parts that the subschema `false` refuses, instead of the first one.
    fn lists_unexpected(&self, id: Id) -> bool {
        self.is_explaining && self.validator.subschemas[id].is_false()
    }

    fn names(&mut self, id: Id, object: &Value, members: &Map<String, Value>) -> Verdict {
        for (position, name) in members.keys().enumerate() {
            // All names have the same address, so their verdicts are kept apart.
            let outer = mem::take(&mut self.remembered);
            let verdict = self.visit_apart(id, &Value::from(name.as_str()));
            self.remembered = outer;
            if !verdict? {
                if let Some(failure) = self.failure.as_mut().filter(|_| self.is_explaining) {
                    failure.place = object;
                    failure.name = Some(position);
                }
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn items(&mut self, prefix: &[Id], rest: Option<Id>, items: &[Value]) -> Verdict {
        for (position, item) in items.iter().enumerate() {
            let Some(id) = prefix.get(position).copied().or(rest) else { break };
            if !self.visit_part(id, item, position)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn contains(
        &mut self,
        rule: &'a Rule,
        id: Id,
        allowed: RangeInclusive<u64>,
        array: &Value,
        items: &[Value],
    ) -> Verdict {
        let is_marking = self.is_collecting && matches!(rule, Rule::Contains { evaluates: true, .. });
        let mut matching = Vec::new();
        for (position, item) in items.iter().enumerate() {
            if matching.len() as u64 >= *allowed.start() && *allowed.end() == u64::MAX && !is_marking {
                break;
            }
            if self.test(id, item, Self::visit_apart)? {
                matching.push(position);
                if is_marking {
                    self.mark(position);
                }
            }
        }
        Ok(allowed.contains(&(matching.len() as u64)) || self.fail(rule, array, &matching))
    }

    /// If no branch is valid, the cause is the failure that lies deepest in the value.
    fn branches(&mut self, rule: &'a Rule, ids: &[Id], value: &Value) -> Verdict {
        let is_exclusive = matches!(rule, Rule::OneOf(_));
        let mut valid = None;
        let mut deepest = None::<Failure<'a>>;
        for (position, &id) in ids.iter().enumerate() {
            if !self.visit(id, value)? {
                self.keep_deeper(&mut deepest);
            } else if let Some(first) = valid.replace(position).filter(|_| is_exclusive) {
                return Ok(self.fail(rule, value, &[first, position]));
            } else if !is_exclusive && !self.is_collecting {
                break;
            }
        }
        if valid.is_none() && deepest.is_some() {
            self.failure = deepest;
            return Ok(false);
        }
        Ok(valid.is_some() || self.fail(rule, value, &[]))
    }

    fn keep_deeper(&mut self, deepest: &mut Option<Failure<'a>>) {
        let is_deeper = |failure: &mut Failure<'a>| {
            failure.is_telling() && deepest.as_ref().is_none_or(|other| failure.depth > other.depth)
        };
        if self.is_explaining
            && let Some(failure) = self.failure.take_if(is_deeper)
        {
            *deepest = Some(failure);
        }
    }

    fn unevaluated(
        &mut self,
        rule: &'a Rule,
        id: Id,
        whole: &Value,
        parts: &mut dyn Iterator<Item = &Value>,
    ) -> Verdict {
        let mut unexpected = Vec::new();
        for (position, part) in parts.enumerate() {
            if self.evaluated.last().is_some_and(|own| own.contains(position)) {
                continue;
            }
            if self.lists_unexpected(id) {
                unexpected.push(position);
            } else if !self.visit_part(id, part, position)? {
                return Ok(false);
            }
        }
        Ok(unexpected.is_empty() || self.fail(rule, whole, &unexpected))
    }
}
