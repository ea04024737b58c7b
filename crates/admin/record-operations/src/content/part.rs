//! The key or the value of a record.

use bytes::Bytes;
use klamm_client_core::consumer::ConsumedRecord;
use schemars::JsonSchema;
use serde::Deserialize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "RecordPart")]
pub enum Part {
    Key,
    Value,
}

impl Part {
    pub fn of(self, record: &ConsumedRecord) -> Option<&Bytes> {
        if self == Part::Key { record.key.as_ref() } else { record.value.as_ref() }
    }

    pub fn name(self) -> &'static str {
        if self == Part::Key { "key" } else { "value" }
    }
}
