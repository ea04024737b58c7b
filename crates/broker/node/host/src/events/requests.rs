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
    /// A batch was refused, because the disk cannot say whether the log has it already.
    RepeatNotChecked { partition: String },
    /// Records were refused, because they cannot be validated.
    NoSchemaRegistry { topic: String },
    /// A producer has written to a topic that only its link may append to.
    Linked { topic: String, link: String },
    /// A subscription to metrics of clients has an expression that only Java supports.
    SubscriptionNotUsable { name: String },
    /// The metrics of a client were refused.
    PushNotRead { client_id: String },
}

impl RequestEvent {
    pub fn severity(&self) -> Severity {
        match self {
            RequestEvent::TopicNotCreated { .. }
            | RequestEvent::LimitReached { .. }
            | RequestEvent::RepeatNotChecked { .. }
            | RequestEvent::SubscriptionNotUsable { .. }
            | RequestEvent::PushNotRead { .. }
            | RequestEvent::Linked { .. }
            | RequestEvent::NoSchemaRegistry { .. } => Severity::Warn,
        }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        match self {
            RequestEvent::TopicNotCreated { .. } => "org.apache.kafka.server.DefaultAutoTopicCreationManager",
            RequestEvent::SubscriptionNotUsable { .. } | RequestEvent::PushNotRead { .. } => {
                "org.apache.kafka.server.ClientMetricsManager"
            }
            RequestEvent::LimitReached { .. }
            | RequestEvent::RepeatNotChecked { .. }
            | RequestEvent::Linked { .. }
            | RequestEvent::NoSchemaRegistry { .. } => "kafka.server.KafkaApis",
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
            RequestEvent::RepeatNotChecked { partition } => write!(
                f,
                "refused a batch for {partition}: its producer's earlier batches cannot be read; check the disk. If this \
                 continues, stop the broker and delete the partition's files klamm-forgotten-batches-*: the next start \
                 rebuilds them from the log"
            ),
            RequestEvent::SubscriptionNotUsable { name } => write!(
                f,
                "Client metrics subscription {name} matches no client: write its match in the syntax of RE2, without \
                 look-around, back-references and possessive quantifiers"
            ),
            RequestEvent::PushNotRead { client_id } => write!(
                f,
                "refused the metrics of client {client_id}: they are damaged, or decompress to more than telemetry.max.bytes"
            ),
            RequestEvent::Linked { topic, link } => write!(
                f,
                "Topic {topic} is a copy that only the link {link} writes to; producers must wait for \
                 `klamm link promote {link}` or `klamm link failover {link}`"
            ),
            RequestEvent::NoSchemaRegistry { topic } => write!(
                f,
                "Topic {topic} has schema validation, but the broker has no Schema Registry: set \
                 confluent.schema.registry.url, or turn the validation off"
            ),
        }
    }
}
