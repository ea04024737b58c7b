//! The partition of a record, chosen by the application or as librdkafka does.

use std::sync::Arc;

use klamm_client_core::producer::partitioner::{partition_by_crc32, partition_by_fnv1a, partition_for_key};

use crate::error::{Error, Result};

/// Chooses the partition of each record that names none. Functions and closures implement it.
///
/// Without one, the partition follows from the key's murmur2 hash, as in the Java client. The setting `partitioner` selects
/// those of librdkafka: `consistent_random` (its default, CRC-32), `consistent`, `murmur2_random`, `murmur2`, `fnv1a_random`,
/// `fnv1a` and `random`.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::{Partitioner, Placement};
///
/// /// Keeps partition 0 free for one large customer.
/// struct LargestFirst;
///
/// impl Partitioner for LargestFirst {
///     fn partition(&self, record: &Placement<'_>) -> Option<i32> {
///         match record.key? {
///             b"largest" => Some(0),
///             _ if record.partitions == 1 => Some(0),
///             key => Some(1 + i32::from(*key.last()?) % (record.partitions - 1)),
///         }
///     }
/// }
///
/// let config = config.partitioner(LargestFirst);
/// # Ok(()) }
/// ```
pub trait Partitioner: Send + Sync + 'static {
    /// A number below `record.partitions`, or the record fails. With `None`, any partition will do: the producer fills a batch
    /// of one partition, then of another, and prefers those whose brokers keep up.
    fn partition(&self, record: &Placement<'_>) -> Option<i32>;
}

impl<F: Fn(&Placement<'_>) -> Option<i32> + Send + Sync + 'static> Partitioner for F {
    fn partition(&self, record: &Placement<'_>) -> Option<i32> {
        self(record)
    }
}

/// A serialized record for a [`Partitioner`].
///
/// ```
/// # fn example() -> klamm_client::Result<()> {
/// fn by_size(record: &klamm_client::Placement<'_>) -> Option<i32> {
///     (record.value?.len() > 100_000).then_some(record.partitions - 1)
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Placement<'a> {
    /// The name of the topic.
    pub topic: &'a str,
    /// Number of its partitions; at least 1.
    pub partitions: i32,
    /// The key; `None` is Kafka's null.
    pub key: Option<&'a [u8]>,
    /// The value; `None` is Kafka's null.
    pub value: Option<&'a [u8]>,
}

/// The partitioner that librdkafka has under this name.
pub fn named(name: &str) -> Result<Arc<dyn Partitioner>> {
    let partitioner: fn(&Placement<'_>) -> Option<i32> = match name {
        "random" => |_| None,
        "consistent" => |it| Some(partition_by_crc32(it.key.unwrap_or_default(), it.partitions)),
        "consistent_random" => {
            |it| Some(partition_by_crc32(it.key.filter(|key| !key.is_empty())?, it.partitions))
        }
        "murmur2" => |it| Some(partition_for_key(it.key.unwrap_or_default(), it.partitions)),
        "murmur2_random" => |it| Some(partition_for_key(it.key?, it.partitions)),
        "fnv1a" => |it| Some(partition_by_fnv1a(it.key.unwrap_or_default(), it.partitions)),
        "fnv1a_random" => |it| Some(partition_by_fnv1a(it.key?, it.partitions)),
        _ => {
            let names = "consistent_random, consistent, murmur2_random, murmur2, fnv1a_random, fnv1a, random";
            return Err(Error::config(format_args!("partitioner={name} is none of {names}")));
        }
    };
    Ok(Arc::new(partitioner))
}
