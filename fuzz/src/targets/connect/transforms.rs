//! Transforms and predicates: their settings, such as paths, casts and replacements, and a record that they get.

use std::sync::LazyLock;

use klamm_connect_api::plugin::{Class, Factory};
use klamm_connect_api::{FailureKind, Header, Plugins, Record, SchemaAndValue, Settings, Value};

use super::json::{converter, decode};
use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};

/// Some settings are regular expressions.
pub const TRANSFORMS: Part = Part::new("transforms", transform, transform_seeds).with_memory_mib(512);
pub const PATHS: Part = Part::new("paths", path, || vec![seed(&[], &[b"a.b", b"", b"c"], b"")]);

static PLUGINS: LazyLock<Plugins> = LazyLock::new(|| klamm_connect_transforms::register(Plugins::default()));

/// Maximum number of names in a path.
const DEPTH_MAX: usize = 8;

fn class_index(name: &str) -> usize {
    PLUGINS.classes().iter().position(|class| class.name.ends_with(name)).expect("a known class")
}

/// A class, its settings, and the key and value as JSON with a schema. Structs keep the fields of their schemas.
fn transform(mut input: Input<'_>) -> Accepted {
    let class: Class = input.pick(PLUGINS.classes());
    let settings = super::settings(class.settings, input.text()?)?;
    let data = decode(&mut *converter("JsonConverter", ""), input.rest())?;
    let mut record = Record::new("shop.public.orders", data.clone());
    record.timestamp_ms = Some(1_790_000_000_000);
    record.headers.push(Header { key: "h".into(), value: data.clone() });
    record.key = data;
    let result = match class.factory {
        Factory::Transform(make) => make(&settings).ok()?.apply(&mut record, None).map(drop),
        Factory::Predicate(make) => make(&settings).ok()?.test(&record).map(drop),
        _ => panic!("{} is neither a transform nor a predicate", class.name),
    };
    // A transient failure would be repeated for ever.
    result.inspect_err(|failure| assert_ne!(failure.kind, FailureKind::Transient)).ok()?;
    for part in [&record.key, &record.value] {
        if let (Some(schema), Value::Struct(fields)) = (&part.schema, &part.value) {
            assert_eq!(fields.values().len(), schema.fields().len(), "{}", class.name);
        }
    }
    Some(())
}

/// A path of names in backticks finds the value in maps with these keys.
fn path(mut input: Input<'_>) -> Accepted {
    let mut names = Vec::new();
    while names.is_empty() || (!input.is_empty() && names.len() < DEPTH_MAX) {
        names.push(input.text().filter(|name| !name.contains(['`', '\\']))?);
    }
    let nested = names.iter().rfold(Value::Int8(7), |inner, name| Value::Map(vec![((*name).into(), inner)]));
    let path = format!("`{}`", names.join("`.`"));
    let class = PLUGINS.classes()[class_index("ExtractField$Value")];
    let Factory::Transform(make) = class.factory else { panic!("ExtractField is a transform") };
    let settings = Settings::of(class.settings, &[("field", &path), ("field.syntax.version", "V2")]);
    let mut record = Record::new("topic", SchemaAndValue::schemaless(nested));
    make(&settings.expect("valid settings")).expect("a path").apply(&mut record, None).expect("a map");
    assert_eq!(record.value.value, Value::Int8(7), "{path}");
    Some(())
}

const SETTINGS: [(&str, &str); 17] = [
    ("Cast$Value", "spec=id:string, at : int32"),
    ("ExtractField$Value", "field=after.`a.b`\nfield.syntax.version=V2"),
    ("Flatten$Value", "delimiter=_"),
    ("HeaderFrom$Key", "fields=id,op\nheaders=h,g\noperation=move"),
    ("HoistField$Key", "field=all"),
    ("InsertField$Value", "topic.field=t!\ntimestamp.field=ts?\nstatic.field=s\nstatic.value=1e3"),
    ("MaskField$Value", "fields=id\nreplacement=0"),
    ("ReplaceField$Value", "renames=id:n\nexclude=op"),
    ("TimestampConverter$Value", "field=at\ntarget.type=string\nformat=yyyy-MM-dd\nunix.precision=seconds"),
    ("TimestampConverter$Value", "field=day\ntarget.type=Date\nformat=yyyy-MM-dd"),
    ("ValueToKey", "fields=id,after.`a.b`\nfield.syntax.version=V2"),
    ("InsertHeader", "header=g\nvalue.literal=[1,{\"a\":2.5}]"),
    (".RegexRouter", "regex=shop\\.(\\w+)\\.(?<table>.*)\nreplacement=${table}-$1\\$"),
    ("TimestampRouter", "topic.format=${topic}-${timestamp}\ntimestamp.format=YYYYww"),
    ("TopicNameMatches", "pattern=(?i)SHOP.*"),
    ("ExtractNewRecordState", "add.fields=op,source.table:t\nadd.headers=op\nroute.by.field=a.b"),
    ("ByLogicalTableRouter", "topic.regex=(.*)\\.orders\ntopic.replacement=$1.all"),
];

const SCHEMA: &str = r#"{"type":"struct","name":"shop.Envelope","fields":[{"field":"id","type":"int32","default":1},
{"field":"at","type":"int64"},{"field":"day","type":"string"},{"field":"op","type":"string"},
{"field":"after","type":"struct","optional":true,"fields":[{"field":"a.b","type":"string"}]},
{"field":"source","type":"struct","fields":[{"field":"table","type":"string"}]}]}"#;
const PAYLOAD: &str =
    r#"{"id":7,"at":1790000000,"day":"2026-03-01","op":"c","after":{"a.b":"x"},"source":{"table":"orders"}}"#;

fn transform_seeds() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for schema in [SCHEMA, "null"] {
        let record = format!(r#"{{"schema":{schema},"payload":{PAYLOAD}}}"#);
        for (class, settings) in SETTINGS {
            seeds.push(seed(&[class_index(class) as u8], &[settings.as_bytes()], record.as_bytes()));
        }
    }
    seeds
}
