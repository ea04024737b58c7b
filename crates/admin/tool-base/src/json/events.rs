//! Events of the verifiable tools: JSON objects with their fields in a fixed order, as Jackson writes them.

use klamm_base::TopicPartition;
use serde_json::Value;

use crate::command_line::environment::wall_clock_ms;

/// A JSON object, built field by field.
#[derive(Default)]
pub struct Object {
    text: String,
}

impl Object {
    /// An event that happens now.
    pub fn event(name: &str) -> Object {
        Object::default().with("timestamp", wall_clock_ms()).with("name", name)
    }

    /// Topic and partition.
    pub fn partition(partition: &TopicPartition) -> Object {
        Object::default().with("topic", &*partition.topic).with("partition", partition.partition)
    }

    pub fn with(self, name: &str, value: impl Into<Value>) -> Object {
        self.with_text(name, &value.into().to_string())
    }

    pub fn with_all(self, name: &str, objects: impl IntoIterator<Item = Object>) -> Object {
        let objects: Vec<String> = objects.into_iter().map(Object::finish).collect();
        self.with_text(name, &format!("[{}]", objects.join(",")))
    }

    /// `value` is JSON.
    pub fn with_text(mut self, name: &str, value: &str) -> Object {
        self.text.push(if self.text.is_empty() { '{' } else { ',' });
        self.text.push_str(&format!("{}:{value}", Value::from(name)));
        self
    }

    pub fn finish(mut self) -> String {
        self.text.push('}');
        self.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_keep_their_order() {
        let partition = Object::partition(&TopicPartition::new("t", 3)).with("count", 2);
        let text =
            Object::default().with("z", None::<&str>).with("a", "\"").with_all("p", [partition]).finish();
        assert_eq!(text, r#"{"z":null,"a":"\"","p":[{"topic":"t","partition":3,"count":2}]}"#);
    }
}
