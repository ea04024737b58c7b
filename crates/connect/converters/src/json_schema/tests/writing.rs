//! Derived and selected schemas, and the warnings of a source.

use klamm_connect_api::FailureKind::BadRecord;
use klamm_connect_api::{Decimal, Schema, SchemaAndValue, SchemaBuilder, Type, Value};

use super::start;
use crate::tests::mock::MockRegistry;
use crate::tests::task::row;

fn order() -> SchemaAndValue {
    let state =
        SchemaBuilder::new(Type::String).named("State").with_version(1).with_parameter("allowed", "new");
    let state = state.with_default("new".into()).optional().build();
    row("Order", vec![("id", Schema::required(Type::Int32), 1.into()), ("val", state, Value::Null)])
}

#[tokio::test]
async fn the_schema_has_the_order_of_java_and_an_equal_version_is_reused() {
    let registry = MockRegistry::with("JSON", &[]);
    start(&registry, &[]).write("t", &order()).await.unwrap();
    let expected = "{'type':'object','title':'Order','properties':{'val':{'connect.index':1,'oneOf':[{'type':'null'},\
        {'type':'string','title':'State','default':'new','connect.version':1,'connect.parameters':{'allowed':'new'}}]},\
        'id':{'type':'integer','connect.index':0,'connect.type':'int32'}}}";
    assert_eq!(registry.state().schemas[0].1.replace('"', "'"), expected);
    let reordered = expected.replace("'type':'object','title':'Order'", "'title':'Order','type':'object'");
    let registry = MockRegistry::with("JSON", &[&reordered.replace('\'', "\""), "{}"]);
    assert_eq!(start(&registry, &[]).write("t", &order()).await.unwrap()[4], 1);
}

#[tokio::test]
async fn a_warning_names_the_setting_that_ends_it() {
    let price = SchemaAndValue::new(&SchemaBuilder::decimal(2).build(), Decimal::new(150, 2));
    for (data, setting, usual, cured) in [
        (
            order(),
            ("ignore.default.for.nullables", "true"),
            r#"{"id":1,"val":"new"}"#,
            r#"{"id":1,"val":null}"#,
        ),
        (price, ("decimal.format", "NUMERIC"), r#""AJY=""#, "1.50"),
    ] {
        let registry = MockRegistry::with("JSON", &[]);
        let mut task = start(&registry, &[]);
        assert_eq!(&task.write("t", &data).await.unwrap()[5..], usual.as_bytes());
        assert!(task.warnings.all()[0].contains(setting.0));
        let mut task = start(&registry, &[setting, ("json.fail.invalid.schema", "true")]);
        assert_eq!(&task.write("t", &data).await.unwrap()[5..], cured.as_bytes());
        assert!(task.warnings.all().is_empty());
    }
}

#[tokio::test]
async fn a_record_that_violates_the_selected_schema_is_reported() {
    let registry = MockRegistry::with("JSON", &[r#"{"type":"integer","maximum":9}"#]);
    let mut settings = vec![
        ("auto.register.schemas", "false"),
        ("use.schema.id", "1"),
        ("id.compatibility.strict", "false"),
    ];
    let mut task = start(&registry, &settings);
    for (number, warnings) in [(9, 0), (10, 1)] {
        task.write("t", &SchemaAndValue::schemaless(number)).await.unwrap();
        assert_eq!(task.warnings.all().len(), warnings);
    }
    settings.push(("json.fail.invalid.schema", "true"));
    let mut task = start(&registry, &settings);
    assert_eq!(task.write("t", &SchemaAndValue::schemaless(10)).await.unwrap_err().kind, BadRecord);
    assert_eq!(task.read("t", b"\0\0\0\0\x0110").await.unwrap_err().kind, BadRecord);
}

#[tokio::test]
async fn a_union_is_written_as_its_branch() {
    let text = r#"{"oneOf":[{"type":"null"},{"type":"string"},{"type":"boolean"}]}"#;
    let registry = MockRegistry::with("JSON", &[text]);
    let mut task = start(&registry, &[]);
    let data = task.read("t", b"\0\0\0\0\x01true").await.unwrap();
    assert_eq!(task.write("t", &data).await.unwrap(), b"\0\0\0\0\x01true");
}
