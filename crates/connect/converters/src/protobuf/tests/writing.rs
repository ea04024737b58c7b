//! Derived and selected schemas, the numbers of fields, and nulls.

use klamm_connect_api::FailureKind::{BadRecord, Fatal};
use klamm_connect_api::{Schema, SchemaAndValue, SchemaBuilder, Type, Value};

use super::start;
use crate::tests::mock::MockRegistry;
use crate::tests::task::{row, shown};

const LATEST: [(&str, &str); 3] = [
    ("auto.register.schemas", "false"),
    ("use.latest.version", "true"),
    ("latest.compatibility.strict", "false"),
];

fn numbers(names: &[&str], value: i32) -> SchemaAndValue {
    row("Row", names.iter().map(|name| (*name, Schema::required(Type::Int32), value.into())).collect())
}

fn last_schema(registry: &MockRegistry) -> String {
    registry.state().schemas.last().unwrap().1.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn an_envelope_declares_its_row_once_and_can_keep_the_names_of_types() {
    let registry = MockRegistry::with("PROTOBUF", &[]);
    let day = SchemaBuilder::new(Type::Int32)
        .named("io.debezium.time.Date")
        .with_parameter("note", "\"ä\n")
        .optional()
        .build();
    let after = row("my-db.t.Value", vec![("day", day.clone(), 3.into())]);
    let schema = after.schema.unwrap();
    let before = ("before", schema.to_builder().optional().build(), Value::Null);
    let event = row("my-db.t.Envelope", vec![before, ("after", schema, after.value)]);
    assert_eq!(start(&registry, &[]).write("t", &event).await.unwrap_err().kind, Fatal);

    let mut task = start(&registry, &[("scrub.invalid.names", "true")]);
    assert_eq!(task.write("t", &event).await.unwrap(), [0, 0, 0, 0, 1, 0, 0x12, 2, 8, 3]);
    let expected = "syntax = \"proto3\"; package my_db.t; \
                    message Envelope { Value before = 1; Value after = 2; message Value { int32 day = 1; } }";
    assert_eq!(last_schema(&registry), expected);
    assert!(task.warnings.all()[0].contains("klamm.type.names"));

    let mut task = start(&registry, &[("scrub.invalid.names", "true"), ("klamm.type.names", "true")]);
    let bytes = task.write("t", &event).await.unwrap();
    let read = task.read("t", &bytes).await.unwrap().schema.unwrap();
    assert_eq!(read.name.as_deref(), Some("my_db.t.Envelope"));
    assert_eq!(read.fields()[1].schema.fields()[0].schema, day);
    assert!(task.warnings.all().is_empty());
}

#[tokio::test]
async fn a_field_keeps_its_number_when_columns_are_dropped_or_inserted() {
    let registry = MockRegistry::with("PROTOBUF", &[]);
    for (columns, id, expected) in [
        (&["a", "b", "c"][..], 1, &[1, 2, 3][..]),
        (&["a", "c"], 2, &[1, 3]),
        (&["a"], 3, &[1]),
        (&["d", "a"], 4, &[1, 4]),
        (&["a", "b", "c"], 1, &[1, 2, 3]),
    ] {
        let bytes = start(&registry, &[]).write("t", &numbers(columns, 7)).await.unwrap();
        let written: Vec<u8> = bytes[6..].iter().step_by(2).map(|key| key >> 3).collect();
        assert_eq!((bytes[4], &written[..]), (id, expected));
    }
}

#[tokio::test]
async fn null_is_kept_or_its_loss_is_a_warning() {
    let with_default = SchemaBuilder::new(Type::Int32).optional().with_default(5.into()).build();
    let list = Schema::optional(Type::Array(Schema::optional(Type::Int32)));
    let optional = ("optional.for.nullables", "true");
    for (schema, settings, expected, warning) in [
        (&Schema::optional(Type::Int32), &[][..], "0", "value.converter.optional.for.nullables"),
        (&with_default, &[optional], "5", "ignore.default.for.nullables"),
        (&with_default, &[optional, ("ignore.default.for.nullables", "true")], "null", ""),
        (&list, &[optional], "[]", "an empty one"),
    ] {
        let registry = MockRegistry::with("PROTOBUF", &[]);
        let mut task = start(&registry, settings);
        let bytes = task.write("t", &row("Row", vec![("a", schema.clone(), Value::Null)])).await.unwrap();
        assert_eq!(shown(&task.read("t", &bytes).await.unwrap()), format!("{{\"a\":{expected}}}"));
        let warnings = task.warnings.all().concat();
        assert!(warnings.contains(warning) && warnings.is_empty() == warning.is_empty(), "{warnings}");
        let with_null = row("Row", vec![("a", list.clone(), Value::Array(vec![Value::Null]))]);
        assert_eq!(task.write("u", &with_null).await.unwrap_err().kind, BadRecord);
    }
}

#[tokio::test]
async fn a_selected_schema_decides_the_message_and_the_numbers_and_types_of_fields() {
    let text = "syntax = 'proto3'; message First { int32 a = 2; } \
                message Row { fixed32 b = 3; sint64 a = 9; string s = 1; oneof o { int32 x = 4; int32 y = 5; } }";
    let registry = MockRegistry::with("PROTOBUF", &[text]);
    let mut task = start(&registry, &LATEST);
    assert_eq!(
        task.write("t", &numbers(&["a", "b"], 7)).await.unwrap()[4..],
        [1, 2, 2, 29, 7, 0, 0, 0, 72, 14]
    );
    let other = row("Other", vec![("a", Schema::required(Type::Int8), 7_i8.into())]);
    assert_eq!(task.write("t", &other).await.unwrap()[5..], [0, 16, 7]);
    for (columns, kind, cause) in [
        (&["b"][..], BadRecord, "outside the range"),
        (&["x", "y"], BadRecord, "several fields"),
        (&["c"], Fatal, "has no field c"),
        (&["s"], Fatal, "INT32 cannot be written as string"),
    ] {
        let failure = task.write("t", &numbers(columns, -1)).await.unwrap_err();
        assert!(failure.kind == kind && failure.message.contains(cause), "{failure:?}");
    }
}

#[tokio::test]
async fn enums_and_oneofs_that_were_read_are_written_again() {
    let text =
        "syntax = 'proto3'; enum E { A = 0; B = 4; } message M { E e = 1; oneof o { E x = 2; bool y = 3; } }";
    for setting in ["generalized.sum.type.support", "int.for.enums", "enhanced.protobuf.schema.support"] {
        let registry = MockRegistry::with("PROTOBUF", &[text]);
        let mut task = start(&registry, &[(setting, "true")]);
        let data = task.read("t", &[0, 0, 0, 0, 1, 0, 8, 4, 24, 0]).await.unwrap();
        assert_eq!(task.write("u", &data).await.unwrap()[6..], [8, 4, 24, 0]);
        assert!(
            last_schema(&registry).ends_with("oneof o { E x = 2; bool y = 3; } enum E { A = 0; B = 4; } }")
        );
    }
}

#[tokio::test]
async fn the_null_arrays_of_a_schema_change_cause_no_warning() {
    let registry = MockRegistry::with("PROTOBUF", &[]);
    let mut task = start(&registry, &[]);
    let list = ("enumValues", Schema::optional(Type::Array(Schema::required(Type::String))), Value::Null);
    task.write("t", &row("io.debezium.connector.mysql.SchemaChangeValue", vec![list])).await.unwrap();
    assert!(task.warnings.all().is_empty());
}
