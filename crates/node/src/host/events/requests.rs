//! Events that requests of clients cause.

use std::fmt;

use klamm_base::ErrorCode;

use super::line::Severity;

/// An event that a client's request has caused, and that the host logs.
#[derive(Clone, Debug)]
pub enum RequestEvent {
    /// A topic that a request needs could not be created automatically. `setting` has the value that was refused.
    TopicNotCreated {
        topic: String,
        error: ErrorCode,
        message: Option<String>,
        setting: Option<&'static str>,
    },
    /// A limit that Kafka does not have by default has refused something.
    LimitReached { refused: String, settings: &'static str },
    /// Records were refused, because they cannot be validated.
    NoSchemaRegistry { topic: String },
}

impl RequestEvent {
    pub fn severity(&self) -> Severity {
        match self {
            RequestEvent::TopicNotCreated { .. }
            | RequestEvent::LimitReached { .. }
            | RequestEvent::NoSchemaRegistry { .. } => Severity::Warn,
        }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        match self {
            RequestEvent::TopicNotCreated { .. } => "org.apache.kafka.server.DefaultAutoTopicCreationManager",
            RequestEvent::LimitReached { .. } | RequestEvent::NoSchemaRegistry { .. } => {
                "kafka.server.KafkaApis"
            }
        }
    }
}

impl fmt::Display for RequestEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RequestEvent::TopicNotCreated { topic, error, message, setting } => {
                let message = message.as_deref().unwrap_or("");
                write!(f, "topic {topic} is not created: {} {message}", error.name())?;
                setting.map_or(Ok(()), |setting| write!(f, " See {setting}."))
            }
            RequestEvent::LimitReached { refused, settings } => {
                write!(f, "refused {refused}: a limit is reached, see {settings}")
            }
            RequestEvent::NoSchemaRegistry { topic } => write!(
                f,
                "Topic {topic} has schema validation, but the broker has no Schema Registry: set \
                 confluent.schema.registry.url, or turn the validation off"
            ),
        }
    }
}
