//! Turns the engine's results into those of the calls.

use std::collections::BTreeMap;
use std::fmt;

use klamm_client_core::{ClientFault, ErrorCode, TopicPartition};

use crate::error::{Error, Result};

/// The result of each partition of a call.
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
pub type PartitionResults<T> = BTreeMap<TopicPartition, Result<T>>;

/// An error whose message begins with `cannot` and the action.
pub fn cannot(action: impl fmt::Display, fault: ClientFault) -> Error {
    Error::of_request(fault).context(format_args!("cannot {action}"))
}

/// As [`cannot`]; the name of the topic follows the action.
pub fn at_topic(action: &str, topic: &str, fault: ClientFault) -> Error {
    cannot(format_args!("{action} topic {topic}"), fault).at_topic(topic)
}

/// As [`cannot`]; the partition follows the action.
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
    results.into_iter().map(named).collect()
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
