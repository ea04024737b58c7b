//! The config of a subject, a context or the registry.

use klamm_schema::Rules;

use super::json::{Fields, Object, Read, ToJson};
use super::level::Level;
use super::metadata::Metadata;
use super::rule_set::RuleSet;

/// The name of the level in records and in responses to GET.
pub const LEVEL: &str = "compatibilityLevel";
/// The name of the level in a PUT request and in its response.
pub const LEVEL_IN_UPDATES: &str = "compatibility";

pub const POLICY: &str = "compatibilityPolicy";

type Reader = fn(Fields<'_>, &str) -> Read<Option<Setting>>;

const TEXT: Reader = |fields, name| Ok(fields.text(name)?.filter(|text| !text.is_empty()).map(Setting::Text));
const FLAG: Reader = |fields, name| Ok(fields.flag(name)?.map(Setting::Flag));
const METADATA: Reader = |fields, name| Ok(fields.object(name, Metadata::read)?.map(Setting::Metadata));
const RULES: Reader = |fields, name| Ok(fields.object(name, RuleSet::read)?.map(Setting::Rules));
const LEVEL_NAME: Reader = |fields, name| {
    let level = |text: String| Level::from_name(&text).ok_or_else(|| format!("'{text}' is not a level"));
    Ok(fields.text(name)?.map(level).transpose()?.map(Setting::Level))
};

const FIELDS: [(&str, Reader); 13] = [
    ("alias", TEXT),
    ("aliasForDeks", TEXT),
    ("normalize", FLAG),
    ("validateFields", FLAG),
    ("validateNewSchemas", FLAG),
    ("validateRules", FLAG),
    (LEVEL, LEVEL_NAME),
    (POLICY, TEXT),
    ("compatibilityGroup", TEXT),
    ("defaultMetadata", METADATA),
    ("overrideMetadata", METADATA),
    ("defaultRuleSet", RULES),
    ("overrideRuleSet", RULES),
];

#[derive(Clone, Debug, PartialEq, Eq)]
enum Setting {
    Text(String),
    Flag(bool),
    Level(Level),
    Metadata(Metadata),
    Rules(RuleSet),
}

/// The settings in the order of [`FIELDS`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config(Box<[Option<Setting>; FIELDS.len()]>);

/// The settings that a request names, by their positions in [`FIELDS`]. `None` removes a setting.
#[derive(Clone, Debug)]
pub struct Update(Vec<(usize, Option<Setting>)>);

impl Update {
    pub fn read(fields: Fields<'_>) -> Read<Update> {
        let mut changes = Vec::new();
        for (at, (name, read)) in FIELDS.into_iter().enumerate() {
            let name = if name == LEVEL && fields.has(LEVEL_IN_UPDATES) { LEVEL_IN_UPDATES } else { name };
            if fields.has(name) {
                changes.push((at, read(fields, name)?));
            }
        }
        Ok(Update(changes))
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn rule_sets(&self) -> impl Iterator<Item = &RuleSet> {
        self.0.iter().filter_map(|(_, setting)| match setting {
            Some(Setting::Rules(rules)) => Some(rules),
            _ => None,
        })
    }

    pub fn applied_to(&self, mut config: Config) -> Config {
        for (at, setting) in &self.0 {
            config.0[*at].clone_from(setting);
        }
        config
    }
}

impl Config {
    pub fn read(fields: Fields<'_>) -> Read<Config> {
        Ok(Update::read(fields)?.applied_to(Config::default()))
    }

    pub fn with_default_level(mut self, level: Level) -> Config {
        if let Some(at) = position(LEVEL) {
            self.0[at].get_or_insert(Setting::Level(level));
        }
        self
    }

    fn get(&self, name: &str) -> Option<&Setting> {
        self.0[position(name)?].as_ref()
    }

    pub fn level(&self) -> Level {
        if let Some(Setting::Level(level)) = self.get(LEVEL) { *level } else { Level::default() }
    }

    /// A policy that another registry has stored and this one lacks counts as the default.
    pub fn rules(&self) -> Rules {
        self.text(POLICY).and_then(rules_of).unwrap_or(Rules::Usual)
    }

    pub fn flag(&self, name: &str) -> Option<bool> {
        if let Setting::Flag(flag) = self.get(name)? { Some(*flag) } else { None }
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        if let Setting::Text(text) = self.get(name)? { Some(text) } else { None }
    }

    pub fn metadata(&self, name: &str) -> Option<Metadata> {
        if let Setting::Metadata(metadata) = self.get(name)? { Some(metadata.clone()) } else { None }
    }

    pub fn rule_set(&self, name: &str) -> Option<RuleSet> {
        if let Setting::Rules(rules) = self.get(name)? { Some(rules.clone()) } else { None }
    }

    pub fn add_to(&self, object: Object) -> Object {
        let fields = FIELDS.iter().zip(self.0.iter());
        fields.fold(object, |object, ((name, _), setting)| object.with_some(name, setting.as_ref()))
    }
}

pub fn rules_of(policy: &str) -> Option<Rules> {
    let all = [("STRICT", Rules::Usual), ("LENIENT", Rules::Lenient), ("EXACT", Rules::Exact)];
    all.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(policy)).map(|(_, rules)| rules)
}

fn position(name: &str) -> Option<usize> {
    FIELDS.iter().position(|(found, _)| *found == name)
}

impl ToJson for Config {
    fn write(&self, out: &mut String) {
        self.add_to(Object::default()).write(out);
    }
}

impl ToJson for Update {
    fn write(&self, out: &mut String) {
        let name = |at: usize| if FIELDS[at].0 == LEVEL { LEVEL_IN_UPDATES } else { FIELDS[at].0 };
        self.0
            .iter()
            .fold(Object::default(), |object, (at, setting)| object.with(name(*at), setting))
            .write(out);
    }
}

impl ToJson for Setting {
    fn write(&self, out: &mut String) {
        match self {
            Setting::Text(text) => text.write(out),
            Setting::Flag(flag) => flag.write(out),
            Setting::Level(level) => level.name().write(out),
            Setting::Metadata(metadata) => metadata.write(out),
            Setting::Rules(rules) => rules.write(out),
        }
    }
}
