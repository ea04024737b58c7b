//! The members of JSON objects that a derive cannot write by itself. Their fields have `#[serde(with = "member")]`.
//!
//! These are types of crates that do not use serde, such as ids, and *rows*. A row is an array in place of a struct.
//! Readers ignore its further elements, as they ignore unknown members.

use std::collections::BTreeSet;

use bytes::Bytes;
use klamm_base::{Uuid, base64};
use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

pub(super) trait Member: Sized {
    fn to_json(&self) -> Value;
    /// `None` if the value is malformed.
    fn from_json(json: &Value) -> Option<Self>;
}

pub(super) fn serialize<S: Serializer>(member: &impl Member, output: S) -> Result<S::Ok, S::Error> {
    member.to_json().serialize(output)
}

pub(super) fn deserialize<'a, T: Member, D: Deserializer<'a>>(input: D) -> Result<T, D::Error> {
    T::from_json(&Value::deserialize(input)?).ok_or_else(|| D::Error::custom("a member is malformed"))
}

/// For members that a restore can do without: a malformed one is read as the default, like a missing one.
pub(super) mod lenient {
    pub(in crate::backup) use super::serialize;
    use super::{Deserialize, Deserializer, Member, Value};

    pub(in crate::backup) fn deserialize<'a, T: Member + Default, D: Deserializer<'a>>(
        input: D,
    ) -> Result<T, D::Error> {
        Ok(T::from_json(&Value::deserialize(input)?).unwrap_or_default())
    }
}

/// Does the same as [`lenient`] for a type that serde knows.
pub(super) fn or_default<'a, T: DeserializeOwned + Default, D: Deserializer<'a>>(
    input: D,
) -> Result<T, D::Error> {
    Ok(T::deserialize(Value::deserialize(input)?).unwrap_or_default())
}

impl Member for Uuid {
    fn to_json(&self) -> Value {
        self.to_string().into()
    }

    fn from_json(json: &Value) -> Option<Uuid> {
        json.as_str()?.parse().ok()
    }
}

impl Member for Bytes {
    fn to_json(&self) -> Value {
        base64::encode(self).into()
    }

    fn from_json(json: &Value) -> Option<Bytes> {
        base64::decode(json.as_str()?).map(Bytes::from)
    }
}

/// It is a text, because JSON has no infinite numbers.
impl Member for f64 {
    fn to_json(&self) -> Value {
        self.to_string().into()
    }

    fn from_json(json: &Value) -> Option<f64> {
        json.as_str()?.parse().ok()
    }
}

/// A malformed value is read as `None`.
impl<T: Member> Member for Option<T> {
    fn to_json(&self) -> Value {
        self.as_ref().map_or(Value::Null, T::to_json)
    }

    fn from_json(json: &Value) -> Option<Option<T>> {
        Some(T::from_json(json))
    }
}

impl<T: Member> Member for Vec<T> {
    fn to_json(&self) -> Value {
        self.iter().map(T::to_json).collect()
    }

    fn from_json(json: &Value) -> Option<Vec<T>> {
        json.as_array()?.iter().map(T::from_json).collect()
    }
}

impl<T: Member + Ord> Member for BTreeSet<T> {
    fn to_json(&self) -> Value {
        self.iter().map(T::to_json).collect()
    }

    fn from_json(json: &Value) -> Option<BTreeSet<T>> {
        json.as_array()?.iter().map(T::from_json).collect()
    }
}
