//! Parsing, and the texts of schemas.

use super::{avro, json, record};
use crate::{Dependency, Format, Schema};

fn fault(text: &str) -> String {
    Schema::parse(Format::Avro, &json(text), &[]).and_then(|schema| schema.check_as_new()).unwrap_err().0
}

#[test]
fn the_text_has_the_order_and_the_spellings_of_java() {
    let schema = avro(
        "{'z':1e3,'aliases':['a.Old','b.Old'],'fields':[ /* comment */
            {'x':1,'order':'IGNORE','default':'1e-4','doc':'d','type':{'type':'double'},'name':'speed'},
            {'name':'kind','type':{'default':'A','symbols':['A'],'name':'E','namespace':'','type':'enum'}},
            {'name':'next','type':['null','a.Truck',{'logicalType':'date','type':'int'}],'order':'ascending'},
        ],'doc':'A truck','name':'a.Truck','type':'record'}",
    );
    let expected = "{'type':'record','name':'Truck','namespace':'a','doc':'A truck','fields':[\
        {'name':'speed','type':'double','doc':'d','default':1.0E-4,'order':'ignore','x':1},\
        {'name':'kind','type':{'type':'enum','name':'E','namespace':'','symbols':['A'],'default':'A'}},\
        {'name':'next','type':['null','Truck',{'type':'int','logicalType':'date'}]}],\
        'z':1000.0,'aliases':['Old','b.Old']}";
    assert_eq!(schema.canonical(), json(expected));
    assert_eq!(schema.name().as_deref(), Some("a.Truck"));
}

#[test]
fn normalizing_sorts_properties_and_aliases() {
    let first = avro("{'type':'fixed','name':'F','size':1,'b':{'y':1,'x':2},'a':1,'aliases':['H','G']}");
    let second = avro("{'type':'fixed','name':'F','size':1,'a':1,'b':{'x':2,'y':1},'aliases':['G','H']}");
    assert_ne!(first.canonical(), second.canonical());
    assert_eq!(first.normalized(), second.normalized());
}

#[test]
fn referenced_types_are_only_named_and_may_overlap() {
    let shared = "{'type':'enum','name':'a.E','symbols':['X']}";
    let texts =
        ["P", "Q"].map(|name| json(&record(&format!("{{'name':'e','type':{shared}}}")).replace('R', name)));
    let dependencies = [Dependency { name: "P", text: &texts[0] }, Dependency { name: "Q", text: &texts[1] }];
    let schema = Schema::parse(Format::Avro, r#"["P", "Q"]"#, &dependencies).unwrap();
    assert_eq!(schema.canonical(), r#"["P","Q"]"#);
    assert_eq!(schema.encode(r#"{"Q":{"e":"X"}}"#).unwrap(), [2, 0]);

    let broken = Schema::parse(Format::Avro, "\"P\"", &[Dependency { name: "P", text: "{" }]);
    assert!(broken.unwrap_err().0.starts_with("reference 'P': invalid JSON"));
}

#[test]
fn faults_name_the_cause() {
    for (text, cause) in [
        (record("{'name':'a','type':'Other'}"), "the type 'Other' is defined neither"),
        (record("{'name':'a'}"), "record 'R': field 'a': \"type\" is missing"),
        (record("{'name':'a','type':'int'},{'name':'a','type':'int'}"), "the field 'a' occurs twice"),
        (record(&format!("{{'name':'a','type':{}}}", record(""))), "'R' has two different definitions"),
        ("['int',{'type':'int','logicalType':'date'}]".into(), "a union contains 'int' twice"),
        ("[['int']]".into(), "must not contain another union"),
        ("{'type':'enum','name':'E','symbols':['A'],'default':'B'}".into(), "the default 'B' is not one of"),
        ("{'type':'fixed','name':'F','size':-1}".into(), "must be a number of bytes, not -1"),
        ("{'type':'fixed','name':'int','size':1}".into(), "is the name of a primitive type"),
        ("7".into(), "a type must be a name, an object or an array, not 7"),
    ] {
        assert!(fault(&text).contains(cause), "{}", fault(&text));
    }
}

#[test]
fn names_and_defaults_are_checked_only_in_new_schemas() {
    for (field, cause) in [
        ("{'name':'a-b','type':'int'}", "'a-b' is not a valid name"),
        ("{'name':'a','type':['null','int'],'default':'null'}", "the default \"null\" of the field 'a'"),
    ] {
        assert!(avro(&record(field)).check_as_new().unwrap_err().0.contains(cause));
        assert_eq!(avro(&record(field)).check_without_defaults().is_ok(), field.contains("default"));
    }
    assert_eq!(avro(&record("{'name':'é','type':['null','int'],'default':1}")).check_as_new(), Ok(()));
}

#[test]
fn chains_of_names_and_endless_defaults_are_refused() {
    let link = |n| {
        format!("{{'type':'record','name':'R{n}','fields':[{{'name':'a','type':'R{}'}}]}}", (n + 1) % 500)
    };
    let chain = format!("[{}]", (0..500).map(link).collect::<Vec<_>>().join(","));
    assert_eq!(fault(&chain), "the types are nested more than 200 levels deep");
    assert!(fault(&record("{'name':'a','type':'R','default':{}}")).ends_with("more than 200 levels deep"));
}
