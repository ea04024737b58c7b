//! Parsing, references and validation.

use super::{NEWEST, json, parse};
use crate::{Dependency, Format, Schema};

#[test]
fn the_text_keeps_the_order_of_the_author() {
    let schema = parse("\u{feff}{ 'title': 'T',\r\n 'maximum': 1.50, 'enum': [2, 1], }").unwrap();
    assert_eq!(schema.canonical(), json("{'title':'T','maximum':1.50,'enum':[2,1]}"));
    assert_eq!(schema.normalized(), json("{'enum':[2,1],'maximum':1.50,'title':'T'}"));
    assert_eq!(schema.name().as_deref(), Some("T"));
}

#[test]
fn the_draft_decides_what_keywords_mean() {
    let accepts = |schema: &str, document| parse(schema).unwrap().encode(document).is_ok();
    assert!(accepts("{'prefixItems':[false]}", "[1]"));
    assert!(accepts("{'$schema':'https://example.invalid/meta','prefixItems':[false]}", "[1]"));
    assert!(!accepts(&format!("{{{NEWEST},'prefixItems':[false]}}"), "[1]"));
    assert!(!accepts(
        "{'$schema':'http://json-schema.org/draft-04/schema#','maximum':1,'exclusiveMaximum':true}",
        "1"
    ));
}

#[test]
fn faults_name_the_cause() {
    for (text, cause) in [
        ("{'properties':{'a':{'type':'text'}}}", "#/properties/a/type: \"text\" is missing from the enum"),
        ("{'$ref':'other.json'}", "the $ref 'other.json' is not the name of one of the schema's references"),
        ("{'$ref':'https://example.invalid/a'}", "the $ref 'https://example.invalid/a' is not the name"),
        ("{'$ref':'#/definitions/a'}", "'/definitions/a' does not exist"),
        ("{'anyOf':[{'$ref':'#'}]}", "a $ref leads back to itself"),
        ("{'pattern':'('}", "is an invalid regular expression"),
    ] {
        let fault = parse(text).unwrap_err();
        assert!(fault.0.contains(cause), "{fault}");
    }
}

#[test]
fn references_are_found_by_their_names() {
    let leaf = json("{'definitions':{'List<int>':{'type':'integer'}}}");
    let middle = json("{'items':{'$ref':'leaf.json#/definitions/List<int>'}}");
    for name in
        ["middle.json", "../a/the middle.json", "https://example.invalid/middle", "com.example.Middle"]
    {
        for id in ["", "'$id':'https://example.invalid/x/root.json',"] {
            let dependencies =
                [Dependency { name: "leaf.json", text: &leaf }, Dependency { name, text: &middle }];
            let text = json(&format!("{{{id}'properties':{{'a':{{'$ref':'{name}'}}}}}}"));
            let schema = Schema::parse(Format::Json, &text, &dependencies).unwrap();
            assert_eq!(
                schema.encode(r#"{"a":["x"]}"#).unwrap_err().0,
                "#/a/0: \"x\" must have the type integer"
            );
            let inline = parse("{'properties':{'a':{'items':{'type':'integer'}}}}").unwrap();
            assert_eq!(inline.incompatibilities(&schema), []);
        }
    }
}

#[test]
fn documents_are_validated_in_both_directions() {
    let schema =
        parse("{'oneOf':[{'type':'null'},{'type':'object','properties':{'speed':{'maximum':9}}}]}").unwrap();
    assert_eq!(schema.encode(r#"{ "z": 1.0, "speed": 9 }"#).unwrap(), br#"{"z":1.0,"speed":9}"#);
    assert_eq!(schema.decode(b" null\n").unwrap(), "null");
    assert_eq!(schema.decode(br#"{"speed":10}"#).unwrap_err().0, "#/speed: 10 must be at most 9");
    assert!(schema.decode(b"\xff").unwrap_err().0.contains("not UTF-8"));
}
