//! Invalid settings of groups and client metrics subscriptions.
//! Kafka: `GroupConfig.validate`, `ClientMetricsConfigs.validate`.

/// An invalid setting of a group, or one outside the broker's bounds.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GroupFault {
    #[error("{name} must be in the range {min} to {max} inclusive.")]
    Range { name: &'static str, min: i64, max: i64 },
    #[error("{name} must be greater than or equal to {min}")]
    AtLeast { name: &'static str, min: i64 },
    #[error("{name} must not exceed {bound}, which is {max}.")]
    AboveSetting { name: &'static str, bound: &'static str, max: i64 },
    #[error("{name} must be less than or equal to {max}")]
    AtMost { name: &'static str, max: i64 },
    #[error("{session} must be greater than {heartbeat}")]
    SessionWithinHeartbeat { session: &'static str, heartbeat: &'static str },
    #[error(
        "streams.assignor.name '{name}' is not a registered task assignor. Registered assignors are: [{}].",
        .known.join(", ")
    )]
    UnknownAssignor { name: String, known: Vec<String> },
    #[error("streams.rack.aware.assignment.tags must not contain duplicate tag keys.")]
    TagTwice,
    #[error("errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'")]
    ReservedTopic,
}

/// An invalid setting of a client metrics subscription.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientMetricsFault {
    #[error("Subscription name can't be empty")]
    NoName,
    #[error("Unknown client metrics configuration: {name}")]
    Unknown { name: String },
    #[error("Invalid value {ms} for interval.ms, interval must be between 100 and 3600000 (1 hour)")]
    Interval { ms: i64 },
    #[error("Illegal client matching pattern: {pattern}")]
    Pattern { pattern: String },
}
