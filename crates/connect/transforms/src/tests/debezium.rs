//! Debezium's transforms with settings and rows that Debezium 3.7 ignores or refuses.

use super::own::answer;
use super::write::word;

#[test]
fn the_older_settings_decide_about_deletes_unless_the_newer_one_is_set() {
    let delete = "- t - - - _ STRUCT,nt.Envelope before STRUCT,? a INT8 ; after STRUCT,? a INT8 ; ; ( ( b1 _";
    for (settings, of_delete, of_tombstone) in [
        ("delete.handling.mode=rewrite drop.tombstones=true", "( b1 strue", "dropped"),
        ("delete.handling.mode=none drop.tombstones=false", "; _", "= ="),
        ("drop.tombstones=false", "; _", "dropped"),
        ("drop.tombstones=true", "; _", "dropped"),
        ("delete.handling.mode=drop delete.tombstone.handling.mode=tombstone", "; _", "dropped"),
    ] {
        for class in ["ExtractNewRecordState", "UnwrapFromEnvelope"] {
            let line = format!("{class} {settings}");
            assert!(answer(&line, delete).ends_with(of_delete), "{line}");
            assert!(answer(&line, "- t - - - _ - _").ends_with(of_tombstone), "{line}");
        }
    }
}

/// Routes a row whose key is in the column `k`.
fn routed(settings: &str, payload: &str) -> String {
    let row = "STRUCT,? id INT8 aggregatetype STRING k INT8 at STRING payload STRING ;";
    let values = format!("( b1 sorder b2 s1970-01-01T00:00:01.000000Z s{}", word(payload));
    let input = format!("- t - - - _ STRUCT,nt.Envelope after {row} op STRING ; ( {values} sc");
    answer(&format!("outbox.EventRouter table.field.event.payload.id=k {settings}"), &input)
}

#[test]
fn the_outbox_can_have_a_time_with_a_zone() {
    let expected = "outbox.event.order - 1000 INT8 b2 STRING sx id INT8 b1";
    assert_eq!(routed("table.field.event.timestamp=at", "x"), expected);
}

#[test]
fn a_missing_column_of_the_outbox_is_never_a_bad_record() {
    let addition = "table.fields.additional.placement=x:header";
    assert!(routed(addition, "x").contains("no column x; correct table.fields.additional.placement"));
    for setting in ["table.field.additional.missing=ignore", "table.fields.additional.error.on.missing=false"]
    {
        assert!(routed(&format!("{addition} {setting}"), "x").ends_with("sx id INT8 b1"));
    }
}

#[test]
fn an_expanded_payload_keeps_the_members_of_all_elements() {
    let settings = "table.expand.json.payload=true field.name.adjustment.mode=avro";
    let found = routed(settings, r#"[{"p":0,"o":{}},{"o":{"a-b":true},"p":1.5}]"#);
    let schema = "ARRAY,? STRUCT,?,npayload p FLOAT64,? o STRUCT,?,npayload.o a_b BOOLEAN,? ; ;";
    assert!(found.contains(&format!("{schema} [ ( d0 ( _ ( d3ff8000000000000 ( ztrue ]")), "{found}");
    assert!(routed(settings, "[99999999999999999999]").contains("STRING s[99999999999999999999]"));
}
