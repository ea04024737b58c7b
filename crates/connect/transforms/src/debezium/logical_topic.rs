//! `ToLogicalTopicRouter` and its older name `ByLogicalTableRouter`: send the events of several tables to one
//! topic.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Field, Origin, Record, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings,
    Struct, Transform, Type, Value, Verdict,
};

use super::envelope::{self, AFTER, BEFORE};
use super::names::{with_code_units, with_underscores};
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

// The two values of the last argument of `structs::copied`.
const WITH_DEFAULTS: bool = true;
const WITHOUT_DEFAULTS: bool = false;

struct Router {
    /// Derives the new topic from the old one.
    topic: Replacement,
    /// The field that is added to keys, so that rows of different tables have different keys. It is `None`
    /// with `key.enforce.uniqueness=false`.
    key_field: Option<Field>,
    /// Derives the value of that field from the old topic.
    key_value: Option<Replacement>,
    /// Makes the new topic valid as a part of the names of schemas (`schema.name.adjustment.mode`).
    adjust_name: fn(&str) -> String,
    /// The route for each old topic, or `None` if its records stay unchanged.
    routes: TopicCache<Option<Route>>,
}

/// What happens to the records of one old topic.
struct Route {
    /// The new topic.
    topic: Arc<str>,
    /// The new topic as the beginning of the names of schemas.
    namespace: String,
    /// The value of the field that is added to keys. It is derived for the first record that has a key.
    table: Option<Arc<str>>,
    /// The new schemas of keys and of envelopes, by the old ones.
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
    let topic = Replacement::new(settings.text(&REGEX), settings.text(&REPLACEMENT))?;
    let key_field = settings.flag(&IS_UNIQUE).then(|| Field::new(key_field, Schema::required(Type::String)));
    let key_value = match (settings.text(&KEY_REGEX), settings.text(&KEY_REPLACEMENT)) {
        ("", _) => None,
        (_, "") => {
            return Err(Failure::fatal("key.field.replacement must be non-empty if key.field.regex is set."));
        }
        (regex, template) => Some(Replacement::new(regex, template)?),
    };
    let adjust_name: fn(&str) -> String = match settings.text(&NAMING).to_ascii_lowercase().as_str() {
        "avro" => with_underscores,
        "avro_unicode" => with_code_units,
        _ => str::to_owned,
    };
    Ok(Box::new(Router { topic, key_field, key_value, adjust_name, routes: TopicCache::default() }))
}

impl Transform for Router {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let route = self.routes.get_or_derive(&record.topic, || {
            let new_topic = self.topic.apply(&record.topic)?.filter(|topic| !topic.is_empty());
            Ok(new_topic.map(|topic| Route::new(topic, self.adjust_name)))
        })?;
        let Some(route) = route else { return Ok(Verdict::Keep) };
        record.key = match std::mem::take(&mut record.key.value) {
            Value::Null => SchemaAndValue::NULL,
            Value::Struct(key) => {
                if self.key_field.is_some() && route.table.is_none() {
                    let replaced = match &self.key_value {
                        Some(replacement) => replacement.apply(&record.topic)?,
                        None => None,
                    };
                    route.table = Some(replaced.unwrap_or_else(|| Arc::clone(&record.topic)));
                }
                route.key(key, self.key_field.as_ref())?
            }
            other => return Err(structs::no_struct(other.type_name(), PURPOSE)),
        };
        if !record.value.value.is_null()
            && let Some(old) = envelope::schema_of(&record.value)
        {
            let event = structs::take(&mut record.value.value, &old, PURPOSE)?;
            record.value = route.envelope(event)?;
        }
        record.topic = Arc::clone(&route.topic);
        Ok(Verdict::Keep)
    }
}

impl Route {
    fn new(topic: Arc<str>, adjust_name: fn(&str) -> String) -> Route {
        Route {
            namespace: adjust_name(&topic),
            topic,
            table: None,
            keys: SchemaCache::default(),
            envelopes: SchemaCache::default(),
        }
    }

    /// Names the schema of a key after the new topic, and adds `field` to it.
    fn key(&mut self, key: Struct, field: Option<&Field>) -> Result<SchemaAndValue, Failure> {
        let old = key.schema();
        let schema = self.keys.get_or_derive(old, || {
            let mut fields = old.fields().to_vec();
            if let Some(field) = field {
                fields.push(field.clone());
            }
            Ok(renamed(old, structs::type_of(fields)?, &self.namespace, ".Key"))
        })?;
        let mut values = structs::copied(key, WITHOUT_DEFAULTS)?;
        if let Some(table) = &self.table {
            values.push(Value::String(Arc::clone(table)));
        }
        Ok(structs::data(schema, values))
    }

    /// Names the schemas of an envelope and of its two rows after the new topic.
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
        let mut values = structs::copied(event, WITH_DEFAULTS)?;
        for (field, value) in schema.fields().iter().zip(&mut values) {
            if is_row(field) && !value.is_null() {
                let row = structs::take(value, &field.schema, PURPOSE)?;
                let columns = structs::copied(row, WITHOUT_DEFAULTS)?;
                *value = Struct::new(field.schema.clone(), columns).into();
            }
        }
        Ok(structs::data(schema, values))
    }
}

fn is_row(field: &Field) -> bool {
    matches!(&*field.name, BEFORE | AFTER)
}

fn renamed(old: &Schema, kind: Type, namespace: &str, suffix: &str) -> Schema {
    let builder = SchemaBuilder { is_optional: old.is_optional, ..structs::like(old, kind) };
    builder.named(&[namespace, suffix].concat()).build()
}
