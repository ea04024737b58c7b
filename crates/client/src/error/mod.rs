//! The error of all calls.

mod kind;
mod registry;

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use klamm_client_core::consumer::ReadFault;
use klamm_client_core::producer::{ProduceFault, TransactionFault};
use klamm_client_core::{ClientFault, ErrorCode, TopicPartition};

pub use kind::ErrorKind;

/// The result of a call.
///
/// ```
/// fn connect(servers: &str) -> klamm_client::Result<klamm_client::Admin> {
///     klamm_client::Admin::new(&klamm_client::Config::new(servers))
/// }
/// ```
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error of the application's code: of a serializer, a listener or an assignor.
///
/// ```
/// # fn example() -> klamm_client::Result<()> {
/// fn parse(text: &str) -> Result<u16, klamm_client::BoxError> {
///     Ok(text.parse()?)
/// }
/// # Ok(()) }
/// ```
pub type BoxError = Box<dyn std::error::Error + Send + Sync>;

/// Why a call has failed. The message names the cause, and the topic, partition and offset if there are any.
///
/// Clients repeat requests that can succeed later until a timeout of their settings expires, so most errors are final.
///
/// ```
/// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
/// # let record = klamm_client::ProducerRecord::new("orders").value("17");
/// match producer.send(record).await {
///     Ok(sent) => println!("stored at offset {}", sent.offset),
///     Err(error) if error.is_retriable() => eprintln!("try again later: {error}"),
///     Err(error) => return Err(error),
/// }
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct Error(Box<Details>);

#[derive(Clone)]
struct Details {
    kind: ErrorKind,
    message: String,
    remedy: Remedy,
    code: Option<ErrorCode>,
    topic: Option<Arc<str>>,
    partition: Option<i32>,
    offset: Option<i64>,
    source: Option<Arc<dyn std::error::Error + Send + Sync>>,
    registry: Option<OfRegistry>,
}

/// The details of an error that comes from the Schema Registry or from one of its serializers.
#[derive(Clone, Default)]
struct OfRegistry {
    code: Option<i32>,
    /// A lookup in the Schema Registry after which the call can be repeated.
    lookup: Option<Lookup>,
    /// The key or value itself is unusable, so that an application may skip it.
    is_of_record: bool,
    /// The key or value that has failed.
    doing: String,
}

type Lookup = Arc<dyn Fn() -> Pin<Box<dyn Future<Output = Result<()>> + Send>> + Send + Sync>;

/// How the application can continue.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Remedy {
    None,
    Retry,
    Abort,
    NewClient,
}

impl Error {
    /// The cause.
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// Whether the same call may succeed later. A record that has timed out may be stored already, so sending it again can
    /// duplicate it.
    ///
    /// ```
    /// # fn example(error: klamm_client::Error) -> klamm_client::Result<()> {
    /// if !error.is_retriable() {
    ///     return Err(error);
    /// }
    /// # Ok(()) }
    /// ```
    pub fn is_retriable(&self) -> bool {
        self.0.remedy == Remedy::Retry
    }

    /// Whether the transaction has failed. After [`abort_transaction`](crate::KafkaProducer::abort_transaction), the producer
    /// can begin the next one.
    ///
    /// ```
    /// # async fn example(producer: &mut klamm_client::KafkaProducer<str, str>) -> klamm_client::Result<()> {
    /// match producer.commit_transaction().await {
    ///     Err(error) if error.requires_abort() => producer.abort_transaction().await?,
    ///     result => result?,
    /// }
    /// # Ok(()) }
    /// ```
    pub fn requires_abort(&self) -> bool {
        self.0.remedy == Remedy::Abort
    }

    /// Whether the client cannot be used any more, for example because another one has replaced it.
    ///
    /// ```
    /// # fn example(error: klamm_client::Error) -> klamm_client::Result<()> {
    /// if error.is_fatal() {
    ///     std::process::exit(1);
    /// }
    /// # Ok(()) }
    /// ```
    pub fn is_fatal(&self) -> bool {
        self.0.remedy == Remedy::NewClient
    }

    /// The error code of the Kafka protocol, if there is one.
    pub fn code(&self) -> Option<i16> {
        self.0.code.map(ErrorCode::code)
    }

    /// Kafka's name of [`Error::code`].
    pub fn code_name(&self) -> Option<&'static str> {
        self.0.code.map(ErrorCode::name)
    }

    /// The topic that the error is about.
    pub fn topic(&self) -> Option<&str> {
        self.0.topic.as_deref()
    }

    /// The partition that the error is about.
    ///
    /// ```
    /// # async fn example(consumer: &mut klamm_client::KafkaConsumer<String, String>) -> klamm_client::Result<()> {
    /// if let Err(error) = consumer.recv().await && let Some(partition) = error.topic_partition() {
    ///     consumer.pause(&partition)?;
    /// }
    /// # Ok(()) }
    /// ```
    pub fn topic_partition(&self) -> Option<TopicPartition> {
        Some(TopicPartition::new(self.0.topic.clone()?, self.0.partition?))
    }

    /// The offset that cannot be read.
    ///
    /// ```
    /// # fn example(error: klamm_client::Error) -> klamm_client::Result<()> {
    /// if let Some(offset) = error.offset() {
    ///     eprintln!("stuck at {offset}");
    /// }
    /// # Ok(()) }
    /// ```
    pub fn offset(&self) -> Option<i64> {
        self.0.offset
    }
}

/// Errors from the faults of the engine. `From` would make these types part of the API.
impl Error {
    pub(crate) fn new(kind: ErrorKind, message: impl fmt::Display) -> Error {
        let message = message.to_string();
        let remedy = Remedy::None;
        Error(Box::new(Details {
            kind,
            message,
            remedy,
            code: None,
            topic: None,
            partition: None,
            offset: None,
            source: None,
            registry: None,
        }))
    }

    pub(crate) fn config(message: impl fmt::Display) -> Error {
        Error::new(ErrorKind::Config, message)
    }

    /// The application's code has failed while the client did this.
    pub(crate) fn caused(kind: ErrorKind, doing: impl fmt::Display, cause: BoxError) -> Error {
        let mut error = Error::new(kind, format_args!("{doing}: {cause}"));
        error.0.source = Some(cause.into());
        error
    }

    pub(crate) fn of_request(fault: ClientFault) -> Error {
        Error::new(ErrorKind::of(&fault), &fault).with_request(&fault)
    }

    fn with_request(mut self, fault: &ClientFault) -> Error {
        self.0.code = fault.error_code();
        self.0.remedy = match self.0.kind {
            ErrorKind::Fenced => Remedy::NewClient,
            ErrorKind::Corrupt => Remedy::None,
            _ if fault.is_retriable() || self.0.code == Some(ErrorCode::RebalanceInProgress) => Remedy::Retry,
            _ => Remedy::None,
        };
        if let ClientFault::Unresolvable { source, .. } | ClientFault::Unreachable { source, .. } = fault {
            self.0.source = Some(source.clone());
        }
        self
    }

    pub(crate) fn of_poll(ReadFault { fault, partition, offset }: ReadFault) -> Error {
        let mut error = Error::of_request(fault);
        error.0.offset = offset;
        match partition {
            Some(partition) => error.at(&partition),
            None => error,
        }
    }

    /// The same acknowledgement cannot be repeated, and the consumer can continue.
    pub(crate) fn of_acknowledgement(message: impl fmt::Display, fault: &ClientFault) -> Error {
        let mut error = Error::new(ErrorKind::Acknowledgement, message).with_request(fault);
        error.0.remedy = Remedy::None;
        error
    }

    pub(crate) fn of_record(fault: &ProduceFault) -> Error {
        let hint = match fault {
            ProduceFault::NoMemory { .. } => {
                " Earlier records fill buffer.memory; max.block.ms limits the wait."
            }
            _ => "",
        };
        let mut error = Error::new(ErrorKind::of_record(fault), format_args!("{fault}{hint}"));
        let mut cause = fault;
        while let ProduceFault::Transaction(
            TransactionFault::Abortable(inner) | TransactionFault::Fatal(inner),
        ) = cause
        {
            cause = inner;
        }
        if let ProduceFault::Client(fault) = cause {
            error = error.with_request(fault);
        }
        error.0.remedy = match fault {
            ProduceFault::Transaction(TransactionFault::Abortable(_)) => Remedy::Abort,
            ProduceFault::Transaction(TransactionFault::Fatal(_)) => Remedy::NewClient,
            _ if matches!(error.kind(), ErrorKind::Timeout | ErrorKind::BufferFull) => Remedy::Retry,
            _ => error.0.remedy,
        };
        error
    }

    pub(crate) fn of_transaction(fault: TransactionFault) -> Error {
        Error::of_record(&fault.into())
    }

    /// If a record fails, so does its transaction.
    pub(crate) fn in_transaction(mut self, is_transactional: bool) -> Error {
        let has_ended = matches!(self.kind(), ErrorKind::Usage | ErrorKind::Aborted | ErrorKind::Closed);
        if is_transactional && !has_ended && !self.is_fatal() {
            self.0.remedy = Remedy::Abort;
        }
        self
    }

    /// Before the first transaction there is nothing to abort.
    pub(crate) fn before_transaction(mut self) -> Error {
        if self.requires_abort() {
            self.0.remedy = Remedy::None;
            self.0.message = self.0.message.replacen("the transaction must be aborted: ", "", 1);
        }
        self
    }

    /// Names a partition; only its topic if the index is negative.
    pub(crate) fn at(mut self, TopicPartition { topic, partition }: &TopicPartition) -> Error {
        self.0.topic = Some(topic.clone());
        self.0.partition = Some(*partition).filter(|index| *index >= 0);
        self
    }

    pub(crate) fn at_topic(self, topic: &str) -> Error {
        self.at(&TopicPartition::new(topic, -1))
    }

    pub(crate) fn at_offset(mut self, offset: i64) -> Error {
        self.0.offset = Some(offset);
        self
    }

    /// Adds the fault that has probably caused this error.
    pub(crate) fn explained(mut self, cause: ClientFault) -> Error {
        self.0.message = format!("{}: {cause}", self.0.message);
        self.0.source = Error::of_request(cause).0.source;
        self
    }

    /// Puts what has failed in front of the message.
    pub(crate) fn context(mut self, doing: impl fmt::Display) -> Error {
        self.0.message = format!("{doing}: {}", self.0.message);
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.message)
    }
}

/// Short, because this is what a `main` that returns an error prints.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.0.kind, self.0.message)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&**self.0.source.as_ref()?)
    }
}
