//! Rules of data contracts. The registry stores them, and serializers run them.

use std::collections::{BTreeMap, BTreeSet};

use super::json::{Fields, Object, Read, ToJson};

const DATA_MODES: [&str; 3] = ["WRITE", "READ", "WRITEREAD"];
/// The lists of a rule set, with the modes that their rules can have.
const LISTS: [(&str, [&str; 3]); 3] = [
    ("migrationRules", ["UPGRADE", "DOWNGRADE", "UPDOWN"]),
    ("domainRules", DATA_MODES),
    ("encodingRules", DATA_MODES),
];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleSet {
    /// The lists of rules, in the order of [`LISTS`].
    lists: [Vec<Rule>; 3],
    enable_at: Option<String>,
}

/// A rule of a data contract. Texts that are missing are empty.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Rule {
    name: String,
    doc: String,
    kind: String,
    mode: String,
    executor: String,
    tags: BTreeSet<String>,
    params: BTreeMap<String, String>,
    expr: String,
    on_success: String,
    on_failure: String,
    is_disabled: bool,
}

impl RuleSet {
    pub fn read(fields: Fields<'_>) -> Read<RuleSet> {
        let [migration, domain, encoding] = LISTS.map(|(name, _)| fields.objects(name, Rule::read));
        Ok(RuleSet { lists: [migration?, domain?, encoding?], enable_at: fields.text("enableAt")? })
    }

    /// Refuses what Confluent's clients could not read or run.
    pub fn validate(&self) -> Result<(), String> {
        let places = ["ALL", "CLIENT", "GATEWAY", "SERVER", "NONE"];
        if self.enable_at.as_deref().is_some_and(|place| !places.contains(&place)) {
            return Err(format!("'enableAt' must be one of {}", places.join(", ")));
        }
        let mut names = BTreeSet::new();
        for (rules, (list, modes)) in self.lists.iter().zip(LISTS) {
            for rule in rules {
                let fault =
                    if names.insert(&rule.name) { rule.fault(modes) } else { Some("a unique name".into()) };
                if let Some(needed) = fault {
                    return Err(format!("the rule '{}' in '{list}' must have {needed}", rule.name));
                }
            }
        }
        Ok(())
    }

    /// Rules of `other` come last, and replace those with the same name.
    pub fn merge(mut self, other: RuleSet) -> RuleSet {
        for (rules, added) in self.lists.iter_mut().zip(other.lists) {
            let names: BTreeSet<&String> = added.iter().map(|rule| &rule.name).collect();
            rules.retain(|rule| !names.contains(&rule.name));
            rules.extend(added);
        }
        RuleSet { lists: self.lists, enable_at: other.enable_at.or(self.enable_at) }
    }

    pub fn has_type(&self, executor: &str) -> bool {
        self.lists.iter().flatten().any(|rule| rule.executor == executor)
    }

    /// The texts from which the GUID is computed.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.lists.iter().flatten().flat_map(Rule::texts).chain(self.enable_at.as_deref())
    }
}

impl Rule {
    fn read(fields: Fields<'_>) -> Read<Rule> {
        let text = |name| fields.text(name).map(Option::unwrap_or_default);
        Ok(Rule {
            name: text("name")?,
            doc: text("doc")?,
            kind: fields.text("kind")?.unwrap_or_else(|| "TRANSFORM".into()),
            mode: fields.text("mode")?.unwrap_or_else(|| "WRITEREAD".into()),
            executor: text("type")?,
            tags: fields.text_set("tags")?,
            params: fields.text_map("params")?,
            expr: text("expr")?,
            on_success: text("onSuccess")?,
            on_failure: text("onFailure")?,
            is_disabled: fields.flag("disabled")?.unwrap_or_default(),
        })
    }

    /// Says what the rule lacks, if it is incomplete.
    fn fault(&self, modes: [&str; 3]) -> Option<String> {
        if self.name.is_empty() || self.executor.is_empty() {
            Some("a name and a type".into())
        } else if !["TRANSFORM", "CONDITION"].contains(&self.kind.as_str()) {
            Some("the kind TRANSFORM or CONDITION".into())
        } else {
            (!modes.contains(&self.mode.as_str())).then(|| format!("one of the modes {}", modes.join(", ")))
        }
    }

    fn texts(&self) -> impl Iterator<Item = &str> {
        let first = [&self.name, &self.doc, &self.kind, &self.mode, &self.executor].into_iter();
        let params = self.params.iter().flat_map(|(name, value)| [name, value]);
        let texts =
            first.chain(&self.tags).chain(params).chain([&self.expr, &self.on_success, &self.on_failure]);
        texts.map(String::as_str).chain(self.is_disabled.then_some("\u{1}"))
    }
}

impl ToJson for RuleSet {
    fn write(&self, out: &mut String) {
        let mut object = Object::default();
        for (rules, (list, _)) in self.lists.iter().zip(LISTS) {
            object = object.with_if(!rules.is_empty(), list, rules);
        }
        object.with_some("enableAt", self.enable_at.as_ref()).write(out);
    }
}

impl ToJson for Rule {
    fn write(&self, out: &mut String) {
        Object::default()
            .with("name", &self.name)
            .with_if(!self.doc.is_empty(), "doc", &self.doc)
            .with("kind", &self.kind)
            .with("mode", &self.mode)
            .with("type", &self.executor)
            .with_if(!self.tags.is_empty(), "tags", &self.tags)
            .with_if(!self.params.is_empty(), "params", &self.params)
            .with_if(!self.expr.is_empty(), "expr", &self.expr)
            .with_if(!self.on_success.is_empty(), "onSuccess", &self.on_success)
            .with_if(!self.on_failure.is_empty(), "onFailure", &self.on_failure)
            .with("disabled", self.is_disabled)
            .write(out);
    }
}
