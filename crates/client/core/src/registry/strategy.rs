//! The names of the subjects under which the schemas of a topic are registered.

/// `key.subject.name.strategy` and `value.subject.name.strategy`
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Strategy {
    /// `orders-key` and `orders-value`
    #[default]
    Topic,
    /// `shop.Order`
    Record,
    /// `orders-shop.Order`
    TopicRecord,
}

impl Strategy {
    /// The name of Confluent's class, with or without its package.
    pub fn from_class(class: &str) -> Option<Strategy> {
        let class = class.trim();
        match class.strip_prefix("io.confluent.kafka.serializers.subject.").unwrap_or(class) {
            "TopicNameStrategy" => Some(Strategy::Topic),
            "RecordNameStrategy" => Some(Strategy::Record),
            "TopicRecordNameStrategy" => Some(Strategy::TopicRecord),
            _ => None,
        }
    }

    /// `None` if the strategy needs the name of the schema, and there is none.
    pub fn subject(self, topic: &str, is_key: bool, name: Option<&str>) -> Option<String> {
        Some(match self {
            Strategy::Topic => format!("{topic}-{}", if is_key { "key" } else { "value" }),
            Strategy::Record => name?.to_owned(),
            Strategy::TopicRecord => format!("{topic}-{}", name?),
        })
    }
}
