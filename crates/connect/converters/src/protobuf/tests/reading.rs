//! Records of schemas that users have written.

use klamm_connect_api::Failure;
use klamm_connect_api::FailureKind::{BadRecord, Fatal};
use klamm_schema::Format;

use super::start;
use crate::registry::Parsed;
use crate::tests::mock::MockRegistry;
use crate::tests::task::shown;

const IMPORTS: &str = "import 'google/protobuf/timestamp.proto'; import 'google/protobuf/wrappers.proto'; \
    import 'google/protobuf/struct.proto'; import 'google/type/date.proto'; import 'confluent/type/decimal.proto';";

/// `setting` is `name=value`, or empty.
async fn read_bytes(text: &str, payload: &[u8], setting: &str) -> Result<String, Failure> {
    let registry = MockRegistry::with("PROTOBUF", &[text]);
    let mut task = start(&registry, setting.split_once('=').as_slice());
    task.read("t", &[&[0, 0, 0, 0, 1], payload].concat()).await.map(|data| shown(&data).replace('"', "'"))
}

/// Reads a message with these fields. JSON has single quotation marks.
async fn read(fields: &str, json: &str, setting: &str) -> Result<String, Failure> {
    let text = format!("syntax = 'proto3'; {IMPORTS} message M {{ {fields} }}");
    let payload =
        Parsed::parse(Format::Protobuf, &text, &[]).unwrap().encode(&json.replace('\'', "\"")).unwrap();
    read_bytes(&text, &payload, setting).await
}

#[tokio::test]
async fn settings_decide_the_form_of_values() {
    let oneof = "oneof o { bool a = 1; int32 b = 2; }";
    let nested = "N a = 1; message N { int32 b = 1; }";
    for (fields, json, setting, expected) in [
        (oneof, "{'a':false}", "", "{'o_0':{'a':false,'b':null}}"),
        (oneof, "{}", "generate.index.for.unions=false", "{'o':null}"),
        (oneof, "{'b':0}", "flatten.unions=true", "{'a':null,'b':0}"),
        (nested, "{}", "", "{'a':null}"),
        (nested, "{}", "generate.struct.for.nulls=true", "{'a':{'b':0}}"),
        ("optional int32 a = 2; uint32 b = 1;", "{'b':4294967295}", "", "{'a':null,'b':4294967295}"),
        ("google.protobuf.BoolValue a = 1;", "{'a':true}", "", "{'a':{'value':true}}"),
        (
            "google.protobuf.Struct a = 1;",
            "{'a':{'y':[true],'x':null}}",
            "",
            r"{'a':'{\'x\':null,\'y\':[true]}'}",
        ),
        (
            "confluent.type.Decimal a = 1;",
            "{'a':{'value':'AQ==','scale':3}}",
            "",
            "{'a':{'scale':3,'value':'AQ=='}}",
        ),
        ("map<string, M> a = 1;", "{'a':{'y':{},'x':{}}}", "", "{'a':{'x':{'a':{}},'y':{'a':{}}}}"),
        ("oneof o { M a = 1; }", "{'a':{}}", "generate.struct.for.nulls=true", "{'o_0':{'a':{'o_0':null}}}"),
    ] {
        assert_eq!(read(fields, json, setting).await.unwrap(), expected);
    }
}

#[tokio::test]
async fn a_value_that_would_change_fails_with_a_setting_that_helps() {
    let time = ("google.protobuf.Timestamp a = 1;", "{'a':'1969-12-31T23:59:59.999000001Z'}");
    let unsigned = ("uint64 a = 1;", "{'a':18446744073709551615}");
    for ((fields, json), kind, setting, expected) in [
        (time, Fatal, "klamm.nanoseconds=keep", time.1),
        (time, Fatal, "klamm.nanoseconds=truncate", "{'a':-1}"),
        (unsigned, Fatal, "klamm.uint64.as.decimal=true", unsigned.1),
        (("E a = 1; enum E { X = 0; }", "{'a':3}"), BadRecord, "int.for.enums=true", "{'a':3}"),
    ] {
        let failure = read(fields, json, "").await.unwrap_err();
        assert!(failure.kind == kind && failure.message.contains(setting), "{failure:?}");
        assert_eq!(read(fields, json, setting).await.unwrap(), expected);
    }
    for json in ["{'a':{'month':2,'day':1}}", "{'a':{'year':2023,'month':2,'day':29}}"] {
        assert_eq!(read("google.type.Date a = 1;", json, "").await.unwrap_err().kind, BadRecord);
    }
}

#[tokio::test]
async fn proto2_has_defaults_and_required_fields() {
    let text =
        "message M { required int32 a = 1; optional int32 b = 2 [default = 5]; optional int32 c = 3; }";
    assert_eq!(read_bytes(text, &[0, 8, 1], "").await.unwrap(), "{'a':1,'b':5,'c':null}");
    assert_eq!(
        read_bytes(text, &[0, 8, 1], "optional.for.proto2=false").await.unwrap(),
        "{'a':1,'b':5,'c':0}"
    );
    assert_eq!(read_bytes(text, &[0], "").await.unwrap_err().kind, BadRecord);
    assert_eq!(read_bytes(text, &[0, 8, 1, 32, 1], "").await.unwrap_err().kind, Fatal);
    assert!(read_bytes(text, &[0, 8, 1, 32, 1], "klamm.drop.unknown.fields=true").await.is_ok());
}

#[tokio::test]
async fn short_schemas_and_deep_records_do_not_exhaust_the_worker() {
    let level = |n| format!("message M{n} {{ optional M{0} a = 1; optional M{0} b = 2; }}", n + 1);
    for levels in [40, 150] {
        let text = (0..levels).map(level).collect::<String>() + &format!("message M{levels} {{}}");
        assert!(read_bytes(&text, &[0], "").await.unwrap_err().message.contains("100000 parts"));
    }
    for (levels, is_read) in [(99, true), (1000, false)] {
        let mut bytes = Vec::new();
        for _ in 0..levels {
            prost::encoding::bytes::encode(1, &std::mem::take(&mut bytes), &mut bytes);
        }
        bytes.insert(0, 0);
        assert_eq!(read_bytes("message M { repeated M a = 1; }", &bytes, "").await.is_ok(), is_read);
    }
}
