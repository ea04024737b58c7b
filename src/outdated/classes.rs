//! Classes of the console tools that Kafka has moved to other packages.

/// The package of each class in Kafka 4, and its name.
const MOVED: [(&str, &str); 7] = [
    ("org.apache.kafka.tools.consumer", "DefaultMessageFormatter"),
    ("org.apache.kafka.tools.consumer", "LoggingMessageFormatter"),
    ("org.apache.kafka.tools.consumer", "NoOpMessageFormatter"),
    ("org.apache.kafka.tools.consumer", "OffsetsMessageFormatter"),
    ("org.apache.kafka.tools.consumer", "GroupMetadataMessageFormatter"),
    ("org.apache.kafka.tools.consumer", "TransactionLogMessageFormatter"),
    ("org.apache.kafka.tools", "LineMessageReader"),
];

/// One line for each moved class among the arguments of a tool. Some were nested in another class, after a `$`.
pub fn advice(arguments: &[String]) -> Vec<String> {
    let values = arguments.iter().filter_map(|word| word.rsplit('=').next());
    let old_names =
        values.filter(|value| value.starts_with("kafka.")).filter_map(|old| old.rsplit(['.', '$']).next());
    let moved = old_names.filter_map(|old| MOVED.iter().find(|(_, name)| *name == old));
    moved.map(|(package, name)| format!("in Kafka 4, the class {name} is {package}.{name}")).collect()
}
