//! A format of one type, with its treatment of null.

use std::any::{Any, type_name};
use std::sync::Arc;

use bytes::Bytes;
use klamm_streams_task::plan::ValueCodec;
use klamm_streams_task::{DataFault, Headers};

/// Where data is written or read. Serializers of a registry derive their subject from it.
#[derive(Clone, Copy, Debug)]
pub struct Field<'a> {
    pub topic: &'a str,
    pub is_key: bool,
}

impl Field<'_> {
    pub fn key(topic: &str) -> Field<'_> {
        Field { topic, is_key: true }
    }

    pub fn value(topic: &str) -> Field<'_> {
        Field { topic, is_key: false }
    }

    pub fn name(self) -> &'static str {
        if self.is_key { "key" } else { "value" }
    }

    /// The bytes, for a type that cannot be null.
    pub fn required<T>(self, bytes: Option<&Bytes>) -> Result<&Bytes, DataFault> {
        bytes.ok_or_else(|| self.unexpected_null(type_name::<T>()))
    }

    fn unexpected_null(self, of_type: &str) -> DataFault {
        let hint = if self.is_key { ", or () to ignore keys" } else { "" };
        DataFault::bad(format!("the {} is null, which {of_type} cannot be; use an Option{hint}", self.name()))
    }
}

pub trait Coding<T>: Send + Sync {
    /// Appends the bytes, or returns false for null.
    fn encode(&self, field: Field<'_>, data: &T, out: &mut Vec<u8>) -> Result<bool, DataFault>;

    fn decode(&self, field: Field<'_>, bytes: Option<&Bytes>, headers: &Headers) -> Result<T, DataFault>;

    /// Whether operators treat this value as Java's null: aggregations drop it, and a store deletes its key.
    fn is_null(&self, _: &T) -> bool {
        false
    }

    /// Whether it is written as null.
    fn is_null_key(&self, data: &T) -> bool {
        self.is_null(data)
    }

    /// Number of bytes at the end of a key that do not affect its partition.
    fn suffix(&self) -> usize {
        0
    }

    /// Appends the key that a window or session contains, and those in that key.
    fn inner_keys<'a>(&self, _: &'a T, _: &mut Vec<&'a dyn Any>) {}
}

pub type Codec<T> = Arc<dyn Coding<T>>;

/// `()` is written as null and ignores what it reads. As a value it is not null, so that such records can be counted.
pub struct Ignored;

impl Coding<()> for Ignored {
    fn encode(&self, _: Field<'_>, (): &(), _: &mut Vec<u8>) -> Result<bool, DataFault> {
        Ok(false)
    }

    fn decode(&self, _: Field<'_>, _: Option<&Bytes>, _: &Headers) -> Result<(), DataFault> {
        Ok(())
    }

    fn is_null_key(&self, (): &()) -> bool {
        true
    }
}

/// `None` is null.
pub struct Optional<T>(pub Codec<T>);

impl<T> Coding<Option<T>> for Optional<T> {
    fn encode(&self, field: Field<'_>, data: &Option<T>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        data.as_ref().map_or(Ok(false), |data| self.0.encode(field, data, out))
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Option<T>, DataFault> {
        bytes.map(|_| self.0.decode(field, bytes, headers)).transpose()
    }

    fn is_null(&self, data: &Option<T>) -> bool {
        data.as_ref().is_none_or(|data| self.0.is_null(data))
    }

    fn suffix(&self) -> usize {
        self.0.suffix()
    }
}

/// Takes the place of a format that the builder has reported as missing. Such a topology is not built.
pub struct Missing;

impl<T> Coding<T> for Missing {
    fn encode(&self, field: Field<'_>, _: &T, _: &mut Vec<u8>) -> Result<bool, DataFault> {
        Err(DataFault::bad(format!("the {} has no format", field.name())))
    }

    fn decode(&self, field: Field<'_>, _: Option<&Bytes>, _: &Headers) -> Result<T, DataFault> {
        Err(DataFault::bad(format!("the {} has no format", field.name())))
    }
}

/// The values of a store.
pub struct Erased<T>(pub Codec<T>);

impl<T: Clone + 'static> ValueCodec for Erased<T> {
    fn encode(&self, topic: &str, value: &dyn Any, out: &mut Vec<u8>) -> Result<(), DataFault> {
        self.0.encode(Field::value(topic), typed(value), out).map(drop)
    }

    fn decode(&self, topic: &str, bytes: &Bytes, headers: &Headers) -> Result<Box<dyn Any>, DataFault> {
        Ok(Box::new(self.0.decode(Field::value(topic), Some(bytes), headers)?))
    }

    fn duplicate(&self, value: &dyn Any) -> Box<dyn Any> {
        Box::new(typed::<T>(value).clone())
    }
}

/// A value of a store or a node's state, whose type the builder has fixed.
pub fn typed<T: 'static>(value: &dyn Any) -> &T {
    value.downcast_ref().expect("a value keeps its type")
}

/// As [`typed`].
pub fn typed_box<T: 'static>(value: Box<dyn Any>) -> Box<T> {
    value.downcast().expect("a value keeps its type")
}
