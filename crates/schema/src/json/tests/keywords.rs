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
        "'type':'integer' | 4.0 | 4.5 | 4.5 is not of type 'integer'
        'type':['number','null'] | 4 | '4' | '4' is not of types 'null', 'number'
        'const':{'a':[1]} | {'a':[1.0]} | {'a':[true]} | {'a':[1]} was expected
        'enum':['red',2,null] | 2.0 | 'blue' | 'blue' is not one of 'red', 2 or null
        'enum':[1,2,3,'x'] | 'x' | 5 | 5 is not one of 1, 2 or 2 other candidates
        'items':false | [] | [3] | #/0: False schema does not allow 3",
    );
    check(DRAFT_4, "'type':'integer' | 18446744073709551616 | 4.0 | 4.0 is not of type 'integer'");
}

#[test]
fn numbers_are_compared_and_divided_exactly() {
    check(
        NEWEST,
        "'minimum':2 | 2 | 1.5 | 1.5 is less than the minimum of 2
        'exclusiveMinimum':2 | 2.5 | 2.0 | 2.0 is less than or equal to the minimum of 2
        'exclusiveMaximum':0 | -1e-300 | -0.0 | is greater than or equal to the maximum of 0
        'maximum':9007199254740992.0 | 9007199254740992 | 9007199254740993 | maximum of 9007199254740992.0
        'minimum':-1 | 18446744073709551615 | -9223372036854775808 | the minimum of -1
        'multipleOf':0.01 | 19.99 | 19.995 | 19.995 is not a multiple of 0.01
        'multipleOf':0.5 | 1e300 | 1e-300 | is not a multiple of 0.5
        'multipleOf':3 | 18446744073709551615 | 18446744073709551614 | is not a multiple of 3
        'multipleOf':20 | -40.0 | 50 | is not a multiple of 20",
    );
    check(DRAFT_4, "'minimum':2,'exclusiveMinimum':true | 3 | 2 | less than or equal to the minimum of 2");
}

#[test]
fn strings() {
    check(
        NEWEST,
        r"'maxLength':1 | '😀' | 'ab' | 'ab' is longer than 1 character
        'minLength':2.0 | 7 | 'é' | 'é' is shorter than 2 characters
        'pattern':'^ab' | 'abc' | 'cab' | 'cab' does not match '^ab'
        'pattern':'^(on|off)$' | 'off' | 'only' | does not match '^(on|off)$'
        'pattern':'\\d' | 'a1' | '٣' | does not match '\d'
        'pattern':'^.$' | 'x' | '\r' | does not match '^.$'
        'pattern':'^[a-z]{2,900000}$' | 'ab' | 'a' | {2,900000}$'
        'pattern':'^(?=.*\\d)(?=.*x).{3}$' | 'x1y' | 'xyz' | .{3}$'
        'pattern':'(?<=a+)b' | 'aab' | 'cb' | does not match '(?<=a+)b'",
    );
}

#[test]
fn arrays() {
    check(
        NEWEST,
        "'maxItems':1 | [1] | [1,2] | [1,2] has more than 1 item
        'minItems':2 | {} | [1] | [1] has less than 2 items
        'uniqueItems':true | [0,false,[0]] | [{'a':1,'b':2},{'b':2,'a':1.0}] | has non-unique elements
        'prefixItems':[{'const':1}],'items':{'const':2} | [1,2] | [1,2,1] | #/2: 2 was expected
        'contains':{'const':1} | [0,1] | [0] | None of [0] are valid under the given schema
        'contains':{'const':1},'minContains':2 | [1,0,1] | [1] | less than 2 items valid under the given schema
        'contains':true,'minContains':0,'maxContains':1 | [] | [1,2] | more than 1 item valid under the given schema",
    );
    check(DRAFT_7, "'items':[true],'additionalItems':{'const':2} | [1,2] | [1,1] | #/1: 2 was expected");
    check(DRAFT_7, "'additionalItems':false,'contains':true,'minContains':2 | [1] | [] | the given schema");

    let unique = parse("{'uniqueItems':true}").unwrap();
    let many: String = (0..100).map(|n| format!("{{'n':[{n}],'s':'x'}},")).collect();
    assert!(unique.encode(&json(&format!("[{many}0.5]"))).is_ok());
    assert!(unique.encode(&json(&format!("[{many}{{'s':'x','n':[7.0]}}]"))).is_err());
}

#[test]
fn objects() {
    check(
        NEWEST,
        "'maxProperties':0 | {} | {'a':1} | has more than 0 properties
        'minProperties':1 | [] | {} | {} has less than 1 property
        'required':['a','b'] | {'a':1,'b':null} | {'a':1} | 'b' is a required property
        'dependentRequired':{'a':['b']} | {'c':1} | {'a':1} | 'b' is a required property
        'dependentSchemas':{'a':{'maxProperties':1}} | {'b':1,'c':1} | {'a':1,'b':1} | more than 1 property
        'properties':{'a/b':{'const':1}} | {'c':2} | {'a/b':2} | #/a~1b: 1 was expected
        'properties':{'xa':true},'patternProperties':{'^x':{'const':1}} | {'y':2} | {'xa':2} | #/xa: 1 was expected
        'patternProperties':{'^x':true},'additionalProperties':false | {'x1':1} | {'a':1,'b':1,'x':1} | ('a', 'b' were unexpected)
        'items':{'propertyNames':{'maxLength':1}} | [{'a':1}] | [{'a':1,'bb':1}] | #/0: 'bb' is longer than 1 character",
    );
    check(
        DRAFT_4,
        "'dependencies':{'a':['b'],'b':{'required':['c']}} | {'c':1} | {'b':1} | 'c' is a required property",
    );
}

#[test]
fn combinations() {
    check(
        NEWEST,
        "'allOf':[{'minimum':1},{'maximum':2}] | 2 | 3 | 3 is greater than the maximum of 2
        'anyOf':[{'type':'null'},{'type':'string'}] | 'a' | 1 | any of the schemas listed in the 'anyOf' keyword
        'anyOf':[{'maxItems':0},{'items':{'const':1}}] | [1] | [2] | #/0: 1 was expected
        'oneOf':[{'minimum':1},{'maximum':2}] | 3 | 2 | more than one of the schemas listed in the 'oneOf' keyword
        'not':{'type':'null'} | 1 | null | {'type':'null'} is not allowed for null
        'if':{'minimum':0},'then':{'const':1},'else':{'const':-1} | -1 | 2 | 1 was expected
        'if':{'minimum':0},'else':{'const':-1} | 5 | -2 | -1 was expected",
    );
    check(DRAFT_6, "'if':true,'then':false,'maximum':1 | 1 | 2 | the maximum of 1");
}

#[test]
fn only_valid_subschemas_evaluate_properties_and_items() {
    check(
        NEWEST,
        "'allOf':[{'properties':{'a':true}}],'unevaluatedProperties':false | {'a':1} | {'a':1,'b':1} | ('b' was unexpected)
        'anyOf':[true,{'properties':{'a':{'const':1}}}],'unevaluatedProperties':false | {'a':1} | {'a':2} | ('a' was unexpected)
        'if':{'properties':{'a':{'const':1}}},'unevaluatedProperties':{'const':3} | {'a':1} | {'a':2} | #/a: 3 was expected
        'not':{'not':{'properties':{'a':true}}},'unevaluatedProperties':false | {} | {'a':1} | ('a' was unexpected)
        'properties':{'a':true},'allOf':[{'unevaluatedProperties':false}] | {} | {'a':1} | ('a' was unexpected)
        'properties':{'a':{'additionalProperties':true}},'unevaluatedProperties':false | {'a':{'x':1}} | {'a':{'x':1,'y':1},'b':1} | ('b' was unexpected)
        'prefixItems':[true],'contains':{'const':5},'unevaluatedItems':false | [1,5,5] | [1,2,5] | Unevaluated items are not allowed (1 item)",
    );
    check(DRAFT_2019, "'items':[true],'contains':true,'unevaluatedItems':false | [1] | [1,2] | (1 item)");
}

#[test]
fn references() {
    let positive = "'definitions':{'n':{'minimum':1}},'$ref':'#/definitions/n','maximum':5";
    check(DRAFT_7, &format!("{positive} | 9 | 0 | the minimum of 1"));
    check(NEWEST, &format!("{positive} | 5 | 9 | the maximum of 5"));
    check(
        NEWEST,
        "'$defs':{'a':{'$anchor':'one','const':1}},'items':{'$ref':'#one'} | [1] | [2] | 1 was expected",
    );
    check(
        DRAFT_7,
        "'$ref':'http://json-schema.org/draft-07/schema#' | {} | {'title':1} | is not of type 'string'",
    );
    check(DRAFT_7, &format!("'items':{{{NEWEST},'prefixItems':[false]}} | [[]] | [[1]] | does not allow 1"));
}

#[test]
fn dynamic_references_select_the_outermost_anchor() {
    let list =
        "'list':{'$id':'list','items':{'$dynamicRef':'#item'},'$defs':{'any':{'$dynamicAnchor':'item'}}}";
    let ones = "'ones':{'$id':'ones','$ref':'list','$defs':{'one':{'$dynamicAnchor':'item','const':1}}}";
    let both = "'properties':{'a':{'$ref':'ones'},'b':{'$ref':'list'}}";
    check(
        NEWEST,
        &format!("'$defs':{{{list},{ones}}},{both} | {{'a':[1],'b':[2]}} | {{'a':[2]}} | 1 was expected"),
    );

    let tree =
        "'$defs':{'t':{'$id':'tree','$recursiveAnchor':true,'items':{'$recursiveRef':'#'}}},'$ref':'tree'";
    check(
        DRAFT_2019,
        &format!("{tree},'maxItems':1,'$recursiveAnchor':true | [[1]] | [[1,2]] | than 1 item"),
    );
    check(DRAFT_2019, &format!("{tree},'maxItems':1 | [[1,2]] | [1,2] | than 1 item"));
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
        &format!("{} | 1 | [1] | allow 1", with_vocabulary("applicator", "'items':false,'maximum':0")),
    );
    for (format, valid, invalid) in [
        ("duration", "P1Y2MT3M", "P1Y3D"),
        ("duration", "P2W", "PT"),
        ("uuid", "00112233-4455-6677-8899-AABBccddeeff", "00112233445566778899aabbccddeeff"),
    ] {
        let keywords = with_vocabulary("format-assertion", &format!("'format':'{format}'"));
        check(NEWEST, &format!("{keywords} | '{valid}' | '{invalid}' | is not a '{format}'"));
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
        let end = if format == "regex" { "too much memory".into() } else { format!("is not a '{format}'") };
        check(DRAFT_7, &format!("'items':{{'format':'{format}'}} | ['{valid}',1] | ['{invalid}'] | {end}"));
        assert!(parse(&format!("{{{NEWEST},'format':'{format}'}}")).unwrap().encode("\"( \"").is_ok());
    }
    check(DRAFT_4, "'format':'hostname' | 'ab--c' | 'a_b' | 'a_b' is not a 'hostname'");
    check(DRAFT_7, "'format':'colour','maxLength':1 | 'x' | 'xy' | 1 character");
}

#[test]
fn content_is_asserted_in_draft_7() {
    check(
        DRAFT_7,
        "'contentEncoding':'base64' | 'a+8=' | 'a+9=' | is not compliant with 'base64' content encoding
        'contentEncoding':'base64url' | 'a-8=' | 'a-8' | content encoding
        'contentEncoding':'base32' | 'ME======' | 'MEA=====' | content encoding
        'contentEncoding':'base32hex' | 'C4======' | 'W4======' | content encoding
        'contentEncoding':'base16' | '0aFF' | '0aF' | content encoding
        'contentMediaType':'application/json' | '[1]' | '[1' | is not compliant with 'application/json' media type
        'contentMediaType':'application/json','contentEncoding':'base64' | 'WzFd' | 'WzE=' | media type",
    );
    check(NEWEST, "'contentEncoding':'base64','maxLength':1 | '!' | '!!' | 1 character");
}

#[test]
fn each_schema_is_checked_against_the_meta_schema_of_its_draft() {
    for (keywords, cause) in [
        (format!("{DRAFT_4},'required':[]"), "#/required: [] has less than 1 item"),
        (format!("{DRAFT_6},'minLength':-1"), "#/minLength: -1 is less than the minimum of 0"),
        (format!("{DRAFT_2019},'$defs':{{'a':{{'not':1}}}}"), "#/$defs/a/not: 1 is not of types"),
        (format!("{NEWEST},'items':{{'items':[true]}}"), "#/items/items: [true] is not of types"),
        (format!("{NEWEST},'not':{{'pattern':'('}}"), "#/not/pattern: \"(\" is not a \"regex\""),
        (format!("{NEWEST},'not':{{{DRAFT_4},'exclusiveMaximum':1}}"), "#/not"),
    ] {
        let fault = parse(&format!("{{{keywords}}}")).expect_err(&keywords);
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
