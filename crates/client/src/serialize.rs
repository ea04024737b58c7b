//! Keys and values as bytes.

use std::borrow::Cow;

use bytes::Bytes;

use crate::error::BoxError;

/// Turns keys or values into bytes. It is not called for null.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use std::borrow::Cow;
/// use std::net::Ipv4Addr;
///
/// use klamm_client::{BoxError, KafkaProducer, Serializer, Standard};
///
/// struct Octets;
///
/// impl Serializer<Ipv4Addr> for Octets {
///     fn serialize<'a>(&self, _topic: &str, address: &'a Ipv4Addr) -> Result<Cow<'a, [u8]>, BoxError> {
///         Ok(address.octets().to_vec().into())
///     }
/// }
///
/// let producer = KafkaProducer::<Ipv4Addr, str>::with_serializers(&config, Octets, Standard)?;
/// # Ok(()) }
/// ```
pub trait Serializer<T: ?Sized>: Send + Sync + 'static {
    /// An error is returned by the call that sends the record, as [`ErrorKind::Serialization`](crate::ErrorKind).
    fn serialize<'a>(&self, topic: &str, data: &'a T) -> Result<Cow<'a, [u8]>, BoxError>;

    /// What a producer calls for keys. By default they are serialized like values.
    fn serialize_key<'a>(&self, topic: &str, data: &'a T) -> Result<Cow<'a, [u8]>, BoxError> {
        self.serialize(topic, data)
    }

    /// Appends the bytes of [`serialize`](Serializer::serialize) to a buffer. A serializer that implements this too saves
    /// an allocation in `klamm-streams`. After an error, the buffer may have a part of the bytes.
    ///
    /// ```
    /// use klamm_client::{Serializer, Standard};
    ///
    /// let mut buffer = vec![9];
    /// Standard.serialize_into("counts", &7_i16, &mut buffer)?;
    /// assert_eq!(buffer, [9, 0, 7]);
    /// # Ok::<(), klamm_client::BoxError>(())
    /// ```
    fn serialize_into(&self, topic: &str, data: &T, buffer: &mut Vec<u8>) -> Result<(), BoxError> {
        buffer.extend_from_slice(&self.serialize(topic, data)?);
        Ok(())
    }

    /// The same bytes as those of [`serialize`](Serializer::serialize), if they can be shared without a copy. A producer
    /// without compression keeps values of 64 KiB or more in this form, and with them their whole buffers, until they are
    /// acknowledged. [`Standard`] shares [`Bytes`]. Bytes that `serialize` returns as owned are not copied either.
    ///
    /// ```
    /// use klamm_client::{Bytes, Serializer, Standard};
    ///
    /// let image = Bytes::from(vec![0; 100_000]);
    /// assert_eq!(Standard.share(&image).map(|shared| shared.as_ptr()), Some(image.as_ptr()));
    /// ```
    fn share(&self, _data: &T) -> Option<Bytes> {
        None
    }

    /// Fails if `bytes`, which this serializer has written for `data`, would be read as something else. `klamm-streams`
    /// calls it for all keys and values; a producer does not. The serializers for JSON refuse NaN and infinity here.
    ///
    /// ```
    /// # #[cfg(feature = "json")] {
    /// use klamm_client::{Json, Serializer};
    ///
    /// assert!(Json.check_lossless(&Some(f64::NAN), b"null").is_err());
    /// # }
    /// ```
    fn check_lossless(&self, _data: &T, _bytes: &[u8]) -> Result<(), BoxError> {
        Ok(())
    }
}

/// Turns bytes into keys or values. It is not called for null.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use std::net::Ipv4Addr;
///
/// use klamm_client::{BoxError, Bytes, Deserializer, KafkaConsumer, Standard};
///
/// struct Octets;
///
/// impl Deserializer<Ipv4Addr> for Octets {
///     fn deserialize(&self, _topic: &str, bytes: &Bytes) -> Result<Ipv4Addr, BoxError> {
///         Ok(<[u8; 4]>::try_from(&bytes[..])?.into())
///     }
/// }
///
/// let consumer = KafkaConsumer::<Ipv4Addr, String>::with_deserializers(&config, Octets, Standard)?;
/// # Ok(()) }
/// ```
pub trait Deserializer<T>: Send + Sync + 'static {
    /// An error is returned by a poll, as [`ErrorKind::Deserialization`](crate::ErrorKind).
    fn deserialize(&self, topic: &str, bytes: &Bytes) -> Result<T, BoxError>;

    /// What a consumer calls. By default the origin is not needed, except for its topic.
    fn deserialize_from(&self, origin: &Origin<'_>, bytes: &Bytes) -> Result<T, BoxError> {
        self.deserialize(origin.topic, bytes)
    }
}

/// The record that a key or value is part of.
///
/// ```
/// fn is_json(origin: &klamm_client::Origin<'_>) -> bool {
///     !origin.is_key && origin.header("content-type") == Some(b"application/json")
/// }
/// ```
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Origin<'a> {
    /// The topic of the record.
    pub topic: &'a str,
    /// Whether the bytes are its key, and not its value.
    pub is_key: bool,
    pub(crate) headers: &'a [(Bytes, Option<Bytes>)],
}

impl<'a> Origin<'a> {
    /// For `klamm-streams`, which calls deserializers itself.
    #[doc(hidden)]
    pub fn new(topic: &'a str, is_key: bool, headers: &'a [(Bytes, Option<Bytes>)]) -> Origin<'a> {
        Origin { topic, is_key, headers }
    }

    /// The value of the last header with this name, unless it is null.
    pub fn header(&self, name: &str) -> Option<&'a [u8]> {
        self.headers.iter().rfind(|(key, _)| key == name.as_bytes())?.1.as_deref()
    }
}

/// The formats of the Java client's serializers.
///
/// | Type | Bytes | Java |
/// |---|---|---|
/// | `i16`, `i32`, `i64` | big-endian | `Short`, `Integer`, `Long` |
/// | `u16`, `u32`, `u64`, `usize` | big-endian; `usize` has 8 bytes | the same, where the upper half of the range is negative |
/// | `i8`, `u8`, `i128`, `u128` | big-endian | |
/// | `f32`, `f64` | IEEE 754, big-endian | `Float`, `Double` |
/// | `bool` | 0 or 1 | `Boolean` |
/// | `str`, `String` | UTF-8 | `String` |
/// | `[u8]`, `Vec<u8>`, [`Bytes`] | unchanged | `ByteArray` |
/// | `uuid::Uuid`, with the feature `uuid` | text with hyphens | `UUID` |
/// | `()` | none; a consumer ignores the bytes | |
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::{KafkaConsumer, KafkaProducer};
///
/// let producer = KafkaProducer::<str, i64>::new(&config)?;
/// let consumer = KafkaConsumer::<String, i64>::new(&config)?;
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub struct Standard;

/// Implements a serializer or a deserializer of [`Standard`] by an expression.
macro_rules! standard {
    (numbers: $($type:ty),*) => {$(
        impl Serializer<$type> for Standard {
            fn serialize<'a>(&self, _: &str, number: &'a $type) -> Result<Cow<'a, [u8]>, BoxError> {
                Ok(number.to_be_bytes().to_vec().into())
            }

            fn serialize_into(&self, _: &str, number: &$type, buffer: &mut Vec<u8>) -> Result<(), BoxError> {
                buffer.extend_from_slice(&number.to_be_bytes());
                Ok(())
            }
        }
        standard!($type, from |bytes| <$type>::from_be_bytes(exactly(bytes, stringify!($type))?));
    )*};
    ($type:ty as |$data:pat_param| $bytes:expr) => {
        impl Serializer<$type> for Standard {
            fn serialize<'a>(&self, _: &str, $data: &'a $type) -> Result<Cow<'a, [u8]>, BoxError> {
                Ok($bytes.into())
            }
        }
    };
    ($type:ty, from |$bytes:pat_param| $data:expr) => {
        impl Deserializer<$type> for Standard {
            fn deserialize(&self, _: &str, $bytes: &Bytes) -> Result<$type, BoxError> {
                Ok($data)
            }
        }
    };
}

standard!(numbers: i8, i16, i32, i64, i128, u8, u16, u32, u64, u128, f32, f64);
standard!(usize as |number| (*number as u64).to_be_bytes().to_vec());
standard!(usize, from | bytes | u64::from_be_bytes(exactly(bytes, "usize")?).try_into()?);
standard!(bool as |flag| vec![u8::from(*flag)]);
standard!(
    bool,
    from | bytes
        | match exactly(bytes, "bool")? {
            [byte @ (0 | 1)] => byte == 1,
            [byte] => return Err(format!("{byte} is not a bool").into()),
        }
);
standard!(str as |text| text.as_bytes());
standard!(String as |text| text.as_bytes());
standard!(String, from | bytes | str::from_utf8(bytes)?.to_owned());
standard!([u8] as |bytes| bytes);
standard!(Vec<u8> as |bytes| &bytes[..]);
standard!(Vec<u8>, from | bytes | bytes.to_vec());
standard!(Bytes, from | bytes | bytes.clone());
standard!(() as |_| Vec::new());
standard!((), from | _ | ());
#[cfg(feature = "uuid")]
standard!(uuid::Uuid as |id| id.to_string().into_bytes());
#[cfg(feature = "uuid")]
standard!(uuid::Uuid, from | bytes | uuid::Uuid::try_parse_ascii(bytes)?);

impl Serializer<Bytes> for Standard {
    fn serialize<'a>(&self, _: &str, bytes: &'a Bytes) -> Result<Cow<'a, [u8]>, BoxError> {
        Ok(bytes[..].into())
    }

    fn share(&self, bytes: &Bytes) -> Option<Bytes> {
        Some(bytes.clone())
    }
}

fn exactly<const SIZE: usize>(bytes: &[u8], name: &str) -> Result<[u8; SIZE], String> {
    bytes.try_into().map_err(|_| format!("{name} needs {SIZE} bytes, and there are {}", bytes.len()))
}

/// JSON in UTF-8, for every type that implements the traits of serde. Needs the feature `json`.
///
/// JSON has no NaN or infinity. A producer writes them as null, and `klamm-streams` refuses them.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::{Json, KafkaConsumer, KafkaProducer, Standard};
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Order {
///     article: String,
///     count: u32,
/// }
///
/// let producer = KafkaProducer::<str, Order>::with_serializers(&config, Standard, Json)?;
/// let consumer = KafkaConsumer::<String, Order>::with_deserializers(&config, Standard, Json)?;
/// # Ok(()) }
/// ```
#[cfg(feature = "json")]
#[derive(Clone, Copy, Debug, Default)]
pub struct Json;

#[cfg(feature = "json")]
impl<T: serde_core::Serialize + ?Sized> Serializer<T> for Json {
    fn serialize<'a>(&self, _: &str, data: &'a T) -> Result<Cow<'a, [u8]>, BoxError> {
        Ok(serde_json::to_vec(data)?.into())
    }

    fn serialize_into(&self, _: &str, data: &T, buffer: &mut Vec<u8>) -> Result<(), BoxError> {
        Ok(serde_json::to_writer(buffer, data)?)
    }

    fn check_lossless(&self, data: &T, bytes: &[u8]) -> Result<(), BoxError> {
        check_json(data, bytes)
    }
}

/// Refuses NaN and infinity. They are written as null, so most values need no second visit.
#[cfg(feature = "json")]
pub(crate) fn check_json<T: serde_core::Serialize + ?Sized>(data: &T, bytes: &[u8]) -> Result<(), BoxError> {
    if str::from_utf8(bytes).is_ok_and(|text| !text.contains("null")) {
        return Ok(());
    }
    let advice = "use None for a missing number, or another format";
    crate::finite::check(data)
        .map_err(|cause| format!("{cause}, because JSON has no NaN or infinity; {advice}").into())
}

#[cfg(feature = "json")]
impl<T: serde_core::de::DeserializeOwned> Deserializer<T> for Json {
    fn deserialize(&self, _: &str, bytes: &Bytes) -> Result<T, BoxError> {
        // Records are often the contents of files, which some editors begin with a byte-order mark.
        let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
        // One check of UTF-8 is faster than one for each string. If it fails, the parser finds the line and column.
        Ok(str::from_utf8(bytes).map_or_else(|_| serde_json::from_slice(bytes), serde_json::from_str)?)
    }
}
