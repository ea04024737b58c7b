//! Why the settings of tiered storage are refused. Messages never contain a secret or a URL, which may have one.

use std::fmt;
use std::path::PathBuf;

use klamm_config::definition::Refusal;

/// A setting of the store or of the metadata topic that cannot be honoured. Names include their prefix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemoteFault {
    /// Tiered storage is enabled, and no setting selects a store.
    NoStore,
    Missing {
        name: String,
    },
    /// `expected` completes "must be".
    Invalid {
        name: String,
        expected: String,
    },
    /// Kafka or the plug-in accepts the value; Klamm refuses it.
    Refused {
        name: String,
        refusal: Refusal,
    },
    /// A name below the prefix of the store. It may be an option of a later plug-in that must not be ignored.
    Unknown {
        name: String,
        meant: Option<String>,
    },
    Contradiction {
        name: String,
        other: String,
    },
    /// `name` works only together with `other`.
    Needs {
        name: String,
        other: String,
    },
    InLogDirectory {
        store: PathBuf,
        log_dir: PathBuf,
    },
}

impl RemoteFault {
    /// The remedy: a sentence without its full stop.
    pub(super) fn advice(&self) -> Option<&'static str> {
        Some(match self {
            RemoteFault::NoStore => "set klamm.remote.storage.url to s3://BUCKET/PREFIX or file:///PATH",
            RemoteFault::Missing { .. } | RemoteFault::Invalid { .. } => return None,
            RemoteFault::Refused { refusal, .. } => refusal.advice,
            RemoteFault::Unknown { .. } => {
                "remove the line; correct its name only if that does not change the place of existing objects"
            }
            RemoteFault::Contradiction { .. } => "remove one of them",
            RemoteFault::Needs { .. } => "set both, or neither",
            RemoteFault::InLogDirectory { .. } => "choose a directory outside log.dirs and metadata.log.dir",
        })
    }
}

impl fmt::Display for RemoteFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RemoteFault::NoStore => f.write_str(
                "remote.log.storage.system.enable needs a store, and neither klamm.remote.storage.url nor \
                 remote.log.storage.manager.class.name is set",
            ),
            RemoteFault::Missing { name } => {
                write!(f, "Missing required configuration \"{name}\" which has no default value.")
            }
            RemoteFault::Invalid { name, expected } => write!(f, "{name} must be {expected}"),
            RemoteFault::Refused { name, refusal } => write!(f, "{name} is refused: {}", refusal.reason),
            RemoteFault::Unknown { name, meant } => {
                write!(f, "{name} is not a known setting of the store")?;
                meant.iter().try_for_each(|meant| write!(f, " (did you mean {meant}?)"))
            }
            RemoteFault::Contradiction { name, other } => write!(f, "{name} contradicts {other}"),
            RemoteFault::Needs { name, other } => write!(f, "{name} needs {other}"),
            RemoteFault::InLogDirectory { store, log_dir } => write!(
                f,
                "the directory of tiered storage, {}, is in the log directory {}",
                store.display(),
                log_dir.display()
            ),
        }
    }
}

/// Limits of time or size that are in the wrong order, of a topic or of a broker. Kafka: `LogConfig`,
/// `DynamicLogConfig`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RetentionFault {
    #[error(
        "Invalid value -1 for configuration {local}: Value must not be -1 as {whole} value is set as \
         {most}."
    )]
    LocalUnlimited { local: &'static str, whole: &'static str, most: i64 },
    #[error(
        "Invalid value {value} for configuration {local}: Value must not be more than {whole} property \
         value: {most}"
    )]
    LocalMore { local: &'static str, whole: &'static str, value: i64, most: i64 },
    #[error(
        "Invalid value {value} for configuration {lag}: Value must not exceed {local} (effective value: \
         {most})"
    )]
    CopyLag { lag: &'static str, local: &'static str, value: i64, most: i64 },
    /// Without copies, the local retention must be the whole one.
    #[error(
        "When `remote.log.copy.disable` is set to true, the `{local}` and `{whole}` must be set to the \
         identical value because there will be no more logs copied to the remote storage."
    )]
    LocalWithoutCopies { local: &'static str, whole: &'static str },
}
