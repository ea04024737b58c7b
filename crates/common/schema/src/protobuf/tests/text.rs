//! The canonical, the normalized and the serialized form.

use super::{parse, parse_with, proto3, serialized};
use crate::{Protobuf, Schema};

pub(super) const ALL: &str = include_str!("all.proto");

#[test]
fn every_kind_of_declaration_is_printed() {
    assert_eq!(parse(ALL).canonical(), ALL);
}

#[test]
fn spacing_and_comments_do_not_count() {
    let text = "\u{feff}// Don't\r\nsyntax='proto3';\r\n/* { */ enum E{Z=0;}message A{optional\tE e=1;;map<int32,E>m=2;}";
    let expected = "syntax = \"proto3\";\n\nmessage A {\n  optional E e = 1;\n  map<int32, E> m = 2;\n}\nenum E {\n  Z = 0;\n}\n";
    assert_eq!(parse(text).canonical(), expected);
}

#[test]
fn a_descriptor_is_the_same_schema_as_its_text() {
    let text = parse(ALL);
    let descriptor = parse(&serialized(&text));
    assert!(
        descriptor.protobuf().unwrap().is_from_descriptor() && !text.protobuf().unwrap().is_from_descriptor()
    );
    assert_eq!(descriptor.normalized(), text.normalized());
    assert_eq!(parse(descriptor.canonical()).normalized(), text.normalized());
    assert!(descriptor.canonical().contains("      \"PII\",\n"), "{}", descriptor.canonical());
    assert!(descriptor.canonical().contains("option (shop.v1.weight) = -1.5;"));
    let plain =
        proto3("message A { string first_name = 1; optional int32 age = 2; map<string, bool> flags = 3; }");
    assert_eq!(parse(&serialized(&plain)).canonical(), plain.canonical());
}

#[test]
fn normalizing_removes_orders_and_spellings() {
    let a = proto3(
        "package p; import 'google/type/date.proto'; import public 'google/type/color.proto';
         option java_package = 'x'; option go_package = 'y';
         message A { B b = 2; map<string, B> m = 1; message B {} enum E { Z = 0; Y = 2; X = 1; } }",
    );
    let b = proto3(
        "package p; import public 'google/type/color.proto'; import 'google/type/date.proto';
         option go_package = 'y'; option java_package = 'x';
         message A {
           repeated .p.A.mEntry m = 1; p.A.B b = 2 [json_name = 'b']; enum E { Z = 0; X = 1; Y = 2; }
           message mEntry { option map_entry = true; string key = 1; A.B value = 2; } message B {}
         }",
    );
    assert_ne!(a.canonical(), b.canonical());
    assert_eq!(a.normalized(), b.normalized());
    assert_ne!(
        proto3("message A {} message B {}").normalized(),
        proto3("message B {} message A {}").normalized()
    );
}

#[test]
fn an_entry_with_a_second_use_stays_a_message() {
    let schema = proto3("message A { map<string, int32> m = 1; } message B { A.MEntry one = 1; }");
    assert!(parse(&schema.normalized()).canonical().contains("message MEntry"));
}

#[test]
fn options_need_no_declaration() {
    let schema = proto3(
        "message A { map<int32, A> m = 2; message B { int32 a = 1 [(z).y = { x: 1 }, newer = true]; } }",
    );
    assert_eq!(schema.check_as_new(), Ok(()));
    for text in [schema.canonical(), &schema.normalized()] {
        assert!(
            text.contains("a = 1 [\n      (z).y = {\n        x: 1\n      },\n      newer = true\n"),
            "{text}"
        );
    }
}

#[test]
fn references_may_be_text_or_descriptors() {
    let base = serialized(&proto3("package base; message Id { int64 value = 1; }"));
    let middle = "syntax = 'proto3'; import public 'base.proto'; message Middle {}";
    let text =
        "syntax = 'proto3'; import 'default'; import 'google/type/date.proto'; message A { base.Id id = 1; }";
    let schema = parse_with(text, &[("base.proto", &base), ("default", middle)]).unwrap();
    assert_eq!(schema.name().unwrap(), "A");
    assert_eq!(schema.protobuf().unwrap().imports(), ["default"]);
    assert_eq!(Protobuf::imports_of(text).unwrap(), ["default"]);
    assert_eq!(Protobuf::imports_of(&serialized(&schema)).unwrap(), ["default"]);
    let again = Schema::from_file_descriptor(schema.protobuf().unwrap().file()).unwrap();
    assert_eq!(again.normalized(), schema.normalized());
}

#[test]
fn types_are_visible_through_a_chain_of_public_imports() {
    let chain = |length: usize| {
        let link =
            |i: usize| if i == 0 { "message A {}".into() } else { format!("import public '{}';", i - 1) };
        let files: Vec<_> = (0..length).map(|i| (i.to_string(), link(i))).collect();
        let references: Vec<_> = files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        parse_with(&format!("import '{}'; message B {{ optional A a = 1; }}", length - 1), &references)
    };
    assert_eq!(chain(10).unwrap().check_as_new(), Ok(()));
    assert!(chain(50).unwrap_err().0.contains("more than 1000 paths"));
}

#[test]
fn all_built_in_files_can_be_imported_and_registered() {
    let google = "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money \
                  month phone_number postal_address quaternion timeofday";
    let protobuf =
        "any api descriptor duration empty field_mask source_context struct timestamp type wrappers";
    let folders = [
        ("google/type", google),
        ("google/protobuf", protobuf),
        ("confluent", "meta type/decimal type/variant"),
    ];
    let names = folders
        .iter()
        .flat_map(|(folder, names)| names.split(' ').map(move |name| format!("{folder}/{name}")));
    let schema = proto3(&names.map(|name| format!("import '{name}.proto';")).collect::<String>());
    assert_eq!(schema.protobuf().unwrap().file().dependencies().len(), 31);
    for file in schema.protobuf().unwrap().file().dependencies() {
        let own =
            Schema::from_file_descriptor(&file).unwrap_or_else(|fault| panic!("{}: {fault}", file.name()));
        assert_eq!(parse(own.canonical()).canonical(), own.canonical());
    }
}
