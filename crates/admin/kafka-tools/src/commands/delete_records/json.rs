//! The file with the offsets up to which records are deleted (Kafka:
//! `DeleteRecordsCommand.parseOffsetJsonStringWithoutDedup`).
//!
//! ```text
//! {"partitions": [{"topic": "foo", "partition": 1, "offset": 1}], "version": 1}
//! ```

use klamm_base::TopicPartition;
use serde_json::Value;

use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::value::{self, array, field, integer, long, object};

/// The only version.
const VERSION: i64 = 1;

/// Partitions and offsets in the order of the file.
///
/// # Errors
/// What Kafka throws.
pub fn parse(text: &str) -> Result<Vec<(TopicPartition, i64)>, Exception> {
    let json = value::first(text).ok_or_else(|| refused("The input string is not a valid JSON"))?;
    let object = object(&json)?;
    let version = object.get("version").map_or(Ok(VERSION), |version| integer(version).map(i64::from))?;
    if version != VERSION {
        return Err(refused(format!("Not supported version field value {version}")));
    }
    let partitions = object.get("partitions").ok_or_else(|| refused("Missing partitions field"))?;
    array(partitions)?.iter().map(partition).collect()
}

fn partition(json: &Value) -> Result<(TopicPartition, i64), Exception> {
    let object = object(json)?;
    Ok((value::partition(object)?, long(field(object, "offset")?)?))
}

fn refused(message: impl Into<String>) -> Exception {
    Exception::new("org.apache.kafka.tools.AdminOperationException", message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        match parse(text) {
            Ok(partitions) => {
                let shown = partitions.iter().map(|(partition, offset)| format!("{partition}@{offset}"));
                shown.collect::<Vec<_>>().join(" ")
            }
            Err(exception) => exception.message().to_owned(),
        }
    }

    #[test]
    fn partitions_with_offsets() {
        let two = r#"{"partitions":[{"topic":"a","partition":0,"offset":3},{"topic":"b","partition":1,"offset":-1}]}"#;
        assert_eq!(shown(two), "a-0@3 b-1@-1");
        assert_eq!(shown(&format!("{two} and more")), "a-0@3 b-1@-1");
        assert_eq!(shown(r#"{"version":1,"partitions":[]}"#), "");
    }

    #[test]
    fn everything_else_has_its_own_words() {
        let one = |fields: &str| format!(r#"{{"partitions":[{{{fields}}}]}}"#);
        for (text, message) in [
            (String::new(), "The input string is not a valid JSON"),
            ("no json".to_owned(), "The input string is not a valid JSON"),
            ("[]".to_owned(), "Expected JSON object, received []"),
            (r#"{"version":2}"#.to_owned(), "Not supported version field value 2"),
            (r#"{"version":"1"}"#.to_owned(), "Expected `Integer` value, received \"1\""),
            (r#"{"version":1}"#.to_owned(), "Missing partitions field"),
            (r#"{"partitions":{}}"#.to_owned(), "Expected JSON array, received {}"),
            (r#"{"partitions":[3]}"#.to_owned(), "Expected JSON object, received 3"),
            (one(r#""topic":1"#), "Expected `String` value, received 1"),
            (one(r#""topic":"a""#), "No such field exists: `partition`"),
            (one(r#""topic":"a","partition":"x""#), "Expected `Integer` value, received \"x\""),
            (one(r#""topic":"a","partition":3000000000"#), "Expected `Integer` value, received 3000000000"),
            (one(r#""topic":"a","partition":0,"offset":3.5"#), "Expected `Long` value, received 3.5"),
        ] {
            assert_eq!(shown(&text), message);
        }
    }
}
