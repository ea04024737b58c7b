//! Keys of windows and sessions, in the formats of Java's `TimeWindowedSerializer` and `SessionWindowedSerializer`.

use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::{DataFault, Headers};

use super::codec::{Codec, Coding, Field};
use super::format::{BuiltIn, Data, Format, Formats};

/// A key in a time window. In a topic, it is followed by the start as 8 bytes, and the key alone chooses the partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Windowed<K> {
    /// The key of the window's records.
    pub key: K,
    /// The first time in the window, in ms since 1970. The window ends before `start_ms` plus its size.
    pub start_ms: i64,
}

/// A key in a session. In a topic, it is followed by the end and the start, and the key alone chooses the partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Session<K> {
    /// The key of the session's records.
    pub key: K,
    /// The time of its first record, in ms since 1970.
    pub start_ms: i64,
    /// The time of its last record.
    pub end_ms: i64,
}

impl<K: Data> Data for Windowed<K> {
    type Format = BuiltIn;
}

impl<K: Data> Data for Session<K> {
    type Format = BuiltIn;
}

impl<K: Data> Format<Windowed<K>> for BuiltIn {
    fn codec(formats: &Formats) -> Result<Codec<Windowed<K>>, String> {
        Ok(Arc::new(WithTimes(formats.codec()?)))
    }
}

impl<K: Data> Format<Session<K>> for BuiltIn {
    fn codec(formats: &Formats) -> Result<Codec<Session<K>>, String> {
        Ok(Arc::new(WithTimes(formats.codec()?)))
    }
}

struct WithTimes<K>(Codec<K>);

impl<K> WithTimes<K> {
    fn write(&self, field: Field<'_>, key: &K, times: &[i64], out: &mut Vec<u8>) -> Result<bool, DataFault> {
        let is_present = self.0.encode(field, key, out)?;
        if is_present {
            out.extend(times.iter().flat_map(|time| time.to_be_bytes()));
        }
        Ok(is_present)
    }

    fn read<const N: usize>(
        &self,
        field: Field<'_>,
        bytes: &Bytes,
        headers: &Headers,
    ) -> Result<(K, [i64; N]), DataFault> {
        let Some(length) = bytes.len().checked_sub(8 * N) else {
            return Err(DataFault::bad(format!("{} bytes are too few for the key of a window", bytes.len())));
        };
        let times = bytes[length..].as_chunks::<8>().0;
        let key = self.0.decode(field, Some(&bytes.slice(..length)), headers)?;
        Ok((key, std::array::from_fn(|index| i64::from_be_bytes(times[index]))))
    }
}

impl<K> Coding<Windowed<K>> for WithTimes<K> {
    fn encode(&self, field: Field<'_>, data: &Windowed<K>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        self.write(field, &data.key, &[data.start_ms], out)
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Windowed<K>, DataFault> {
        let (key, [start_ms]) = self.read(field, field.required::<Windowed<K>>(bytes)?, headers)?;
        Ok(Windowed { key, start_ms })
    }

    fn suffix(&self) -> usize {
        8
    }
}

impl<K> Coding<Session<K>> for WithTimes<K> {
    fn encode(&self, field: Field<'_>, data: &Session<K>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        self.write(field, &data.key, &[data.end_ms, data.start_ms], out)
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Session<K>, DataFault> {
        let (key, [end_ms, start_ms]) = self.read(field, field.required::<Session<K>>(bytes)?, headers)?;
        Ok(Session { key, start_ms, end_ms })
    }

    fn suffix(&self) -> usize {
        16
    }
}
