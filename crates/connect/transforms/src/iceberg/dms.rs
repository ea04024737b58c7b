//! `DmsTransform`: replaces a message of AWS Database Migration Service with its row, and describes the change in a further entry.

use klamm_connect_api::{Failure, Origin, Record, SchemaAndValue, Settings, Transform, Value, Verdict};

use super::change::{DELETE, INSERT, OPERATION, SOURCE, TIME, UPDATE, map_with_change, text_of};
use crate::common::{Made, maps};

struct DmsTransform;

pub fn make(_: &Settings) -> Made {
    Ok(Box::new(DmsTransform))
}

impl Transform for DmsTransform {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let SchemaAndValue { schema, value: message } = &mut record.value;
        match &*message {
            Value::Null => return Ok(Verdict::Keep),
            _ if schema.is_some() => {
                return Err(Failure::bad_record("DmsTransform reads only values without a schema"));
            }
            Value::Map(_) => {}
            other => return Err(maps::no_map(other, "DMS transform")),
        }
        // Messages about tables have no data.
        let Value::Map(row) = message.take_field("data") else { return Ok(Verdict::Drop) };
        let Some(metadata @ Value::Map(_)) = message.get("metadata") else { return Ok(Verdict::Drop) };
        let operation = match text_of(metadata, "operation")? {
            "update" => UPDATE,
            "delete" => DELETE,
            _ => INSERT,
        };
        let member = |name| metadata.get(name).cloned().unwrap_or_default();
        let source = format!("{}.{}", member("schema-name"), member("table-name"));
        let members =
            vec![(OPERATION, operation.into()), (TIME, member("timestamp")), (SOURCE, source.into())];
        *message = map_with_change(row, members);
        Ok(Verdict::Keep)
    }
}
