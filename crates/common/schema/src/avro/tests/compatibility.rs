//! Which schemas read which.

use super::{avro, doubling, record};

fn kinds(reader: &str, writer: &str) -> Vec<&'static str> {
    avro(reader).incompatibilities(&avro(writer)).iter().map(|reason| reason.kind).collect()
}

#[test]
fn types_follow_the_specification() {
    let enumeration = |rest: &str| format!("{{'type':'enum','name':'E','symbols':{rest}}}");
    let fixed = |name: &str, size| format!("{{'type':'fixed','name':{name},'size':{size}}}");
    let cases: [(&str, &str, &[&str]); 11] = [
        ("'double'", "['int','float']", &[]),
        ("'int'", "'long'", &["TYPE_MISMATCH"]),
        ("['null','bytes']", "'string'", &[]),
        ("['null','int']", "['null','long']", &["MISSING_UNION_BRANCH"]),
        ("{'type':'map','values':'int'}", "{'type':'array','items':'int'}", &["TYPE_MISMATCH"]),
        (&enumeration("['A']"), &enumeration("['B','A']"), &["MISSING_ENUM_SYMBOLS"]),
        (&enumeration("['A'],'default':'A'"), &enumeration("['B']"), &[]),
        (&fixed("'a.F'", 1), &fixed("'b.F'", 1), &[]),
        (&fixed("'a.G','aliases':['F']", 1), &fixed("'a.F'", 1), &[]),
        (&fixed("'a.G','aliases':['F']", 1), &fixed("'b.F'", 1), &["NAME_MISMATCH"]),
        (&fixed("'F'", 2), &fixed("'F'", 1), &["FIXED_SIZE_MISMATCH"]),
    ];
    for (reader, writer, expected) in cases {
        assert_eq!(kinds(reader, writer), expected, "{reader} reads {writer}");
    }
}

#[test]
fn new_fields_need_a_default_or_an_alias() {
    let writer = record("{'name':'a','type':'int'},{'name':'b','type':'int'}");
    for (field, expected) in [
        ("{'name':'c','type':'int','default':0}", &[][..]),
        ("{'name':'c','type':'long','aliases':['a']}", &[]),
        ("{'name':'c','type':['null','int']}", &["READER_FIELD_MISSING_DEFAULT_VALUE"]),
        ("{'name':'b','type':'int','aliases':['a']}", &["AMBIGUOUS_FIELD_ALIAS"]),
    ] {
        assert_eq!(kinds(&record(field), &writer), expected, "{field}");
    }
}

#[test]
fn the_field_is_named_also_within_a_union() {
    let schema =
        |speed: &str| avro(&format!("['null',{}]", record(&format!("{{'name':'speed','type':'{speed}'}}"))));
    let reason = schema("int").incompatibilities(&schema("double")).pop().unwrap();
    assert_eq!(reason.path, "/1/fields/0/type");
    assert_eq!(
        reason.description,
        "field 'speed' of R: the type int in the reader's schema cannot read the type double in the writer's schema"
    );
}

#[test]
fn an_assumption_about_recursion_is_withdrawn_when_it_fails() {
    // B seems compatible while x.A is tried, and y.A then reads the first field without B.
    let a = |leaf: &str| {
        format!(
            "{{'type':'record','name':'x.A','fields':[{{'name':'b','type':['null',\
             {{'type':'record','name':'B','fields':[{{'name':'a','type':'A'}}]}}]}},{{'name':'leaf','type':'{leaf}'}}]}}"
        )
    };
    let outer = |first: String| {
        record(&format!("{{'name':'first','type':{first}}},{{'name':'second','type':'x.B'}}"))
    };
    let reader = outer(format!("[{},{{'type':'record','name':'y.A','fields':[]}}]", a("int")));
    assert!(kinds(&reader, &outer(a("long"))).contains(&"TYPE_MISMATCH"));
    assert!(kinds(&reader, &outer(a("int"))).is_empty());
}

#[test]
fn shared_types_are_compared_once_and_depth_is_limited() {
    let schema = |count, leaf: &str| doubling(count, &format!("{{'name':'leaf','type':'{leaf}'}}"));
    assert!(kinds(&schema(60, "long"), &schema(60, "int")).is_empty());
    assert!(kinds(&schema(60, "int"), &schema(60, "long")).contains(&"TYPE_MISMATCH"));

    let deep = |first: &str| {
        record(&format!("{{'name':'{first}','type':{}}},{{'name':'z','type':'R0'}}", schema(300, "int")))
    };
    let reader = deep("a").replacen("'name':'a',", "'name':'a','default':{'leaf':1},", 1);
    assert_eq!(kinds(&reader, &deep("b")), ["TOO_COMPLEX"]);
}
