//! Turns the engine's results into those of the calls.

use std::collections::{BTreeMap, btree_map};
use std::fmt;

use klamm_client_core::{ClientFault, ErrorCode, TopicPartition};

use crate::error::{Error, Result};

/// The result of each partition of a call. It iterates in the order of the partitions.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for (partition, result) in admin.elect_all_leaders(klamm_client::admin::Election::Preferred).await? {
///     if let Err(error) = result {
///         eprintln!("{partition}: {error}");
///     }
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[must_use = "partitions can fail separately: call `all`, or iterate"]
pub struct PartitionResults<T>(BTreeMap<TopicPartition, Result<T>>);

impl<T> PartitionResults<T> {
    /// The values of all partitions.
    ///
    /// # Errors
    /// The error of the first partition that has failed. Changes of the other partitions stay in effect.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let partition = klamm_client::TopicPartition::new("orders", 0);
    /// admin.alter_group_offsets("billing", [(partition, 0)]).await?.all()?;
    /// # Ok(()) }
    /// ```
    pub fn all(self) -> Result<BTreeMap<TopicPartition, T>> {
        self.into_iter().map(|(partition, result)| Ok((partition, result?))).collect()
    }
}

impl<T> IntoIterator for PartitionResults<T> {
    type Item = (TopicPartition, Result<T>);
    type IntoIter = btree_map::IntoIter<TopicPartition, Result<T>>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

/// An error whose message begins with `cannot` and the action.
pub fn cannot(action: impl fmt::Display, fault: ClientFault) -> Error {
    Error::of_request(fault).context(format_args!("cannot {action}"))
}

/// The error of an action on a topic, whose name follows the action in the message.
pub fn at_topic(action: &str, topic: &str, fault: ClientFault) -> Error {
    cannot(format_args!("{action} topic {topic}"), fault).at_topic(topic)
}

/// The error of an action on a partition, which follows the action in the message.
pub fn at_partition(action: &str, partition: &TopicPartition, fault: ClientFault) -> Error {
    cannot(format_args!("{action} {partition}"), fault).at(partition)
}

/// Names each partition in its error.
pub fn by_partition<T>(
    action: &str,
    results: impl IntoIterator<Item = (TopicPartition, Result<T, ClientFault>)>,
) -> PartitionResults<T> {
    let named = |(partition, result): (TopicPartition, Result<T, ClientFault>)| {
        let result = result.map_err(|fault| at_partition(action, &partition, fault));
        (partition, result)
    };
    PartitionResults(results.into_iter().map(named).collect())
}

/// The result of the only item of a request.
pub fn only<K, T>(results: impl IntoIterator<Item = (K, Result<T, ClientFault>)>) -> Result<T, ClientFault> {
    results.into_iter().next().map_or_else(|| Err(unanswered()), |(_, result)| result)
}

pub fn unanswered() -> ClientFault {
    let message = Some("the response has no result for it".to_owned());
    ClientFault::Refused { error: ErrorCode::UnknownServerError, message }
}

/// The protocol writes a negative number where there is none.
pub fn known<T: Default + PartialOrd>(number: T) -> Option<T> {
    (number >= T::default()).then_some(number)
}

/// Kafka's text of an id, which is zero where there is none.
pub fn known_id<T: Default + PartialEq + ToString>(id: T) -> Option<String> {
    (id != T::default()).then(|| id.to_string())
}
