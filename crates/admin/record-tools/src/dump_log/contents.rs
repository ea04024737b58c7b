//! Keys and values as text (Kafka: `MessageParser`, `org.apache.kafka.tools.api.Decoder`).

use bytes::Bytes;
use klamm_base::codec::MessageType;
use klamm_coordinator::{group, share, txn};
use klamm_java::java_array;
use klamm_tool_base::command_line::secrets::Secrets;
use klamm_tool_base::exception::Exception;
use klamm_tool_base::json::coordinator::{self, Renames, Unreadable, transaction_status};

use super::group_members;
use super::metadata_json;
use super::records::Entry;
use super::remote_metadata;

/// How keys and values are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contents {
    /// Keys and values each have their own decoder.
    Decoded { key: Decoder, value: Decoder },
    /// Records of `__consumer_offsets`.
    Offsets,
    /// Records of `__transaction_state`.
    Transactions,
    /// Records of `__share_group_state`.
    ShareGroupState,
    /// Records of `__cluster_metadata`.
    ClusterMetadata(Secrets),
    /// Records of `__remote_log_metadata`.
    RemoteLogMetadata,
}

type Texts = (Option<String>, Option<String>);

impl Contents {
    /// The texts of key and value; `None` for null.
    ///
    /// # Errors
    /// Java's exception, which ends the tool. Of a record that cannot be read, most ways to read it say so in the text.
    pub fn read(self, record: &Entry<'_>) -> Result<Texts, Exception> {
        match self {
            Contents::Decoded { key, value } => {
                let read =
                    |decoder: Decoder, bytes: Option<&[u8]>| bytes.map(|b| decoder.read(b)).transpose();
                Ok((read(key, record.key)?, read(value, record.value)?))
            }
            Contents::Offsets => {
                coordinator_record(group::records::registry(), group_members::renames, record)
            }
            Contents::Transactions => {
                coordinator_record(txn::records::registry(), |_, _, _| transaction_status, record)
            }
            Contents::ShareGroupState => {
                coordinator_record(share::records::registry(), |_, _, _| |_, _| None, record)
            }
            Contents::ClusterMetadata(secrets) => Ok((None, Some(metadata_json::read(record, secrets)))),
            Contents::RemoteLogMetadata => Ok((None, Some(remote_metadata::read(record)))),
        }
    }
}

fn coordinator_record(
    registry: &'static [MessageType],
    renames: Renames,
    record: &Entry<'_>,
) -> Result<Texts, Exception> {
    let offset = record.offset;
    let Some(key) = record.key else {
        let failed = format!("Failed to decode message at offset {offset} using the specified decoder");
        return Err(Exception::new(
            "java.lang.RuntimeException",
            format!("{failed} (message had a missing key)"),
        ));
    };
    let value = record.value.map(Bytes::copy_from_slice);
    Ok(match coordinator::read(registry, Bytes::copy_from_slice(key), value, renames) {
        Ok(read) => {
            let value = read.value.map_or_else(
                || "<DELETE>".to_owned(),
                |(version, data)| format!("{{\"version\":\"{version}\",\"data\":{data}}}"),
            );
            (Some(format!("{{\"type\":\"{}\",\"data\":{}}}", read.id, read.key)), Some(value))
        }
        Err(Unreadable::UnknownType(id)) => {
            (Some(format!("Unknown record type {id} at offset {offset}, skipping.")), None)
        }
        Err(Unreadable::Malformed(why)) => (Some(format!("Error at offset {offset}, skipping. {why}")), None),
    })
}

/// One of Kafka's own decoders.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decoder {
    Text,
    Integer,
    Long,
    Bytes,
}

impl Decoder {
    /// The decoder of this class.
    ///
    /// # Errors
    /// Classes of users cannot be loaded.
    pub fn of_class(name: &str) -> Result<Decoder, Exception> {
        match name.strip_prefix("org.apache.kafka.tools.api.") {
            Some("StringDecoder") => Ok(Decoder::Text),
            Some("IntegerDecoder") => Ok(Decoder::Integer),
            Some("LongDecoder") => Ok(Decoder::Long),
            Some("DefaultDecoder") => Ok(Decoder::Bytes),
            _ => Err(Exception::new("java.lang.RuntimeException", "Failed to load decoder class")
                .caused_by("java.lang.ClassNotFoundException", name)),
        }
    }

    fn read(self, bytes: &[u8]) -> Result<String, Exception> {
        let short = || Exception {
            class: "java.nio.BufferUnderflowException".into(),
            message: None,
            cause: None,
            wrapped: None,
        };
        Ok(match self {
            Decoder::Text => String::from_utf8_lossy(bytes).into_owned(),
            Decoder::Integer => i32::from_be_bytes(*bytes.first_chunk().ok_or_else(short)?).to_string(),
            Decoder::Long => i64::from_be_bytes(*bytes.first_chunk().ok_or_else(short)?).to_string(),
            Decoder::Bytes => java_array(bytes),
        })
    }
}
