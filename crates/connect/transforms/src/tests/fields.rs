//! Nulls, nested fields, times and ranges in Kafka's transforms, where Java changes or misses a value.

use super::own::{answer, refusal};

/// Applies a transform to a value in a sink, and returns the new value or "refused".
fn changed(line: &str, value: &str) -> String {
    answer(line, &format!("7 t - - - _ {value}")).replacen("t - - = ", "", 1)
}

#[test]
fn null_stays_null_in_a_sink_and_on_request_in_a_source() {
    let record = "t - - - _ STRUCT a INT64,?,= l5 b INT8 ; ( _ b1";
    for (line, kept) in [
        ("Cast$Value spec=a:string", "( _ b1"),
        ("ExtractField$Value field=a", "l5 _"),
        ("Flatten$Value", "= ="),
        ("HeaderFrom$Value fields=a headers=h operation=copy", "l5 _"),
        ("InsertField$Value topic.field=t", "( _ b1 st"),
        ("MaskField$Value fields=b", "( _ b0"),
        ("ReplaceField$Value blacklist=b", "( _"),
        ("ReplaceField$Value whitelist=a", "( _"),
        ("SetSchemaMetadata$Value schema.name=n", "( _ b1"),
        ("TimestampConverter$Value field=a target.type=Date", "( _ b1"),
        ("ValueToKey fields=a", "( _ ="),
    ] {
        let in_sink = answer(line, &format!("7 {record}"));
        assert!(in_sink.ends_with(kept), "{line}: {in_sink}");
        assert_ne!(answer(line, &format!("- {record}")), in_sink);
        assert_eq!(
            answer(&format!("{line} replace.null.with.default=false"), &format!("- {record}")),
            in_sink
        );
    }
}

#[test]
fn paths_reach_the_fields_of_nested_structs_and_maps() {
    let nested = |line: &str, value: &str| changed(&format!("{line} field.syntax.version=V2"), value);
    let schema = "STRUCT p STRUCT,? a INT64 b INT8 ; c INT8 ;";
    for (line, new_schema, value) in [
        ("MaskField$Value fields=p.a,c,q.a", schema, "( ( l0 b2 b0"),
        ("Cast$Value spec=p.a:string", "STRUCT p STRUCT,? a STRING b INT8 ; c INT8 ;", "( ( s1 b2 b3"),
        ("ReplaceField$Value include=p.b renames=p:q,p.b:x", "STRUCT q STRUCT,? x INT8 ; ;", "( ( b2"),
        (
            "TimestampConverter$Value field=p.a target.type=Timestamp",
            "STRUCT p STRUCT,? a INT64,n~Timestamp,v1 b INT8 ; c INT8 ;",
            "( ( t1 b2 b3",
        ),
    ] {
        assert_eq!(nested(line, &format!("{schema} ( ( l1 b2 b3")), format!("{new_schema} {value}"));
        let of_null = nested(line, &format!("{schema} ( _ b3"));
        assert!(of_null.starts_with(&format!("{new_schema} ( _")), "{of_null}");
    }
    assert_eq!(nested("MaskField$Value fields=p.a", "- { sp { sa sx } }"), "- { sp { sa s } }");
    assert_eq!(nested("MaskField$Value fields=p.a", "- { sp [ { sa sx } ] }"), "refused");
    assert_eq!(nested("MaskField$Value fields=p.a,c", "- _"), "=");
    assert!(refusal("MaskField$Value fields=p. field.syntax.version=V2").contains("empty name"));
}

#[test]
fn the_usual_forms_of_times_are_read() {
    let to_text = "TimestampConverter$Value target.type=string format=ss.SSS";
    assert_eq!(changed(to_text, "INT64,nio.debezium.time.MicroTimestamp l5000"), "STRING s00.005");
    let micros = " format=yyyy-MM-dd'T'HH:mm:ss.SSSSSS'Z'";
    for (settings, value, expected) in [
        ("", "- s1970-01-02", "- l86400000"),
        ("", "- s1970-01-01%2001:00:01.5+01", "- l1500"),
        ("", "- s01-02-03", "refused"),
        ("", "INT64,nio.debezium.time.MicroTimestamp l5001", "INT64 l5001"),
        ("", "INT32,nio.debezium.time.Date i1", "INT64 l86400000"),
        (micros, "- s1970-01-01T00:00:01.123456Z", "- l1123"),
        (micros, "- s1970-01-01T00:00:01Z", "- l1000"),
        (" format=dd.MM.yyyy-ss.SSS", "- s01.01.1970-01.5", "- l1500"),
        (" format=YYYY-MM-dd", "- s1970-01-02", "- l86400000"),
        (" format=yyyy-MM-dd", "- s2024-02-30", "refused"),
        (" unix.precision=nanoseconds", "- s9999-12-31", "refused"),
    ] {
        assert_eq!(
            changed(&format!("TimestampConverter$Value target.type=unix{settings}"), value),
            expected,
            "{value}"
        );
    }
    let written = changed(&format!("TimestampConverter$Value target.type=string{micros}"), "- l1023");
    assert_eq!(written, "- s1970-01-01T00:00:01.023000Z");
}

#[test]
fn a_cast_keeps_the_size_of_a_number_and_the_date_of_a_time() {
    let decimal = "BYTES,n~Decimal,pscale=0";
    for (target, field, expected) in [
        ("int8", "INT64 ; ( l-128", "b-128"),
        ("int8", "INT64 ; ( l128", "refused"),
        ("int32", "FLOAT64 ; ( d3ff8000000000000", "i1"),
        ("int64", "FLOAT64 ; ( d7ff8000000000000", "refused"),
        ("int64", format!("{decimal} ; ( m9223372036854775807").as_str(), "l9223372036854775807"),
        ("int64", format!("{decimal} ; ( m9223372036854775808").as_str(), "refused"),
        ("string", "INT64,n~Timestamp ; ( t-1", "s1969-12-31T23:59:59.999Z"),
        ("string", "INT32,n~Date ; ( t0", "s1970-01-01"),
    ] {
        let found = changed(&format!("Cast$Value spec=a:{target}"), &format!("STRUCT a {field}"));
        assert!(found.ends_with(expected), "{field}: {found}");
    }
}

#[test]
fn an_integer_beyond_64_bits_is_flattened_without_a_schema() {
    let flat = changed("Flatten$Value", "- { sp { sa m9223372036854775808 } }");
    assert_eq!(flat, "- { sp.a m9223372036854775808 }");
}
