//! The file with the partitions that need a leader (Kafka: `LeaderElectionCommand.parseReplicaElectionData`).
//!
//! ```text
//! {"partitions": [{"topic": "foo", "partition": 1}]}
//! ```

use std::collections::BTreeSet;

use klamm_base::TopicPartition;
use klamm_java::{JavaHashMap, java_list};

use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::value;

/// # Errors
/// What Kafka throws.
pub fn parse(text: &str) -> Result<BTreeSet<TopicPartition>, Exception> {
    let json = value::first(text).ok_or_else(|| refused("Replica election data is empty"))?;
    let object = value::object(&json).map_err(wrapped)?;
    let partitions = object.get("partitions");
    let partitions =
        partitions.ok_or_else(|| refused("Replica election data is missing \"partitions\" field"))?;
    let mut found = BTreeSet::new();
    let mut duplicates = JavaHashMap::default();
    for json in value::array(partitions).map_err(wrapped)? {
        let partition = value::object(json).and_then(value::partition).map_err(wrapped)?;
        if !found.insert(partition.clone()) {
            duplicates.insert(partition, ());
        }
    }
    let duplicates: Vec<&TopicPartition> = duplicates.iter().map(|(partition, ())| partition).collect();
    match duplicates.is_empty() {
        true => Ok(found),
        false => {
            let duplicates = java_list(&duplicates);
            Err(refused(format!("Replica election data contains duplicate partitions: {duplicates}")))
        }
    }
}

fn refused(message: impl Into<String>) -> Exception {
    Exception::new("org.apache.kafka.tools.AdminOperationException", message)
}

fn wrapped(exception: Exception) -> Exception {
    Exception::new("java.lang.RuntimeException", exception.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_are_named_once() {
        let shown = |text: &str| match parse(text) {
            Ok(found) => found.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
            Err(exception) => exception.message().to_owned(),
        };
        let two = r#"{"partitions":[{"topic":"b","partition":1},{"topic":"a","partition":0}]}"#;
        assert_eq!(shown(two), "a-0 b-1");
        assert_eq!(shown(""), "Replica election data is empty");
        assert_eq!(shown("{}"), "Replica election data is missing \"partitions\" field");
        let twice = r#"{"partitions":[{"topic":"a","partition":0},{"topic":"a","partition":0}]}"#;
        assert_eq!(shown(twice), "Replica election data contains duplicate partitions: [a-0]");
        let mapping = "com.fasterxml.jackson.databind.JsonMappingException";
        assert_eq!(shown("[]"), format!("{mapping}: Expected JSON object, received []"));
    }
}
