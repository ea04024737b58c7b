//! The stages between a connector and Kafka (Kafka: `Converter`, `HeaderConverter`, `Transformation`, `Predicate`).

use std::future::ready;

use bytes::Bytes;

use super::context::LocalFuture;
use super::messages::Warnings;
use crate::data::SchemaAndValue;
use crate::failure::Failure;
use crate::record::{Origin, Record};

/// The part of a record that a converter is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Key,
    Value,
    Header,
}

/// Why a converter has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConvertFault {
    Failed(Failure),
    /// It needs a schema or an id from a registry: await [`Converter::look_up`], and repeat the call.
    MustLookUp,
}

impl From<Failure> for ConvertFault {
    fn from(failure: Failure) -> ConvertFault {
        ConvertFault::Failed(failure)
    }
}

/// Converts between values and the bytes in Kafka.
pub trait Converter {
    /// Appends the bytes of a value to `out`. Returns false, and appends nothing, if the result is null.
    ///
    /// # Errors
    /// The value cannot be converted, or needs a lookup. The caller then removes what was appended.
    fn encode(&mut self, topic: &str, data: &SchemaAndValue, out: &mut Vec<u8>)
    -> Result<bool, ConvertFault>;

    /// Converts bytes from Kafka to a value. `None` is a null key, value or header.
    ///
    /// # Errors
    /// Mostly a bad record.
    fn decode(&mut self, topic: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault>;

    /// Fetches the schema or the id that the last call has lacked; see [`ConvertFault::MustLookUp`].
    fn look_up(&mut self) -> LocalFuture<'_, Result<(), Failure>> {
        Box::pin(ready(Err(Failure::fatal("the converter asks for a lookup, but has no registry"))))
    }

    /// Called before the first record. A converter keeps a clone to warn in the log and the status of its task.
    fn set_warnings(&mut self, _warnings: &Warnings) {}
}

/// Whether a record goes on after a transform.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Keep,
    Drop,
}

/// Changes or drops single records.
pub trait Transform {
    /// `origin` is `None` in a source.
    ///
    /// # Errors
    /// Mostly a bad record. The record is not used afterwards.
    fn apply(&mut self, record: &mut Record, origin: Option<&Origin>) -> Result<Verdict, Failure>;

    /// Called before the first record. A transform keeps a clone to warn in the log and the status of its task.
    fn set_warnings(&mut self, _warnings: &Warnings) {}
}

/// Selects the records that a transform applies to.
pub trait Predicate {
    /// # Errors
    /// The record cannot be tested.
    fn test(&mut self, record: &Record) -> Result<bool, Failure>;
}
