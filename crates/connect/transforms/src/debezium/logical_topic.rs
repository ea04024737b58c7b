//! `ToLogicalTopicRouter` and its older name `ByLogicalTableRouter`: send the events of several tables to one topic.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Field, Origin, Record, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings,
    Struct, Transform, Type, Value, Verdict,
};

use super::envelope::{self, AFTER, BEFORE};
use crate::common::{Made, Replacement, TopicCache, structs};

const REGEX: Setting = Setting::string("topic.regex")
    .required()
    .rule(Rule::Pattern)
    .doc("A regular expression. Records of topics that it does not match as a whole stay unchanged.");
const REPLACEMENT: Setting = Setting::string("topic.replacement")
    .required()
    .doc("The new topic, in which $1 is a group of topic.regex.");
const IS_UNIQUE: Setting = Setting::boolean("key.enforce.uniqueness", true)
    .doc("Whether keys get a field that tells their tables apart.");
const TOPIC_KEY_FIELD: Setting =
    Setting::string("key.field.name").default("__dbz__sourceIdentifier").doc("The name of that field.");
const TABLE_KEY_FIELD: Setting = TOPIC_KEY_FIELD.default("__dbz__physicalTableIdentifier");
const KEY_REGEX: Setting = Setting::string("key.field.regex")
    .rule(Rule::Pattern)
    .doc("If it matches the old topic, the key's field has key.field.replacement instead of that topic.");
const KEY_REPLACEMENT: Setting = Setting::string("key.field.replacement")
    .doc("The value of the key's field, in which $1 is a group of key.field.regex.");
const NAMING: Setting = Setting::string("schema.name.adjustment.mode")
    .default("none")
    .rule(Rule::OneOfAnyCase(&["none", "avro", "avro_unicode"]))
    .doc("How characters that Avro does not allow are replaced in the new names of schemas.");
const CACHE_SIZE: Setting =
    Setting::int("logical.destination.cache.size").default("16").no_effect("the caches have a fixed size");
const OLD_CACHE_SIZE: Setting = Setting { name: "logical.table.cache.size", ..CACHE_SIZE };
pub const TOPIC_SETTINGS: &[Setting] =
    &[REGEX, REPLACEMENT, IS_UNIQUE, TOPIC_KEY_FIELD, KEY_REGEX, KEY_REPLACEMENT, NAMING, CACHE_SIZE];
pub const TABLE_SETTINGS: &[Setting] = &[
    REGEX,
    REPLACEMENT,
    IS_UNIQUE,
    TABLE_KEY_FIELD,
    KEY_REGEX,
    KEY_REPLACEMENT,
    NAMING,
    CACHE_SIZE,
    OLD_CACHE_SIZE,
];
const PURPOSE: &str = "Updating schema";

struct Router {
    topic: Replacement,
    /// The field that keys get.
    key_field: Option<Field>,
    key_value: Option<Replacement>,
    adjust: fn(&str) -> String,
    /// By the old topic; `None` if its records stay unchanged.
    routes: TopicCache<Option<Route>>,
}

struct Route {
    topic: Arc<str>,
    /// The new topic as the beginning of the names of schemas.
    namespace: String,
    /// The value of the key's field, from the first record with a key on.
    table: Option<Arc<str>>,
    keys: SchemaCache<Schema>,
    envelopes: SchemaCache<Schema>,
}

pub fn to_topic(settings: &Settings) -> Made {
    make(settings, settings.text(&TOPIC_KEY_FIELD))
}

pub fn by_table(settings: &Settings) -> Made {
    make(settings, settings.text(&TABLE_KEY_FIELD))
}

fn make(settings: &Settings, key_field: &str) -> Made {
    if let Some(empty) = [REGEX, REPLACEMENT].iter().find(|setting| settings.text(setting).is_empty()) {
        return Err(Failure::fatal(format!("{} must not be empty", empty.name)));
    }
    Ok(Box::new(Router {
        topic: Replacement::new(settings.text(&REGEX), settings.text(&REPLACEMENT))?,
        key_field: settings.flag(&IS_UNIQUE).then(|| Field::new(key_field, Schema::required(Type::String))),
        key_value: match (settings.text(&KEY_REGEX), settings.text(&KEY_REPLACEMENT)) {
            ("", _) => None,
            (_, "") => {
                return Err(Failure::fatal(
                    "key.field.replacement must be non-empty if key.field.regex is set.",
                ));
            }
            (regex, template) => Some(Replacement::new(regex, template)?),
        },
        adjust: match settings.text(&NAMING).to_ascii_lowercase().as_str() {
            "avro" => with_underscores,
            "avro_unicode" => with_code_units,
            _ => str::to_owned,
        },
        routes: TopicCache::default(),
    }))
}

fn with_underscores(name: &str) -> String {
    let kept = |(at, unit): (usize, u16)| allowed(unit).filter(|c| at > 0 || *c != '.').unwrap_or('_');
    let start = name.starts_with(|c: char| c.is_ascii_digit()).then_some('_');
    start.into_iter().chain(name.encode_utf16().enumerate().map(kept)).collect()
}

fn with_code_units(name: &str) -> String {
    let kept = |(at, unit): (usize, u16)| match allowed(unit).filter(|c| at > 0 || c.is_ascii_alphabetic()) {
        Some(c) => c.to_string(),
        None => format!("_u{}{unit:x}", if unit < 0x100 { "00" } else { "" }),
    };
    name.encode_utf16().enumerate().map(kept).collect()
}

fn allowed(unit: u16) -> Option<char> {
    char::from_u32(unit.into()).filter(|c| c.is_ascii_alphanumeric() || *c == '.')
}

impl Transform for Router {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let route = self.routes.get_or_derive(&record.topic, || {
            Ok(self.topic.apply(&record.topic)?.filter(|topic| !topic.is_empty()).map(|topic| {
                let (keys, envelopes) = Default::default();
                Route { namespace: (self.adjust)(&topic), topic, table: None, keys, envelopes }
            }))
        })?;
        let Some(route) = route else { return Ok(Verdict::Keep) };
        record.key = match std::mem::take(&mut record.key.value) {
            Value::Null => SchemaAndValue::NULL,
            Value::Struct(key) => {
                if self.key_field.is_some() && route.table.is_none() {
                    let replaced = self.key_value.as_ref().map_or(Ok(None), |it| it.apply(&record.topic))?;
                    route.table = replaced.or_else(|| Some(Arc::clone(&record.topic)));
                }
                route.key(key, self.key_field.as_ref())?
            }
            other => return Err(structs::no_struct(other.type_name(), PURPOSE)),
        };
        if let Some(old) = envelope::schema_of(&record.value).filter(|_| !record.value.value.is_null()) {
            record.value = route.envelope(structs::take(&mut record.value.value, &old, PURPOSE)?)?;
        }
        record.topic = Arc::clone(&route.topic);
        Ok(Verdict::Keep)
    }
}

impl Route {
    fn key(&mut self, key: Struct, field: Option<&Field>) -> Result<SchemaAndValue, Failure> {
        let old = key.schema();
        let schema = self.keys.get_or_derive(old, || {
            let fields = old.fields().iter().chain(field).cloned().collect();
            Ok(renamed(old, structs::type_of(fields)?, &self.namespace, ".Key"))
        })?;
        let mut values = structs::copied(key, false)?;
        values.extend(self.table.clone().map(Value::String));
        Ok(structs::data(schema, values))
    }

    fn envelope(&mut self, event: Struct) -> Result<SchemaAndValue, Failure> {
        let old = event.schema();
        let schema = self.envelopes.get_or_derive(old, || {
            let mut fields = old.fields().to_vec();
            for row in fields.iter_mut().filter(|field| is_row(field)) {
                let kind = Type::Struct(structs::fields_of(&row.schema, PURPOSE)?.to_vec());
                row.schema = renamed(&row.schema, kind, &self.namespace, ".Value");
            }
            Ok(renamed(old, Type::Struct(fields), &self.namespace, envelope::SUFFIX))
        })?;
        let mut values = structs::copied(event, true)?;
        for (field, value) in
            schema.fields().iter().zip(&mut values).filter(|(field, value)| is_row(field) && !value.is_null())
        {
            let row = structs::take(value, &field.schema, PURPOSE)?;
            *value = Struct::new(field.schema.clone(), structs::copied(row, false)?).into();
        }
        Ok(structs::data(schema, values))
    }
}

fn is_row(field: &Field) -> bool {
    matches!(&*field.name, BEFORE | AFTER)
}

fn renamed(old: &Schema, kind: Type, namespace: &str, suffix: &str) -> Schema {
    SchemaBuilder { is_optional: old.is_optional, ..structs::like(old, kind) }
        .named(&[namespace, suffix].concat())
        .build()
}
