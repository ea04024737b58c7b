//! What the recorded cases cannot show: messages, caches, and the documented differences from Java.

use super::read::Words;
use super::replay::{Instance, instance};

pub fn refusal(line: &str) -> String {
    instance(line).err().expect(line)
}

pub fn answer(line: &str, input: &str) -> String {
    instance(line).expect(line).answer(input)
}

#[test]
fn invalid_date_patterns_fail_validation_with_the_setting() {
    assert_eq!(
        refusal("TimestampRouter timestamp.format=yyyyQQ"),
        "Invalid value yyyyQQ for configuration timestamp.format: QQ has no meaning; put literal text in single quotes"
    );
    assert!(
        refusal("TimestampConverter$Value target.type=string format='T").contains("format: a single quote")
    );
}

#[test]
fn literals_without_a_common_type_have_no_schema() {
    let line = |literal: &str| format!("InsertHeader header=h value.literal={literal}");
    for (literal, header) in [("[]", "- [ ]"), ("[1,true]", "- [ b1 ztrue ]"), ("[1", "STRING s[1")] {
        assert_eq!(answer(&line(literal), "- t - - - _ - _"), format!("t - - = = h {header}"));
    }
    assert!(refusal(&line(&"[".repeat(101))).contains("value.literal"));
}

#[test]
fn names_of_zones_other_than_utc_are_refused() {
    assert_eq!(answer("SimpleDateFormat pattern=Hz", "s1UTC"), "t3600000");
    assert_eq!(answer("SimpleDateFormat pattern=Hz", "s1PST"), "refused");
}

#[test]
fn a_date_beyond_the_range_of_its_type_is_refused() {
    let line = "TimestampConverter$Value target.type=Date";
    assert_eq!(answer(line, "- t - - - _ - l1700000000000000000"), "refused");
}

#[test]
fn records_with_equal_schemas_share_the_derived_one() {
    for line in [
        "Cast$Value spec=a:string",
        "Flatten$Value",
        "HeaderFrom$Value fields=a headers=h operation=move",
        "HoistField$Value field=f",
        "InsertField$Value topic.field=t",
        "ReplaceField$Value renames=a:b",
        "SetSchemaMetadata$Value schema.name=n",
        "TimestampConverter$Value field=a target.type=Date",
    ] {
        let Ok(Instance::Transform(mut transform)) = instance(line) else { panic!("{line}") };
        let [first, second] = [1, 2].map(|number| {
            let (_, mut record) = Words::new(&format!("- t - - - _ STRUCT a INT64 ; ( l{number}")).record();
            transform.apply(&mut record, None).unwrap();
            record.value.schema.unwrap()
        });
        assert!(std::ptr::eq(&*first, &*second), "{line}");
    }
}

#[test]
fn the_topic_is_taken_from_a_key_a_field_or_a_header() {
    let input = "- t - - - sk - { sf sv } h - sx";
    assert_eq!(answer("ExtractTopic$Key", input), "k - - = = h - sx");
    assert_eq!(answer("ExtractTopic$Value field=f", input), "v - - = = h - sx");
    assert_eq!(answer("ExtractTopic$Header field=h", input), "x - - = = h - sx");
    assert_eq!(answer("ExtractTopic$Value field=g", input), "refused");
    assert_eq!(answer("ExtractTopic$Value field=g skip.missing.or.null=true", input), "t - - = = h - sx");
}

#[test]
fn only_tombstones_are_handled() {
    assert_eq!(answer("TombstoneHandler", "- t - - - sk - _"), "dropped");
    assert_eq!(answer("TombstoneHandler behavior=fail", "- t - - - sk - _"), "refused");
    assert_eq!(answer("TombstoneHandler behavior=fail", "- t - - - _ - sv"), "t - - = =");
}
