//! Why `kafka-storage` failed, with Kafka's messages where Kafka has them.

use std::fmt;
use std::io;

use klamm_base::Uuid;
use klamm_config::properties::MalformedEscape;
use klamm_log::{DiskFault, LogFault};
use klamm_metadata::MetadataVersion;
use klamm_metadata::bootstrap::FormatFault;
use klamm_settings::SettingsFault;
use klamm_tool_base::command_line::files::unreadable;
use klamm_tool_base::exception::{CONFIG, ILLEGAL_ARGUMENT};

use super::ambiguity::Ambiguity;
use super::scram::ScramFault;

#[derive(Debug)]
pub enum StorageFault {
    /// The properties file cannot be read.
    Config {
        path: String,
        source: io::Error,
    },
    Settings(SettingsFault),
    Properties(MalformedEscape),
    /// The `meta.properties` of a directory contradicts the others.
    Identity(IdentityFault),
    /// A flag's value or flags that do not go together.
    Flag(FlagFault),
    Format(FormatFault),
    AlreadyFormatted {
        dir: String,
    },
    NoDirectory,
    Ambiguous(Ambiguity),
    /// A reference to a config provider cannot be resolved.
    Provider(String),
    Disk(DiskFault),
    Log(LogFault),
    /// The output was closed.
    Print(io::Error),
}

impl StorageFault {
    /// What Java prints before the message of an uncaught exception; empty for exceptions that Kafka catches.
    pub fn thrown_as(&self) -> String {
        let class = match self {
            StorageFault::Config { path, source } => unreadable(path, source).class,
            StorageFault::Settings(fault) if fault.is_scala_require() => ILLEGAL_ARGUMENT.into(),
            StorageFault::Settings(_) | StorageFault::Provider(_) => CONFIG.into(),
            StorageFault::Identity(_)
            | StorageFault::Flag(FlagFault::FeatureWithoutLevel { .. } | FlagFault::FeatureLevel { .. }) => {
                "java.lang.RuntimeException".into()
            }
            StorageFault::Flag(FlagFault::Voter(_)) => ILLEGAL_ARGUMENT.into(),
            _ => return String::new(),
        };
        format!("Exception in thread \"main\" {class}: ")
    }
}

/// Kafka: `MetaPropertiesEnsemble.verify`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdentityFault {
    #[error("Invalid cluster.id in: {path}. Expected {expected}, but read {read}")]
    ClusterId { path: String, expected: String, read: String },
    #[error(
        "Stored node id {read} doesn't match previous node id {expected} in {path}. If you moved your \
         data, make sure your configured node id matches. If you intend to create a new node, you should \
         remove all data in your data directories."
    )]
    NodeId { path: String, expected: i32, read: i32 },
    #[error("Invalid reserved directory ID {id} found in {dir}")]
    ReservedDirectoryId { dir: String, id: Uuid },
    #[error("Duplicate directory ID Optional[{id}] found. It was the ID of {other}, but also of {dir}")]
    SharedDirectoryId { dir: String, other: String, id: Uuid },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FlagFault {
    DynamicVotersBesideStatic,
    NoVoters,
    StandaloneOnBroker,
    /// metadata.version is older than SCRAM in it.
    ScramUnsupported,
    Scram(ScramFault),
    UnknownRelease {
        name: String,
    },
    /// An unknown release in `version-mapping`, whose message lists one more version.
    UnknownMapping {
        name: String,
        also: &'static str,
    },
    UnknownMetadataLevel {
        level: i16,
    },
    FeatureWithoutLevel {
        text: String,
    },
    FeatureLevel {
        text: String,
        level: String,
    },
    Voter(VoterFault),
    /// An argument of `feature-dependencies` that is not `feature=version`.
    DependencyForm {
        text: String,
    },
    DependencyLevel {
        name: String,
        level: String,
    },
    DependencyUnknown {
        name: String,
    },
    DependencyUnknownLevel {
        name: String,
        level: i16,
    },
    DependencyUnknownMetadataLevel {
        level: i16,
    },
}

/// An entry of `--initial-controllers`. Kafka: `DynamicVoter.parse`, `DynamicVoters`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VoterFault {
    #[error("No @ found in dynamic voter string.")]
    NoAt,
    #[error("Invalid @ at beginning of dynamic voter string.")]
    BeginsWithAt,
    #[error("Failed to parse node id in dynamic voter string.")]
    NodeId,
    #[error("Invalid negative node id {id} in dynamic voter string.")]
    NegativeNodeId { id: i32 },
    #[error("No hostname found after node id.")]
    NoHost,
    #[error("Hostname began with left bracket, but no right bracket was found.")]
    OpenBracket,
    #[error("No colon following hostname could be found.")]
    NoColonAfterHost,
    #[error("Port section must start with a colon.")]
    NoColonBeforePort,
    #[error("No colon following port could be found.")]
    NoColonAfterPort,
    #[error("Failed to parse port in dynamic voter string.")]
    Port,
    #[error("Invalid port {port} in dynamic voter string.")]
    PortOutOfRange { port: i32 },
    #[error("Failed to parse directory ID in dynamic voter string.")]
    DirectoryId,
    #[error("No voters given.")]
    None,
    #[error("Node id {id} was specified more than once.")]
    SameNodeId { id: i32 },
}

impl fmt::Display for StorageFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StorageFault::Config { path, source } => f.write_str(unreadable(path, source).message()),
            StorageFault::Settings(fault) => f.write_str(&fault.java_message()),
            StorageFault::Properties(fault) => fault.fmt(f),
            StorageFault::Identity(fault) => fault.fmt(f),
            StorageFault::Flag(fault) => fault.fmt(f),
            StorageFault::Format(fault) => fault.fmt(f),
            StorageFault::AlreadyFormatted { dir } => write!(
                f,
                "Log directory {dir} is already formatted. Use --ignore-formatted to ignore this directory and \
                 format the others."
            ),
            StorageFault::Ambiguous(why) => why.fmt(f),
            StorageFault::Provider(text) => f.write_str(text),
            StorageFault::NoDirectory => f.write_str("No available log directories to format."),
            StorageFault::Disk(fault) => fault.fmt(f),
            StorageFault::Log(fault) => fault.fmt(f),
            StorageFault::Print(error) => write!(f, "cannot write the output: {error}"),
        }
    }
}

impl std::error::Error for StorageFault {}

impl fmt::Display for FlagFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FlagFault::DynamicVotersBesideStatic => f.write_str(
                "You cannot specify controller.quorum.voters and format the node with --initial-controllers or \
                 --standalone. If you want to use dynamic quorum, please remove controller.quorum.voters and \
                 specify controller.quorum.bootstrap.servers instead.",
            ),
            FlagFault::NoVoters => f.write_str(
                "Because controller.quorum.voters is not set on this controller, you must specify one of the \
                 following: --standalone, --initial-controllers, or --no-initial-controllers.",
            ),
            FlagFault::StandaloneOnBroker => f.write_str("You can only use --standalone on a controller."),
            FlagFault::ScramUnsupported => {
                f.write_str("SCRAM is only supported in metadata.version 3.5-IV2 or later.")
            }
            FlagFault::Scram(fault) => fault.fmt(f),
            FlagFault::UnknownRelease { name } => {
                let known: Vec<&str> = MetadataVersion::all().map(MetadataVersion::name).collect();
                write!(
                    f,
                    "Unknown metadata.version '{name}'. Supported metadata.version are: {}",
                    known.join(", ")
                )
            }
            FlagFault::UnknownMapping { name, also } => {
                let known = FlagFault::UnknownRelease { name: name.clone() };
                write!(f, "{known}, {also}")
            }
            FlagFault::UnknownMetadataLevel { level } => write!(
                f,
                "No MetadataVersion with feature level {level}. Valid feature levels are from {} to {}.",
                MetadataVersion::MINIMUM.level(),
                MetadataVersion::LATEST.level()
            ),
            FlagFault::FeatureWithoutLevel { text } => {
                write!(f, "Can't parse feature=level string {text}: equals sign not found.")
            }
            FlagFault::FeatureLevel { text, level } => {
                write!(f, "Can't parse feature=level string {text}: unable to parse {level} as a short.")
            }
            FlagFault::Voter(fault) => fault.fmt(f),
            FlagFault::DependencyForm { text } => write!(
                f,
                "Invalid feature format: {text}. Expected format: 'feature=version' (e.g. 'group.version=1')"
            ),
            FlagFault::DependencyLevel { name, level } => {
                write!(f, "Invalid version format: {level} for feature {name}")
            }
            FlagFault::DependencyUnknown { name } => write!(f, "Unknown feature: {name}"),
            FlagFault::DependencyUnknownLevel { name, level } => {
                write!(f, "Feature level {level} is not supported for feature {name}")
            }
            FlagFault::DependencyUnknownMetadataLevel { level } => write!(f, "Unknown metadata.version {level}"),
        }
    }
}

impl From<ScramFault> for StorageFault {
    fn from(fault: ScramFault) -> StorageFault {
        StorageFault::Flag(FlagFault::Scram(fault))
    }
}

impl From<io::Error> for StorageFault {
    fn from(error: io::Error) -> StorageFault {
        StorageFault::Print(error)
    }
}

impl From<SettingsFault> for StorageFault {
    fn from(fault: SettingsFault) -> StorageFault {
        StorageFault::Settings(fault)
    }
}

impl From<MalformedEscape> for StorageFault {
    fn from(fault: MalformedEscape) -> StorageFault {
        StorageFault::Properties(fault)
    }
}

impl From<IdentityFault> for StorageFault {
    fn from(fault: IdentityFault) -> StorageFault {
        StorageFault::Identity(fault)
    }
}

impl From<FlagFault> for StorageFault {
    fn from(fault: FlagFault) -> StorageFault {
        StorageFault::Flag(fault)
    }
}

impl From<VoterFault> for StorageFault {
    fn from(fault: VoterFault) -> StorageFault {
        StorageFault::Flag(FlagFault::Voter(fault))
    }
}

impl From<FormatFault> for StorageFault {
    fn from(fault: FormatFault) -> StorageFault {
        StorageFault::Format(fault)
    }
}

impl From<DiskFault> for StorageFault {
    fn from(fault: DiskFault) -> StorageFault {
        StorageFault::Disk(fault)
    }
}

impl From<LogFault> for StorageFault {
    fn from(fault: LogFault) -> StorageFault {
        StorageFault::Log(fault)
    }
}
