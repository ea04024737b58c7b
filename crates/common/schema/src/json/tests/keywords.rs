//! The verdict and the message of each keyword.

use super::{NEWEST, json, parse};
use crate::{Dependency, Format, Schema};

const DRAFT_4: &str = "'$schema':'http://json-schema.org/draft-04/schema#'";
const DRAFT_6: &str = "'$schema':'http://json-schema.org/draft-06/schema#'";
const DRAFT_7: &str = "'$schema':'http://json-schema.org/draft-07/schema#'";
const DRAFT_2019: &str = "'$schema':'https://json-schema.org/draft/2019-09/schema'";

/// Each line of `table` has keywords, a valid document, an invalid one, and the end of its message.
#[track_caller]
fn check(draft: &str, table: &str) {
    for line in table.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let [keywords, valid, invalid, message] = Vec::from_iter(line.split(" | "))[..] else {
            panic!("{line}")
        };
        let schema = parse(&format!("{{{draft},{keywords}}}")).expect(line);
        assert_eq!(schema.encode(&json(valid)).err(), None, "{line}");
        let fault = schema.encode(&json(invalid)).expect_err(line);
        assert!(json(&fault.0).ends_with(&json(message)), "{line}: {fault}");
    }
}

#[test]
fn types_and_values() {
    check(
        NEWEST,
        "'type':'integer' | 4.0 | 4.5 | 4.5 must have the type integer
        'type':['number','null'] | 4 | '4' | '4' must have the type null or number
        'const':{'a':[1]} | {'a':[1.0]} | {'a':[true]} | {'a':[true]} must equal {'a':[1]}
        'enum':['red',2,null] | 2.0 | 'blue' | 'blue' is missing from the enum, which has 'red', 2, null
        'enum':[1,2,3,'x'] | 'x' | 5 | 5 is missing from the enum, which has 1, 2, 3 and 1 more
        'items':false | [] | [3] | #/0: 3 is in a place where the schema accepts no value",
    );
    check(DRAFT_4, "'type':'integer' | 18446744073709551616 | 4.0 | 4.0 must have the type integer");
}

#[test]
fn numbers_are_compared_and_divided_exactly() {
    check(
        NEWEST,
        "'minimum':2 | 2 | 1.5 | 1.5 must be at least 2
        'exclusiveMinimum':2 | 2.5 | 2.0 | 2.0 must be above 2
        'exclusiveMaximum':0 | -1e-300 | -0.0 | must be below 0
        'maximum':9007199254740992.0 | 9007199254740992 | 9007199254740993 | must be at most 9007199254740992.0
        'minimum':-1 | 18446744073709551615 | -9223372036854775808 | must be at least -1
        'multipleOf':0.01 | 19.99 | 19.995 | 19.995 leaves a remainder when divided by 0.01
        'multipleOf':0.5 | 1e300 | 1e-300 | leaves a remainder when divided by 0.5
        'multipleOf':3 | 18446744073709551615 | 18446744073709551614 | leaves a remainder when divided by 3
        'multipleOf':20 | -40.0 | 50 | leaves a remainder when divided by 20",
    );
    check(DRAFT_4, "'minimum':2,'exclusiveMinimum':true | 3 | 2 | must be above 2");
}

#[test]
fn strings() {
    check(
        NEWEST,
        r"'maxLength':1 | '😀' | 'ab' | 'ab' must have at most 1 character
        'minLength':2.0 | 7 | 'é' | 'é' must have at least 2 characters
        'pattern':'^ab' | 'abc' | 'cab' | 'cab' has no match for the pattern '^ab'
        'pattern':'^(on|off)$' | 'off' | 'only' | has no match for the pattern '^(on|off)$'
        'pattern':'\\d' | 'a1' | '٣' | has no match for the pattern '\d'
        'pattern':'^.$' | 'x' | '\r' | has no match for the pattern '^.$'
        'pattern':'^[a-z]{2,900000}$' | 'ab' | 'a' | {2,900000}$'
        'pattern':'^(?=.*\\d)(?=.*x).{3}$' | 'x1y' | 'xyz' | .{3}$'
        'pattern':'^[\\w-.]+$' | 'a-b.c' | 'a/b' | -.]+$'
        'pattern':'^[a-c+-\\d]+$' | 'b+-1' | ',' | d]+$'
        'pattern':'^[^]$' | '\n' | 'ab' | '^[^]$'
        'pattern':'(?<=a+)b' | 'aab' | 'cb' | has no match for the pattern '(?<=a+)b'",
    );
}

#[test]
fn arrays() {
    check(
        NEWEST,
        "'maxItems':1 | [1] | [1,2] | [1,2] must have at most 1 item
        'minItems':2 | {} | [1] | [1] must have at least 2 items
        'uniqueItems':true | [0,false,[0]] | [{'a':1,'b':2},{'b':2,'a':1.0}] | contains the same item twice
        'prefixItems':[{'const':1}],'items':{'const':2} | [1,2] | [1,2,1] | #/2: 1 must equal 2
        'contains':{'const':1} | [0,1] | [0] | [0] must have at least 1 item matching 'contains', but has 0
        'contains':{'const':1},'minContains':2 | [1,0,1] | [1] | at least 2 items matching 'contains', but has 1
        'contains':true,'minContains':0,'maxContains':1 | [] | [1,2] | at most 1 item matching 'contains', but has 2",
    );
    check(DRAFT_7, "'items':[true],'additionalItems':{'const':2} | [1,2] | [1,1] | #/1: 1 must equal 2");
    check(
        DRAFT_7,
        "'additionalItems':false,'contains':true,'minContains':2 | [1] | [] | at least 1 item matching 'contains', but has 0",
    );

    let unique = parse("{'uniqueItems':true}").unwrap();
    let many: String = (0..100).map(|n| format!("{{'n':[{n}],'s':'x'}},")).collect();
    assert!(unique.encode(&json(&format!("[{many}0.5]"))).is_ok());
    assert!(unique.encode(&json(&format!("[{many}{{'s':'x','n':[7.0]}}]"))).is_err());
}

#[test]
fn objects() {
    check(
        NEWEST,
        "'maxProperties':0 | {} | {'a':1} | must have at most 0 properties
        'minProperties':1 | [] | {} | {} must have at least 1 property
        'required':['a','b'] | {'a':1,'b':null} | {'a':1} | lacks the required property 'b'
        'dependentRequired':{'a':['b']} | {'c':1} | {'a':1} | lacks the required property 'b'
        'dependentSchemas':{'a':{'maxProperties':1}} | {'b':1,'c':1} | {'a':1,'b':1} | at most 1 property
        'properties':{'a/b':{'const':1}} | {'c':2} | {'a/b':2} | #/a~1b: 2 must equal 1
        'properties':{'xa':true},'patternProperties':{'^x':{'const':1}} | {'y':2} | {'xa':2} | #/xa: 2 must equal 1
        'patternProperties':{'^x':true},'additionalProperties':false | {'x1':1} | {'a':1,'b':1,'x':1} | 2 properties that 'additionalProperties' forbids: 'a', 'b'
        'items':{'propertyNames':{'maxLength':1}} | [{'a':1}] | [{'a':1,'bb':1}] | #/0: 'bb' must have at most 1 character",
    );
    check(
        DRAFT_4,
        "'dependencies':{'a':['b'],'b':{'required':['c']}} | {'c':1} | {'b':1} | lacks the required property 'c'",
    );
}

#[test]
fn combinations() {
    check(
        NEWEST,
        "'allOf':[{'minimum':1},{'maximum':2}] | 2 | 3 | 3 must be at most 2
        'anyOf':[{'type':'null'},{'type':'string'}] | 'a' | 1 | 1 fits no branch of 'anyOf'
        'anyOf':[{'maxItems':0},{'items':{'const':1}}] | [1] | [2] | #/0: 2 must equal 1
        'oneOf':[{'minimum':1},{'maximum':2}] | 3 | 2 | only one branch of 'oneOf', but fits 0 and 1
        'not':{'type':'null'} | 1 | null | null fits {'type':'null'}, which 'not' forbids
        'if':{'minimum':0},'then':{'const':1},'else':{'const':-1} | -1 | 2 | must equal 1
        'if':{'minimum':0},'else':{'const':-1} | 5 | -2 | must equal -1",
    );
    check(DRAFT_6, "'if':true,'then':false,'maximum':1 | 1 | 2 | must be at most 1");
}

#[test]
fn only_valid_subschemas_evaluate_properties_and_items() {
    check(
        NEWEST,
        "'allOf':[{'properties':{'a':true}}],'unevaluatedProperties':false | {'a':1} | {'a':1,'b':1} | forbids: 'b'
        'anyOf':[true,{'properties':{'a':{'const':1}}}],'unevaluatedProperties':false | {'a':1} | {'a':2} | forbids: 'a'
        'if':{'properties':{'a':{'const':1}}},'unevaluatedProperties':{'const':3} | {'a':1} | {'a':2} | #/a: 2 must equal 3
        'not':{'not':{'properties':{'a':true}}},'unevaluatedProperties':false | {} | {'a':1} | forbids: 'a'
        'properties':{'a':true},'allOf':[{'unevaluatedProperties':false}] | {} | {'a':1} | forbids: 'a'
        'properties':{'a':{'additionalProperties':true}},'unevaluatedProperties':false | {'a':{'x':1}} | {'a':{'x':1,'y':1},'b':1} | forbids: 'b'
        'prefixItems':[true],'contains':{'const':5},'unevaluatedItems':false | [1,5,5] | [1,2,5] | has 1 item that 'unevaluatedItems' forbids",
    );
    check(
        DRAFT_2019,
        "'items':[true],'contains':true,'unevaluatedItems':false | [1] | [1,2] | has 1 item that 'unevaluatedItems' forbids",
    );
}

#[test]
fn references() {
    let positive = "'definitions':{'n':{'minimum':1}},'$ref':'#/definitions/n','maximum':5";
    check(DRAFT_7, &format!("{positive} | 9 | 0 | must be at least 1"));
    check(NEWEST, &format!("{positive} | 5 | 9 | must be at most 5"));
    check(
        NEWEST,
        "'$defs':{'a':{'$anchor':'one','const':1}},'items':{'$ref':'#one'} | [1] | [2] | must equal 1",
    );
    check(
        DRAFT_7,
        "'$ref':'http://json-schema.org/draft-07/schema#' | {} | {'title':1} | must have the type string",
    );
    check(
        DRAFT_7,
        &format!(
            "'items':{{{NEWEST},'prefixItems':[false]}} | [[]] | [[1]] | 1 is in a place where the schema accepts no value"
        ),
    );
}

#[test]
fn dynamic_references_select_the_outermost_anchor() {
    let list =
        "'list':{'$id':'list','items':{'$dynamicRef':'#item'},'$defs':{'any':{'$dynamicAnchor':'item'}}}";
    let ones = "'ones':{'$id':'ones','$ref':'list','$defs':{'one':{'$dynamicAnchor':'item','const':1}}}";
    let both = "'properties':{'a':{'$ref':'ones'},'b':{'$ref':'list'}}";
    check(
        NEWEST,
        &format!("'$defs':{{{list},{ones}}},{both} | {{'a':[1],'b':[2]}} | {{'a':[2]}} | must equal 1"),
    );

    let tree =
        "'$defs':{'t':{'$id':'tree','$recursiveAnchor':true,'items':{'$recursiveRef':'#'}}},'$ref':'tree'";
    check(
        DRAFT_2019,
        &format!("{tree},'maxItems':1,'$recursiveAnchor':true | [[1]] | [[1,2]] | at most 1 item"),
    );
    check(DRAFT_2019, &format!("{tree},'maxItems':1 | [[1,2]] | [1,2] | at most 1 item"));
}

/// An embedded schema whose meta-schema has only the core vocabulary and `vocabulary`.
fn with_vocabulary(vocabulary: &str, keywords: &str) -> String {
    let base = "https://json-schema.org/draft/2020-12/vocab";
    let meta =
        format!("'$id':'urn:test:meta','$vocabulary':{{'{base}/core':true,'{base}/{vocabulary}':true}}");
    format!(
        "'$defs':{{'m':{{{meta}}}}},'allOf':[{{'$id':'urn:test:inner','$schema':'urn:test:meta',{keywords}}}]"
    )
}

#[test]
fn vocabularies_select_the_keywords() {
    check(
        NEWEST,
        &format!(
            "{} | 1 | [1] | 1 is in a place where the schema accepts no value",
            with_vocabulary("applicator", "'items':false,'maximum':0")
        ),
    );
    for (format, valid, invalid) in [
        ("duration", "P1Y2MT3M", "P1Y3D"),
        ("duration", "P2W", "PT"),
        ("uuid", "00112233-4455-6677-8899-AABBccddeeff", "00112233445566778899aabbccddeeff"),
    ] {
        let keywords = with_vocabulary("format-assertion", &format!("'format':'{format}'"));
        check(NEWEST, &format!("{keywords} | '{valid}' | '{invalid}' | must have the format '{format}'"));
    }
}

#[test]
fn formats_are_asserted_up_to_draft_7() {
    for (format, valid, invalid) in [
        ("date", "2400-02-29", "2100-02-29"),
        ("time", "01:29:60.25+01:30", "23:59:60+01:00"),
        ("time", "08:15:00z", "08:15:00"),
        ("date-time", "2031-04-30t10:00:00-05:00", "2031-04-31T10:00:00Z"),
        ("email", "ann.b@[IPv6:::1]", "ann..b@example.com"),
        ("email", "ann@example.com", "ann@exa_mple.com"),
        ("hostname", "xn--kse-qla.example", "ab--c.example"),
        ("hostname", "xn--collegi-xma", "xn--n3h"),
        // The context of U+0375 and U+30FB is a script, not a block of Unicode.
        ("hostname", "xn--wva612l", "xn--wva4t"),
        ("hostname", "xn--vek63g", "xn--vekb"),
        ("hostname", "a-1.example", "a-.example"),
        ("ipv4", "192.0.2.1", "192.0.2.256"),
        ("ipv6", "2001:db8::1", "2001:db8:::1"),
        ("uri", "urn:shop:order", "/order"),
        ("uri-reference", "../order#1", "käse"),
        ("iri", "urn:käse", "käse"),
        ("iri-reference", "käse", "a b"),
        ("uri-template", "/orders/{id:3}{?a.b,c*}", "/orders/{id"),
        ("json-pointer", "/a~0/0", "/a~2"),
        ("relative-json-pointer", "10/a", "01#"),
        ("regex", "^a+$", "a**"),
    ] {
        let end = if format == "regex" {
            "too much memory".into()
        } else {
            format!("must have the format '{format}'")
        };
        check(DRAFT_7, &format!("'items':{{'format':'{format}'}} | ['{valid}',1] | ['{invalid}'] | {end}"));
        assert!(parse(&format!("{{{NEWEST},'format':'{format}'}}")).unwrap().encode("\"( \"").is_ok());
    }
    check(DRAFT_4, "'format':'hostname' | 'ab--c' | 'a_b' | 'a_b' must have the format 'hostname'");
    check(DRAFT_7, "'format':'colour','maxLength':1 | 'x' | 'xy' | 1 character");
}

#[test]
fn content_is_asserted_in_draft_7() {
    check(
        DRAFT_7,
        "'contentEncoding':'base64' | 'a+8=' | 'a+9=' | cannot be decoded as base64
        'contentEncoding':'base64url' | 'a-8=' | 'a-8' | cannot be decoded as base64url
        'contentEncoding':'base32' | 'ME======' | 'MEA=====' | cannot be decoded as base32
        'contentEncoding':'base32hex' | 'C4======' | 'W4======' | cannot be decoded as base32hex
        'contentEncoding':'base16' | '0aFF' | '0aF' | cannot be decoded as base16
        'contentMediaType':'application/json' | '[1]' | '[1' | must contain JSON
        'contentMediaType':'application/json','contentEncoding':'base64' | 'WzFd' | 'WzE=' | must contain JSON",
    );
    check(NEWEST, "'contentEncoding':'base64','maxLength':1 | '!' | '!!' | 1 character");
}

#[test]
fn each_schema_is_checked_against_the_meta_schema_of_its_draft() {
    for (keywords, cause) in [
        (format!("{DRAFT_4},'required':[]"), "#/required: [] must have at least 1 item"),
        (format!("{DRAFT_6},'minLength':-1"), "#/minLength: -1 must be at least 0"),
        (format!("{DRAFT_2019},'$defs':{{'a':{{'not':1}}}}"), "#/$defs/a/not: 1 must have the type"),
        (format!("{NEWEST},'items':{{'items':[true]}}"), "#/items/items: [true] must have the type"),
        (
            format!("{NEWEST},'not':{{'pattern':'('}}"),
            "#/not/pattern: \"(\" is an invalid regular expression",
        ),
        (format!("{NEWEST},'not':{{{DRAFT_4},'exclusiveMaximum':1}}"), "#/not"),
    ] {
        let fault = parse(&format!("{{{keywords}}}")).and_then(|it| it.check_as_new()).expect_err(&keywords);
        assert!(fault.0.starts_with(cause), "{fault}");
    }
    parse(&format!("{{{NEWEST},'not':{{{DRAFT_4},'maximum':1,'exclusiveMaximum':true}}}}")).unwrap();
}

#[test]
fn malformed_keywords_in_references_are_refused() {
    for text in ["{'type':'text'}", "{'maxItems':1.5}", "{'required':[1]}", "{'allOf':{}}", "{'not':1}"] {
        let dependencies = [Dependency { name: "a.json", text: &json(text) }];
        let fault = Schema::parse(Format::Json, &json("{'$ref':'a.json'}"), &dependencies).expect_err(text);
        assert!(fault.0.starts_with("in 'a.json', #/"), "{fault}");
    }
}
