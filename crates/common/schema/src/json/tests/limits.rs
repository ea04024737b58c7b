//! Schemas and documents that would take very long, or very much stack or memory.

use super::{NEWEST, json, kinds, parse};
use crate::{Dependency, Format, Schema};

/// Definitions that are all like `link`, in which NEXT stands for the next one.
fn chain(length: usize, link: &str, last: &str) -> String {
    let definition =
        |n| format!("'d{n}':{},", link.replace("NEXT", &format!("{{'$ref':'#/$defs/d{}'}}", n + 1)));
    let definitions: String = (0..length).map(definition).collect();
    format!("{{{NEWEST},'$ref':'#/$defs/d0','$defs':{{{definitions}'d{length}':{last}}}}}")
}

fn nested(depth: usize) -> String {
    format!("{}1{}", "[".repeat(depth), "]".repeat(depth))
}

#[test]
fn depth_is_limited() {
    assert!(parse(&format!("{{'const':{}}}", nested(150))).unwrap_err().0.contains("more than 127 levels"));
    assert!(parse(&chain(200, "NEXT", "true")).unwrap_err().0.contains("more than 100 nested subschemas"));

    let schema = parse(&chain(45, "{'oneOf':[NEXT]}", "{'type':'array','items':{'$ref':'#'}}")).unwrap();
    assert!(schema.encode(&nested(9)).unwrap_err().0.contains("1 fits no branch"));
    assert!(schema.encode(&nested(100)).unwrap_err().0.contains("at most 10 levels deep"));

    let deep =
        |last| chain(150, "{'anyOf':[{'type':'null'},{'type':'object','additionalProperties':NEXT}]}", last);
    assert_eq!(kinds(&deep("true"), &deep("false")), ["TOO_COMPLEX"]);
    assert!(kinds(&deep("true"), &deep("true")).is_empty());
}

#[test]
fn shared_subschemas_are_not_unfolded() {
    let shared = |last| chain(45, "{'allOf':[NEXT,NEXT]}", last);
    assert_eq!(kinds(&shared("{'type':'integer'}"), &shared("{'type':'number'}")), ["TYPE_NARROWED"]);

    let branching = parse(&chain(45, "{'anyOf':[NEXT,NEXT]}", "{'type':'number'}")).unwrap();
    assert!(branching.encode("1").is_ok());
    assert!(branching.encode("null").unwrap_err().0.contains("too many alternatives"));
}

#[test]
fn the_search_through_combinations_of_branches_ends() {
    let branching = |last| chain(25, "{'anyOf':[NEXT,NEXT]}", last);
    assert_eq!(
        kinds(&branching("{'type':'integer'}"), &branching("{'type':'number'}")).last(),
        Some(&"TOO_COMPLEX")
    );
}

#[test]
fn a_large_union_may_get_another_branch() {
    let union = |count| {
        let branches: Vec<_> =
            (0..count).map(|n| format!("{{'type':'object','properties':{{'t':{{'const':{n}}}}}}}")).collect();
        format!("{{'oneOf':[{}]}}", branches.join(","))
    };
    assert!(kinds(&union(1001), &union(1000)).is_empty());
}

#[test]
fn regular_expressions_are_limited() {
    assert!(parse("{'pattern':'((a{1000}){1000}){1000}'}").unwrap_err().0.contains("too much memory"));
    let slow = parse(r"{'pattern':'^(?=a)(a+)+\\1$'}").unwrap();
    assert!(slow.encode(&format!("\"{}b\"", "a".repeat(50))).unwrap_err().0.contains("backtracking"));
}

#[test]
fn a_reference_that_makes_ever_new_uris_is_refused() {
    let text = json("{'items':{'$ref':'a/b.json'}}");
    let root = json("{'$id':'https://example.invalid/','items':{'$ref':'a/b.json'}}");
    let fault =
        Schema::parse(Format::Json, &root, &[Dependency { name: "a/b.json", text: &text }]).unwrap_err();
    assert_eq!(fault.0, "the reference 'a/b.json' is used with more than 8 URIs");
}

#[test]
fn an_undecided_match_counts_only_if_the_verdict_depends_on_it() {
    let (slow, text) = (r"{'pattern':'^(?=a)(a+)+\\1$'}", format!("\"{}b\"", "a".repeat(50)));
    assert!(parse(&format!("{{'anyOf':[{slow},{{'type':'string'}}]}}")).unwrap().encode(&text).is_ok());
    let negated = parse(&format!("{{'not':{slow}}}")).unwrap();
    assert!(negated.encode(&text).unwrap_err().0.contains("backtracking"));
}

#[test]
fn evaluated_parts_of_shared_subschemas_are_not_unfolded() {
    let link = "{'allOf':[NEXT,NEXT]}";
    let text = chain(45, link, "{'properties':{'a':true},'propertyNames':true}");
    let schema = parse(&text.replacen('{', "{'unevaluatedProperties':false,", 1)).unwrap();
    assert!(schema.encode(r#"{"a":1}"#).is_ok());
    assert!(schema.encode(r#"{"a":1,"b":1}"#).unwrap_err().0.contains("forbids: 'b'"));
}

#[test]
fn the_deepest_evaluations_fit_into_the_stack() {
    let schema = parse(&chain(45, "{'if':NEXT,'else':false}", "{'contains':{'$ref':'#'}}")).unwrap();
    assert!(schema.encode(&nested(9)).is_ok());
    parse(&format!("{{{NEWEST},{}'title':'x'{}}}", "'items':{".repeat(125), "}".repeat(125))).unwrap();

    // Only the dynamic target of the reference closes the cycle.
    let inner = "{'$id':'inner','if':{'$dynamicRef':'#a'},'else':false,'$defs':{'a':{'$dynamicAnchor':'a'}}}";
    let cycle = parse(&format!("{{{NEWEST},'$dynamicAnchor':'a','if':{inner},'else':false}}")).unwrap();
    assert!(cycle.encode("1").unwrap_err().0.contains("nested too deeply"));
}

#[test]
fn leading_look_aheads_share_the_memory_of_their_expression() {
    let schema = |count, end| parse(&format!("{{'pattern':'^{}{end}'}}", r"(?=\\p{L}{100})".repeat(count)));
    assert!(schema(1, "a").unwrap().encode(&format!("\"{}\"", "a".repeat(100))).is_ok());
    for end in ["a", "(?!b)a"] {
        assert!(schema(4, end).unwrap_err().0.contains("too much memory"));
    }
}

#[test]
fn many_subschemas_may_evaluate_the_same_items() {
    let all = ["{'$ref':'#/$defs/ones'}"; 300].join(",");
    let ones = "'$defs':{'ones':{'prefixItems':[true],'contains':{'const':1}}}";
    let schema =
        parse(&format!("{{{NEWEST},{ones},'allOf':[{all}],'unevaluatedItems':{{'const':2}}}}")).unwrap();
    let document = |last| format!("[0,{}{last}]", "2,1,".repeat(100));
    assert!(schema.encode(&document(1)).is_ok());
    assert_eq!(schema.encode(&document(3)).unwrap_err().0, "#/201: 3 must equal 2");
}

#[test]
fn a_long_chain_behind_a_dynamic_reference_is_refused() {
    let inner = "{'$id':'inner','$dynamicRef':'#a','$defs':{'a':{'$dynamicAnchor':'a'}}}";
    let start = format!("'allOf':[{inner}],'$defs':{{'a':{{'$dynamicAnchor':'a','$ref':'#/$defs/d0'}},");
    let text = chain(2000, "{'allOf':[NEXT]}", "true").replacen("'$ref':'#/$defs/d0','$defs':{", &start, 1);
    assert!(parse(&text).unwrap().encode("1").unwrap_err().0.contains("nested too deeply"));
}

#[test]
fn a_resource_is_compiled_once_however_many_paths_lead_to_it() {
    const LEVELS: usize = 40;
    let resource = |level: usize, side: &str| {
        let next = level + 1;
        let properties = format!("'l':{{'$ref':'l{next}'}},'r':{{'$ref':'r{next}'}}");
        format!("'{side}{level}':{{'$id':'{side}{level}','type':'object','properties':{{{properties}}}}},")
    };
    let all: String = (0..LEVELS).map(|level| resource(level, "l") + &resource(level, "r")).collect();
    let ends = format!("'l':{{'$id':'l{LEVELS}'}},'r':{{'$id':'r{LEVELS}'}}");
    let schema = parse(&format!("{{{NEWEST},'$ref':'l0','$defs':{{{all}{ends}}}}}")).unwrap();
    assert_eq!(schema.encode(r#"{"l":{"r":1}}"#).unwrap_err().0, "#/l/r: 1 must have the type object");
}
