//! Why something is not copied, and what the operator can do about it.

use std::fmt;

use klamm_base::ErrorCode;
use klamm_wire::ApiKey;
use klamm_wire::link::LinkFault;

use crate::topic::Stop;

/// Why a call to a source has no valid response. The causes are texts of the host, without secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SourceFault {
    /// The link's client properties cannot be used.
    #[error("{cause}")]
    Properties { cause: String },
    #[error("{cause}")]
    Unreachable { cause: String },
    /// TLS or SASL has failed.
    #[error("{cause}")]
    Login { cause: String },
    #[error("the connection was closed")]
    Disconnected,
    #[error("there was no response in time")]
    TimedOut,
    /// The source has no version of this API that the link can use.
    #[error("it has no version of {0} that a link can use")]
    Unsupported(ApiKey),
    #[error("its response is malformed: {cause}")]
    Malformed { cause: String },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A broker or the registry of the source gives no valid response.
    Source {
        address: String,
        fault: SourceFault,
    },
    /// Another cluster than the link's source answers at an address.
    OtherCluster {
        address: String,
        found: String,
        expected: String,
    },
    OwnCluster {
        address: String,
    },
    /// The link's user lacks a right at the source, such as `Read on the topic orders`.
    Denied {
        right: String,
    },
    /// The source has answered a request about `subject` with an error.
    Refused {
        api: ApiKey,
        subject: String,
        error: ErrorCode,
    },
    /// The source has no such topic any more.
    Deleted,
    /// The source has another topic of this name.
    FewerPartitions,
    /// The source has never shown a topic that the link names.
    Missing,
    /// The source's log ends before the copy. This is usual for a moment after an election.
    Behind {
        source_end: i64,
        end: i64,
    },
    /// The source keeps answering without the batch at an offset.
    NoBatch {
        offset: i64,
    },
    /// A high watermark of the source is lower than in an earlier round.
    Fallen {
        watermark: i64,
        before: i64,
    },
    /// The source does not tell a setting that decides which records stay.
    HiddenSetting {
        setting: &'static str,
    },
    /// ACLs are to be copied, and the source has none.
    NoAuthorizer,
    /// The source has sent a batch that the target cannot store.
    Damaged {
        offset: i64,
        cause: String,
    },
    Stopped {
        stop: Stop,
        end: i64,
    },
    /// The source's registry has sent an error, or a response that cannot be used.
    Registry {
        path: String,
        cause: String,
    },
    /// Schemas were deleted while the pages of their list were read.
    RegistryChanged,
    /// The source's registry contradicts the copy about `what`, which is an id or a version.
    OtherSchema {
        what: String,
    },
    /// The target has a topic of this name that cannot become the copy.
    Conflict {
        cause: String,
    },
    /// The target refuses the offsets of a group.
    Group {
        group: String,
        error: ErrorCode,
    },
    /// The target cannot store the progress of a share group.
    Queue {
        group: String,
        error: ErrorCode,
        message: Option<String>,
    },
    /// The target cannot take `subject` now.
    Target {
        subject: String,
        error: ErrorCode,
        message: Option<String>,
    },
}

impl Fault {
    /// Whether it usually passes within seconds, as during an election.
    pub fn is_usual(&self) -> bool {
        use SourceFault as S;
        match self {
            Fault::Source { fault, .. } => {
                matches!(fault, S::Unreachable { .. } | S::Disconnected | S::TimedOut)
            }
            Fault::Refused { error, .. }
            | Fault::Group { error, .. }
            | Fault::Queue { error, .. }
            | Fault::Target { error, .. } => error.is_retriable(),
            Fault::Behind { .. } | Fault::Fallen { .. } | Fault::RegistryChanged => true,
            _ => false,
        }
    }

    /// The fault as operators see it. `topic` is the topic that it belongs to, if any.
    pub fn report(&self, link: &str, topic: &str) -> LinkFault {
        LinkFault { kind: self.kind().to_owned(), cause: self.to_string(), remedy: self.remedy(link, topic) }
    }

    pub fn kind(&self) -> &'static str {
        match self {
            Fault::Source { fault: SourceFault::Properties { .. } | SourceFault::Login { .. }, .. } => {
                "login"
            }
            Fault::Source { fault: SourceFault::Unsupported(_), .. } => "unsupported",
            Fault::Source { .. } => "unreachable",
            Fault::OtherCluster { .. } | Fault::OwnCluster { .. } => "wrong-cluster",
            Fault::Denied { .. } => "denied",
            Fault::Refused { .. } | Fault::Behind { .. } | Fault::Fallen { .. } => "source",
            Fault::HiddenSetting { .. } | Fault::NoAuthorizer => "unsupported",
            Fault::NoBatch { .. } => "source",
            Fault::Deleted => "deleted",
            Fault::Missing => "missing",
            Fault::Damaged { .. } => "damaged",
            Fault::Stopped { stop: Stop::Overtaken, .. } => "overtaken",
            Fault::Stopped { stop: Stop::Stale, .. } => "stale",
            Fault::Stopped { .. } | Fault::FewerPartitions => "diverged",
            Fault::Registry { .. } | Fault::RegistryChanged => "source",
            Fault::OtherSchema { .. } => "diverged",
            Fault::Conflict { .. } => "conflict",
            Fault::Group { .. } | Fault::Queue { .. } | Fault::Target { .. } => "target",
        }
    }

    fn remedy(&self, link: &str, topic: &str) -> String {
        let resync = format!("`klamm link resync {link} {topic}` deletes the copy and begins again");
        let keep = format!("`klamm link failover {link} {topic}` keeps it and makes it writable");
        match self {
            Fault::Source { fault: SourceFault::Properties { .. } | SourceFault::Login { .. }, .. } => {
                format!("Correct the client properties with `klamm link set {link} --from-config FILE`, or the secret to which they refer.")
            }
            Fault::Source { fault: SourceFault::Unsupported(_), .. } => {
                "The source must run Kafka 2.1 or newer.".to_owned()
            }
            Fault::Source { .. } => {
                "Check that it runs, that each broker of this cluster can reach it, and that security.protocol is its \
                 listener's."
                    .to_owned()
            }
            Fault::OtherCluster { .. } | Fault::OwnCluster { .. } => {
                format!("Give the link the address of its source with `klamm link set {link} --from HOST:PORT`.")
            }
            Fault::HiddenSetting { setting: "cleanup.policy" } => "A link cannot copy such a topic.".to_owned(),
            Fault::HiddenSetting { setting } => {
                format!("Give the link a value with `--topic-config {setting}=VALUE`.")
            }
            Fault::NoBatch { .. } => "Check the tiered storage of the source.".to_owned(),
            Fault::NoAuthorizer => "Use the link without `--acls`; `klamm link set` has `--no-acls`.".to_owned(),
            Fault::Denied { .. } if topic == crate::selection::SCHEMAS_TOPIC => {
                "Grant this right at the source with the topic's literal name, because Klamm reserves the topic.".to_owned()
            }
            Fault::Denied { .. } => "Grant this right at the source.".to_owned(),
            Fault::Refused { .. } | Fault::Behind { .. } | Fault::Fallen { .. } => "If this lasts, check the health of the source.".to_owned(),
            Fault::Deleted => format!("The copy stays. Delete it if it is not needed; {keep}."),
            Fault::Missing => "Check the name. The link copies the topic as soon as it exists.".to_owned(),
            Fault::Damaged { .. } => format!("Repair the partition at the source; {keep}."),
            Fault::Stopped { stop: Stop::Overtaken, .. } => {
                format!("Raise the source's retention or the link's rate. Then {resync}; {keep}.")
            }
            Fault::Stopped { stop: Stop::Stale, .. } => {
                format!("Raise delete.retention.ms at the source above the time of a copy. Then {resync}; {keep}.")
            }
            Fault::Stopped { .. } | Fault::FewerPartitions => format!("The copy may have records that the source has lost. {resync}; {keep}."),
            Fault::Registry { .. } | Fault::RegistryChanged => {
                "If this lasts, check the URL, the health and the limits of the source's registry.".to_owned()
            }
            Fault::OtherSchema { .. } => format!(
                "Check that the URL leads to the same registry as before. If the schema was deleted permanently \
                 there, {resync}."
            ),
            // No pattern applies to the topic of the schemas.
            Fault::Conflict { .. } if topic == crate::selection::SCHEMAS_TOPIC => {
                "Delete the topic in this cluster and then give the link the option `--schemas`, or leave the schemas out with `--no-schemas`.".to_owned()
            }
            Fault::Conflict { .. } => {
                format!("Delete the topic in this cluster, or leave it out with the link's option `--exclude {topic}`.")
            }
            Fault::Group { error: ErrorCode::OffsetMetadataTooLarge, .. } => {
                "Raise offset.metadata.max.bytes in this cluster to the source's value.".to_owned()
            }
            Fault::Queue { error: ErrorCode::UnsupportedVersion, .. } => {
                "Enable share groups in this cluster with `kafka-features upgrade --feature share.version=1`.".to_owned()
            }
            Fault::Group { error: ErrorCode::GroupIdNotFound | ErrorCode::InvalidGroupId, .. }
            | Fault::Queue { error: ErrorCode::GroupIdNotFound, .. } => {
                "Delete the other kind of group that has this name here, or select only other groups with `--group`.".to_owned()
            }
            Fault::Group { .. } | Fault::Queue { .. } | Fault::Target { .. } => "If this lasts, check this cluster with `klamm doctor`.".to_owned(),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Source { address, fault } => write!(f, "cannot read from {address}: {fault}"),
            Fault::OtherCluster { address, found, expected } => {
                write!(
                    f,
                    "{address} belongs to the cluster {found}, but the source is the cluster {expected}"
                )
            }
            Fault::OwnCluster { address } => {
                write!(f, "{address} belongs to this cluster, and not to the source")
            }
            Fault::Denied { right } => write!(f, "the link's user lacks the right {right} at the source"),
            Fault::Refused { api, subject, error } => {
                write!(f, "the source answers {api} for {subject} with {}", error.name())
            }
            Fault::Fallen { watermark, before } => {
                write!(f, "a high watermark of the source has fallen from {before} to {watermark}")
            }
            Fault::HiddenSetting { setting } => write!(f, "the source does not tell the topic's {setting}"),
            Fault::NoAuthorizer => f.write_str("the source has no authorizer, and therefore no ACLs"),
            Fault::FewerPartitions => {
                f.write_str("the topic was created again at the source, with fewer partitions")
            }
            Fault::NoBatch { offset } => write!(f, "the source sends no batch for offset {offset}"),
            Fault::Deleted => f.write_str("the topic was deleted at the source"),
            Fault::Missing => f.write_str("the source has no topic of this name"),
            Fault::Behind { source_end, end } => {
                write!(f, "the source's log ends at offset {source_end}, and the copy at {end}")
            }
            Fault::Damaged { offset, cause } => {
                write!(f, "the source's batch at offset {offset} cannot be stored: {cause}")
            }
            Fault::Stopped { stop, end } => {
                let cause = match stop {
                    Stop::Truncated => "the source's log has become shorter than the copy",
                    Stop::Different => "the source has other records than the copy",
                    Stop::Recreated => "the topic was deleted and created again at the source",
                    Stop::Overtaken => "the source has deleted records that were not copied yet",
                    Stop::Stale => {
                        "the copy was behind for longer than delete.retention.ms, so the source may have removed \
                         tombstones or markers that it lacks"
                    }
                };
                write!(f, "{cause}; the copy ends at offset {end}")
            }
            Fault::Registry { path, cause } => {
                write!(f, "cannot read {path} of the source's registry: {cause}")
            }
            Fault::RegistryChanged => {
                f.write_str("schemas were deleted at the source while they were listed")
            }
            Fault::OtherSchema { what } => {
                write!(f, "the source's registry has another schema than the copy for {what}")
            }
            Fault::Group { group, error } => {
                write!(f, "this cluster answers the offsets of the group {group} with {}", error.name())
            }
            Fault::Queue { group, error, message } => {
                let cause = message.as_deref().unwrap_or(error.name());
                write!(f, "this cluster cannot store the progress of the share group {group}: {cause}")
            }
            Fault::Conflict { cause } => f.write_str(cause),
            Fault::Target { subject, error, message } => {
                let cause = message.as_deref().unwrap_or(error.name());
                write!(f, "this cluster cannot take {subject}: {cause}")
            }
        }
    }
}
