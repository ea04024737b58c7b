//! `PartitionRouting`: selects the partition of a change event by the hash of some of its fields.

use klamm_connect_api::data::hash_code;
use klamm_connect_api::{Failure, Origin, Record, Setting, Settings, Transform, Value, Verdict};

use super::envelope::{self, AFTER, BEFORE, OPERATION};
use crate::common::{Made, lists};

const FIELDS: Setting = Setting::list("partition.payload.fields")
    .required()
    .rule(lists::SOME_NAMES)
    .doc("Paths such as source.table or change.id, where change is the new row, or the old one of a delete.");
const COUNT: Setting =
    Setting::int("partition.topic.num").required().at_least(1).doc("Number of partitions of the topic.");
const HASH: Setting = Setting::string("partition.hash.function")
    .default("java")
    .supports(&["java"])
    .doc("The hash of a field.");
pub const SETTINGS: &[Setting] = &[FIELDS, COUNT, HASH];

struct PartitionRouting {
    paths: Vec<String>,
    count: i32,
}

pub fn make(settings: &Settings) -> Made {
    let paths = settings.list(&FIELDS).into_iter().map(str::to_owned).collect();
    Ok(Box::new(PartitionRouting { paths, count: settings.number(&COUNT) as i32 }))
}

impl Transform for PartitionRouting {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        if envelope::schema_of(&record.value).is_none() {
            return Ok(Verdict::Keep);
        }
        let event = &record.value.value;
        let row = match event.get(OPERATION).and_then(Value::as_str) {
            Some("c" | "r" | "u") => AFTER,
            Some("d") => BEFORE,
            _ => return Ok(Verdict::Keep),
        };
        let mut sum: Option<i32> = None;
        for path in &self.paths {
            match find(event, row, path) {
                None | Some(Value::Null) => {}
                // `hash_code` lacks Java's hashes of these, so rows would move to other partitions.
                Some(value @ (Value::Bytes(_) | Value::Decimal(_) | Value::Struct(_))) => {
                    let failure =
                        Failure::fatal(format!("{path} is {}, which has no hash", value.type_name()));
                    return Err(failure.remedy("name a text or an integer in partition.payload.fields"));
                }
                Some(value) => sum = Some(sum.unwrap_or(0).wrapping_add(hash_code(value))),
            }
        }
        if let Some(sum) = sum {
            // Debezium drops the sign, and treats the largest number as zero.
            record.partition = Some((sum & i32::MAX) % i32::MAX % self.count);
        }
        Ok(Verdict::Keep)
    }
}

/// Returns the value at a path, in which `change` stands for the field `row`.
fn find<'a>(event: &'a Value, row: &str, path: &str) -> Option<&'a Value> {
    match path.strip_prefix("change.") {
        Some(rest) => rest.split('.').try_fold(event.get(row)?, Value::get),
        None => path.split('.').try_fold(event, Value::get),
    }
}
