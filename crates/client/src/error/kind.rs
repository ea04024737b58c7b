//! Kinds of errors, and the kinds of the engine's faults.

use klamm_client_core::producer::{ProduceFault, TransactionFault};
use klamm_client_core::{ClientFault, ErrorCode};

/// The cause of an [`Error`](crate::Error), as far as a program can react to it.
///
/// ```
/// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
/// use klamm_client::{ErrorKind, Offset};
///
/// match consumer.recv().await {
///     Ok(record) => println!("{:?}", record.value),
///     Err(error) if error.kind() == ErrorKind::Deserialization => {
///         if let (Some(partition), Some(offset)) = (error.topic_partition(), error.offset()) {
///             consumer.seek(&partition, Offset::At(offset + 1))?;
///         }
///     }
///     Err(error) => return Err(error),
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A setting is unknown or invalid, or a file that it names cannot be used.
    Config,
    /// The call is not possible in the client's state, or with these arguments.
    Usage,
    /// A broker or the Schema Registry cannot be reached, or has closed the connection.
    Connection,
    /// No result in time. The cluster may have handled the request.
    Timeout,
    /// TLS or SASL has failed.
    Authentication,
    /// An ACL denies the request.
    Authorization,
    /// The cluster, or this build of the client, lacks a feature.
    Unsupported,
    /// The topic, partition, group or other resource does not exist.
    NotFound,
    /// The topic or other resource exists already.
    AlreadyExists,
    /// A record exceeds `max.request.size`, `buffer.memory`, or the topic's `max.message.bytes`.
    RecordTooLarge,
    /// The broker has refused a record, for example one without a key in a compacted topic.
    InvalidRecord,
    /// `buffer.memory` has stayed full for `max.block.ms`.
    BufferFull,
    /// A serializer has failed.
    Serialization,
    /// A deserializer has failed. The consumer stays at this record; a share consumer releases it.
    Deserialization,
    /// The position does not exist in the partition, and `auto.offset.reset` is `none`.
    OffsetOutOfRange,
    /// The group has committed no offset for a partition, and `auto.offset.reset` is `none`.
    NoOffset,
    /// Offsets were not committed, because the group has given partitions to other members or is about to.
    Rebalance,
    /// Another client with the same `transactional.id` or `group.instance.id` has replaced this one.
    Fenced,
    /// The record was not sent, because its transaction was aborted.
    Aborted,
    /// The producer was closed before the record had its result.
    Closed,
    /// A [`RebalanceListener`](crate::RebalanceListener) has returned an error of its own.
    Listener,
    /// A response or a batch of records is damaged.
    Corrupt,
    /// Any other error code of the cluster: see [`Error::code`](crate::Error::code).
    Broker,
    /// The Schema Registry has refused a request, or its response cannot be used: see
    /// [`Error::registry_code`](crate::Error::registry_code). A consumer stays at its record, which is not the cause.
    Registry,
    /// A [`ShareConsumer`](crate::ShareConsumer) could not acknowledge records, for example because their locks have expired or
    /// their leader has changed. They may be delivered again. The consumer can continue.
    Acknowledgement,
}

impl ErrorKind {
    pub(crate) fn of(fault: &ClientFault) -> ErrorKind {
        match fault {
            _ if fault.authentication().is_some() => ErrorKind::Authentication,
            ClientFault::Unresolvable { .. }
            | ClientFault::Unreachable { .. }
            | ClientFault::Disconnected { .. }
            | ClientFault::UnknownNode { .. } => ErrorKind::Connection,
            ClientFault::TimedOut { .. } => ErrorKind::Timeout,
            ClientFault::UnsupportedVersion { .. } => ErrorKind::Unsupported,
            ClientFault::Malformed { .. } => ErrorKind::Corrupt,
            ClientFault::Refused { error, .. } => ErrorKind::of_code(*error),
        }
    }

    fn of_code(code: ErrorCode) -> ErrorKind {
        use ErrorCode as Code;
        match code {
            Code::None => ErrorKind::NoOffset,
            Code::InvalidConfig | Code::InvalidGroupId => ErrorKind::Config,
            Code::RequestTimedOut => ErrorKind::Timeout,
            Code::TopicAuthorizationFailed
            | Code::GroupAuthorizationFailed
            | Code::ClusterAuthorizationFailed
            | Code::TransactionalIdAuthorizationFailed
            | Code::DelegationTokenAuthorizationFailed => ErrorKind::Authorization,
            Code::UnsupportedVersion | Code::UnsupportedCompressionType => ErrorKind::Unsupported,
            Code::UnknownTopicOrPartition
            | Code::UnknownTopicId
            | Code::GroupIdNotFound
            | Code::TransactionalIdNotFound
            | Code::DelegationTokenNotFound
            | Code::LogDirNotFound
            | Code::ResourceNotFound => ErrorKind::NotFound,
            Code::TopicAlreadyExists => ErrorKind::AlreadyExists,
            Code::MessageTooLarge | Code::RecordListTooLarge => ErrorKind::RecordTooLarge,
            Code::InvalidRecord | Code::InvalidTimestamp => ErrorKind::InvalidRecord,
            Code::OffsetOutOfRange => ErrorKind::OffsetOutOfRange,
            Code::RebalanceInProgress
            | Code::IllegalGeneration
            | Code::UnknownMemberId
            | Code::StaleMemberEpoch
            | Code::FencedMemberEpoch => ErrorKind::Rebalance,
            Code::ProducerFenced | Code::FencedInstanceId | Code::UnreleasedInstanceId => ErrorKind::Fenced,
            Code::CorruptMessage => ErrorKind::Corrupt,
            _ => ErrorKind::Broker,
        }
    }

    pub(crate) fn of_record(fault: &ProduceFault) -> ErrorKind {
        match fault {
            ProduceFault::Client(fault) => ErrorKind::of(fault),
            ProduceFault::Expired { .. } | ProduceFault::NoMetadata { .. } => ErrorKind::Timeout,
            ProduceFault::NoSuchPartition { .. } => ErrorKind::NotFound,
            ProduceFault::TooLarge { .. } | ProduceFault::LargerThanMemory { .. } => {
                ErrorKind::RecordTooLarge
            }
            ProduceFault::NoMemory { .. } => ErrorKind::BufferFull,
            ProduceFault::TransactionAborted => ErrorKind::Aborted,
            ProduceFault::Closed => ErrorKind::Closed,
            ProduceFault::Transaction(
                TransactionFault::Abortable(cause) | TransactionFault::Fatal(cause),
            ) => ErrorKind::of_record(cause),
            ProduceFault::Transaction(TransactionFault::TimedOut { .. }) => ErrorKind::Timeout,
            ProduceFault::Transaction(_) => ErrorKind::Usage,
        }
    }
}
