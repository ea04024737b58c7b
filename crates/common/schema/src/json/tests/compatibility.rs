//! Which schemas read which.

use super::{NEWEST, kinds, parse};

/// In each case the first schema reads the second, and the second does not read the first, for this reason.
fn assert_wider(cases: &[(&str, &str, &str)]) {
    for (wide, narrow, kind) in cases {
        assert_eq!(kinds(wide, narrow), [""; 0], "{wide} reads {narrow}");
        assert_eq!(kinds(narrow, wide).first(), Some(kind), "{narrow} reads {wide}");
    }
}

#[test]
fn scalars_may_be_widened() {
    assert_wider(&[
        ("{'type':'number'}", "{'type':'integer'}", "TYPE_NARROWED"),
        ("{'maxLength':3}", "{'maxLength':2}", "MAX_LENGTH_DECREASED"),
        ("{'minimum':1}", "{'exclusiveMinimum':1}", "EXCLUSIVE_MINIMUM_ADDED"),
        ("{'multipleOf':0.1}", "{'multipleOf':0.3}", "MULTIPLE_OF_CHANGED"),
        ("{'type':'string'}", "{'type':'string','pattern':'a'}", "PATTERN_ADDED"),
        ("{'enum':[1.0,'b']}", "{'const':1}", "ENUM_ARRAY_NARROWED"),
        ("{'type':'string','pattern':'^a'}", "{'enum':['ab','ac']}", "ENUM_ADDED"),
    ]);
}

#[test]
fn properties_follow_the_content_model() {
    let closed = "'additionalProperties':false";
    let (a, integers) =
        ("'properties':{'a':{'type':'integer'}}", "'additionalProperties':{'type':'integer'}");
    assert_wider(&[
        ("{}", &format!("{{{a}}}"), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
        (
            &format!("{{{a},{closed}}}"),
            &format!("{{{closed}}}"),
            "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
        ),
        (&format!("{{{a}}}"), &format!("{{{a},{closed}}}"), "ADDITIONAL_PROPERTIES_REMOVED"),
        (
            &format!("{{'properties':{{'a':{{'type':'number'}}}},{integers}}}"),
            &format!("{{{integers}}}"),
            "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
        ),
        (
            &format!("{{'patternProperties':{{'^a':{{'type':'number'}}}},{closed}}}"),
            &format!("{{{a},{closed}}}"),
            "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
        ),
        (&format!("{{{a}}}"), &format!("{{{a},'required':['a']}}"), "REQUIRED_ATTRIBUTE_ADDED"),
        ("{'dependencies':{'a':['b']}}", "{'dependencies':{'a':['b','c']}}", "DEPENDENCY_ARRAY_EXTENDED"),
        (
            &format!("{{{NEWEST},'allOf':[{{{a}}}],'unevaluatedProperties':false}}"),
            &format!("{{{closed}}}"),
            "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
        ),
    ]);
}

#[test]
fn arrays_and_combinations_may_be_widened() {
    assert_wider(&[
        ("{'items':{'type':'number'}}", "{'items':{'type':'integer'}}", "TYPE_NARROWED"),
        (
            "{'items':[true,true],'additionalItems':false}",
            &format!("{{{NEWEST},'prefixItems':[true],'items':false}}"),
            "TYPE_CHANGED",
        ),
        ("{}", "{'uniqueItems':true}", "UNIQUE_ITEMS_ADDED"),
        (
            "{'type':['null','string','array']}",
            "{'oneOf':[{'type':'string'},{'type':'null'}]}",
            "SUM_TYPE_NARROWED",
        ),
        ("{'allOf':[{'minimum':1}]}", "{'allOf':[{'maximum':2},{'minimum':1}]}", "MAXIMUM_ADDED"),
        ("{'not':{'type':'integer'}}", "{'not':{'type':'number'}}", "NOT_TYPE_EXTENDED"),
        (
            "{'if':{'const':1},'else':{'maximum':2}}",
            "{'if':{'const':1},'else':{'maximum':1}}",
            "MAXIMUM_DECREASED",
        ),
    ]);
}

#[test]
fn recursive_schemas_are_compared_and_the_property_is_named() {
    let tree = |leaf: &str| {
        let truck =
            format!("{{'type':'object','properties':{{'next':{{'$ref':'#'}},'speed':{{'type':'{leaf}'}}}}}}");
        parse(&format!("{{'properties':{{'truck':{{'oneOf':[{{'type':'null'}},{truck}]}}}}}}")).unwrap()
    };
    assert_eq!(tree("number").incompatibilities(&tree("integer")), []);
    let reason = tree("string").incompatibilities(&tree("integer")).pop().unwrap();
    assert_eq!(reason.path, "#/properties/truck/oneOf/1/properties/speed");
    assert_eq!(
        reason.description,
        "property 'truck.speed': the reader's schema allows string, and the writer's schema allows integer"
    );
}

#[test]
fn the_exceptions_of_confluent_are_compatible() {
    for (reader, writer) in [
        ("{'properties':{'a':{'default':1}},'required':['a']}", "{'additionalProperties':false}"),
        ("{'oneOf':[{'type':'integer'},{'type':'number'}]}", "{'type':'integer'}"),
        ("{'format':'email'}", "{}"),
        ("false", "true"),
    ] {
        assert_eq!(kinds(reader, writer), [""; 0], "{reader}");
    }
}

#[test]
fn outermost_schemas_keep_their_form() {
    for (reader, writer) in [
        ("true", "{'type':'string'}"),
        ("{'type':'array','items':[true]}", "{'type':'array','items':true}"),
        ("{'type':'object','properties':{'a':true}}", "{'type':'object'}"),
    ] {
        assert_eq!(kinds(reader, writer).len(), 1, "{reader}");
        assert!(kinds(&format!("{{'items':{reader}}}"), &format!("{{'items':{writer}}}")).is_empty());
    }
}
