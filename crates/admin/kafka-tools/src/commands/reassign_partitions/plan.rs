//! Files with partitions and their new replicas, read and printed.
//!
//! ```text
//! {"version": 1, "partitions": [{"topic": "foo", "partition": 1, "replicas": [1,2], "log_dirs": ["any","/data"]}]}
//! {"version": 1, "topics": [{"topic": "foo"}]}
//! ```

use std::collections::BTreeMap;

use klamm_base::TopicPartition;
use klamm_java::java_list;
use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::value;
use serde_json::Value;

use super::{FAILED, REFUSED};

/// Stands for any log directory.
const ANY: &str = "any";

/// Broker ids by partition.
pub type Replicas = BTreeMap<TopicPartition, Vec<i32>>;
/// A partition on a broker.
pub type Replica = (i32, TopicPartition);

/// What a file with partitions asks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// The partitions with their new replicas, in the order of the file.
    pub partitions: Vec<(TopicPartition, Vec<i32>)>,
    pub directories: BTreeMap<Replica, String>,
}

/// `foo-1-2` of partition 1 on broker 2.
pub fn name((broker, partition): &Replica) -> String {
    format!("{partition}-{broker}")
}

/// `1,2`
pub fn names(ids: &[i32]) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
}

/// # Errors
/// What Kafka throws.
pub fn parse(text: &str) -> Result<Plan, Exception> {
    let json =
        value::first(text).ok_or_else(|| Exception::new(REFUSED, "The input string is not a valid JSON"))?;
    let object = value::object(&json)?;
    check_version(object.get("version"))?;
    let mut plan = Plan::default();
    let Some(partitions) = object.get("partitions") else { return Ok(plan) };
    for json in value::array(partitions)? {
        let fields = value::object(json)?;
        let partition = value::partition(fields)?;
        let replicas = value::array(value::field(fields, "replicas")?)?;
        let replicas: Vec<i32> = replicas.iter().map(value::integer).collect::<Result<_, _>>()?;
        let directories = match fields.get("log_dirs") {
            Some(directories) => {
                value::array(directories)?.iter().map(value::string).collect::<Result<_, _>>()?
            }
            None => vec![ANY; replicas.len()],
        };
        if replicas.len() != directories.len() {
            let why = format!(
                "Size of replicas list {} is different from size of log dirs list {} for partition {partition}",
                java_list(&replicas),
                java_list(&directories)
            );
            return Err(Exception::new(FAILED, why));
        }
        for (broker, directory) in replicas.iter().zip(directories).filter(|(_, directory)| *directory != ANY)
        {
            plan.directories.insert((*broker, partition.clone()), directory.to_owned());
        }
        plan.partitions.push((partition, replicas));
    }
    Ok(plan)
}

/// The partitions of a plan, each once, with different replicas.
///
/// # Errors
/// What Kafka throws.
pub fn check(partitions: &[(TopicPartition, Vec<i32>)]) -> Result<Replicas, Exception> {
    let failed = |why: String| Err(Exception::new(FAILED, why));
    if partitions.is_empty() {
        return failed("Partition reassignment list cannot be empty".to_owned());
    }
    if partitions.iter().any(|(_, replicas)| replicas.is_empty()) {
        return failed("Partition replica list cannot be empty".to_owned());
    }
    let names: Vec<&TopicPartition> = partitions.iter().map(|(partition, _)| partition).collect();
    let twice = duplicates(&names);
    if !twice.is_empty() {
        return failed(format!(
            "Partition reassignment contains duplicate topic partitions: {}",
            twice.join(",")
        ));
    }
    let doubled = partitions.iter().filter_map(|(partition, replicas)| {
        let twice = duplicates(replicas);
        (!twice.is_empty()).then(|| format!("{partition} contains multiple entries for {}", twice.join(",")))
    });
    let doubled: Vec<String> = doubled.collect();
    if !doubled.is_empty() {
        return failed(format!(
            "Partition replica lists may not contain duplicate entries: {}",
            doubled.join(". ")
        ));
    }
    Ok(partitions.iter().cloned().collect())
}

/// The topics of a file for `--generate`.
///
/// # Errors
/// What Kafka throws.
pub fn topics(text: &str) -> Result<Vec<String>, Exception> {
    let json =
        value::first(text).ok_or_else(|| Exception::new(REFUSED, "The input string is not a valid JSON"))?;
    let object = value::object(&json)?;
    check_version(object.get("version"))?;
    let Some(topics) = object.get("topics") else { return Ok(Vec::new()) };
    let topic = |json: &Value| value::string(value::field(value::object(json)?, "topic")?).map(str::to_owned);
    let topics: Vec<String> = value::array(topics)?.iter().map(topic).collect::<Result<_, _>>()?;
    match &duplicates(&topics)[..] {
        [] => Ok(topics),
        twice => {
            let why =
                format!("List of topics to reassign contains duplicate entries: [{}]", twice.join(", "));
            Err(Exception::new(FAILED, why))
        }
    }
}

/// `1,2,3`
///
/// # Errors
/// What Kafka throws.
pub fn broker_list(text: &str) -> Result<Vec<i32>, Exception> {
    let id = |text: &str| {
        let why =
            || Exception::new("java.lang.NumberFormatException", format!("For input string: \"{text}\""));
        text.parse::<i32>().map_err(|_| why())
    };
    let ids: Vec<i32> = text.split(',').map(id).collect::<Result<_, _>>()?;
    match &duplicates(&ids)[..] {
        [] => Ok(ids),
        twice => Err(Exception::new(
            FAILED,
            format!("Broker list contains duplicate entries: [{}]", twice.join(", ")),
        )),
    }
}

fn check_version(version: Option<&Value>) -> Result<(), Exception> {
    match version.map(value::integer).transpose()? {
        None | Some(1) => Ok(()),
        Some(other) => Err(Exception::new(REFUSED, format!("Not supported version field value {other}"))),
    }
}

/// The elements that occur more than once.
fn duplicates<T: PartialEq + ToString>(items: &[T]) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let name = item.to_string();
        if items[..index].contains(item) && !found.contains(&name) {
            found.push(name);
        }
    }
    found
}

/// Replicas with their log directories, in the form of the files.
pub fn json(partitions: &Replicas, directories: &BTreeMap<Replica, String>) -> String {
    let quoted = |text: &str| Value::from(text).to_string();
    let partition = |(partition, replicas): (&TopicPartition, &Vec<i32>)| {
        let directory =
            |broker: &i32| quoted(directories.get(&(*broker, partition.clone())).map_or(ANY, String::as_str));
        let directories: Vec<String> = replicas.iter().map(directory).collect();
        format!(
            "{{\"topic\":{},\"partition\":{},\"replicas\":[{}],\"log_dirs\":[{}]}}",
            quoted(&partition.topic),
            partition.partition,
            names(replicas),
            directories.join(",")
        )
    };
    let partitions: Vec<String> = partitions.iter().map(partition).collect();
    format!("{{\"version\":1,\"partitions\":[{}]}}", partitions.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_printed_can_be_read_again() {
        let text = r#"{"version":1,"partitions":[{"topic":"a\"b","partition":1,"replicas":[2,3],"log_dirs":["any","/d"]}]}"#;
        let plan = parse(text).expect("a plan");
        assert_eq!(plan.directories.keys().map(name).collect::<Vec<_>>(), ["a\"b-1-3"]);
        assert_eq!(json(&check(&plan.partitions).expect("valid"), &plan.directories), text);
    }

    #[test]
    fn invalid_plans_are_refused() {
        let refusal = |text: &str| {
            let checked = parse(text).and_then(|plan| check(&plan.partitions));
            checked.expect_err("invalid").message().to_owned()
        };
        let plan = |partitions: &str| format!("{{\"partitions\":[{partitions}]}}");
        assert_eq!(refusal("{}"), "Partition reassignment list cannot be empty");
        assert_eq!(refusal(r#"{"version":2}"#), "Not supported version field value 2");
        let one = r#"{"topic":"a","partition":0,"replicas":[1,1]}"#;
        let doubled =
            "Partition replica lists may not contain duplicate entries: a-0 contains multiple entries for 1";
        assert_eq!(refusal(&plan(one)), doubled);
        let twice = refusal(&plan(&format!("{one},{one}")));
        assert_eq!(twice, "Partition reassignment contains duplicate topic partitions: a-0");
        let uneven = refusal(&plan(r#"{"topic":"a","partition":0,"replicas":[1],"log_dirs":[]}"#));
        assert_eq!(
            uneven,
            "Size of replicas list [1] is different from size of log dirs list [] for partition a-0"
        );
    }
}
