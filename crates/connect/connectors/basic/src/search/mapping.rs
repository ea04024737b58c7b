//! The mapping of an index for the documents of a schema.

use klamm_connect_api::{Logical, Schema, Type};
use serde_json::{Map, Value as Json, json};

use super::options::Types;
use super::types::Meaning;

/// Longer texts are searchable by their words, but not as a whole.
const KEYWORD_CHARS_MAX: u32 = 256;

/// A default is not mapped as `null_value`, because a search for it would then find the nulls.
pub fn mapping(schema: &Schema, types: Types) -> Json {
    if types == Types::Readable
        && let Some(meaning) = Meaning::of(schema)
    {
        return match meaning {
            Meaning::Decimal | Meaning::VariableDecimal => json!({ "type": "double" }),
            Meaning::Time(_) => json!({ "type": "keyword" }),
            // The server has no date for `infinity`, which then is only in the document.
            _ => json!({ "type": "date", "ignore_malformed": true }),
        };
    }
    let name = match (&schema.kind, schema.logical()) {
        (_, Some(Logical::Decimal)) | (Type::Float64, None) => "double",
        (_, Some(_)) => "date",
        (Type::Boolean, _) => "boolean",
        (Type::Int8, _) => "byte",
        (Type::Int16, _) => "short",
        (Type::Int32, _) => "integer",
        (Type::Int64, _) => "long",
        (Type::Float32, _) => "float",
        (Type::Bytes, _) => "binary",
        (Type::String, _) => {
            let keyword = json!({ "type": "keyword", "ignore_above": KEYWORD_CHARS_MAX });
            return json!({ "type": "text", "fields": { "keyword": keyword } });
        }
        // The server has no type for arrays: each field may have several values.
        (Type::Array(element), _) => return mapping(element, types),
        (Type::Map(key, value), _) => {
            return json!({ "properties": { "key": mapping(key, types), "value": mapping(value, types) } });
        }
        (Type::Struct(fields), _) => {
            let mut properties = Map::new();
            for field in fields {
                properties.insert(field.name.to_string(), mapping(&field.schema, types));
            }
            return json!({ "properties": properties });
        }
    };
    json!({ "type": name })
}
