//! Why a record was not sent, as Kafka's producer throws it.

use klamm_base::ErrorCode;
use klamm_client_core::ClientFault;
use klamm_client_core::producer::{ProduceFault, TransactionFault};

use klamm_tool_base::exception::{Exception, KAFKA, TIMEOUT};

/// The exception of a record's failure. `max_block_ms` is the maximum time that it waits for its topic.
pub fn exception(fault: ProduceFault, topic: &str, max_block_ms: u128) -> Exception {
    match fault {
        ProduceFault::Client(fault) if fault.authentication().is_some() => {
            Exception::of_fault(fault, "produce")
        }
        ProduceFault::Client(ClientFault::Refused { error: ErrorCode::InvalidTopicException, .. }) => {
            let message = format!("Invalid topics: [{topic}]");
            Exception::of_code(ErrorCode::InvalidTopicException, Some(message))
        }
        ProduceFault::Client(ClientFault::Refused { error: ErrorCode::TopicAuthorizationFailed, .. }) => {
            let message = format!("Not authorized to access topics: [{topic}]");
            Exception::of_code(ErrorCode::TopicAuthorizationFailed, Some(message))
        }
        ProduceFault::Client(ClientFault::Refused {
            error: ErrorCode::UnknownTopicOrPartition | ErrorCode::LeaderNotAvailable,
            ..
        })
        | ProduceFault::Client(ClientFault::Unreachable { .. })
        | ProduceFault::NoMetadata { .. } => {
            Exception::new(TIMEOUT, format!("Topic {topic} not present in metadata after {max_block_ms} ms."))
        }
        ProduceFault::Client(ClientFault::Disconnected { .. }) => {
            Exception::of_code(ErrorCode::NetworkException, None)
        }
        ProduceFault::Client(ClientFault::TimedOut { .. }) => {
            Exception::of_code(ErrorCode::RequestTimedOut, None)
        }
        ProduceFault::Client(fault) => Exception::of_fault(fault, "produce"),
        fault @ ProduceFault::Expired { .. } => Exception::new(TIMEOUT, fault.to_string()),
        fault @ (ProduceFault::TooLarge { .. } | ProduceFault::LargerThanMemory { .. }) => {
            Exception::of_code(ErrorCode::MessageTooLarge, Some(fault.to_string()))
        }
        fault @ ProduceFault::NoMemory { .. } => {
            Exception::new("org.apache.kafka.clients.producer.BufferExhaustedException", fault.to_string())
        }
        fault => Exception::new(KAFKA, fault.to_string()),
    }
}

/// The exception of a function of a transactional producer (Kafka: `TransactionManager.maybeFailWithError`).
pub fn of_transaction(fault: TransactionFault, topic: &str, max_block_ms: u128) -> Exception {
    match fault {
        TransactionFault::Abortable(cause) | TransactionFault::Fatal(cause) => {
            let cause = exception((*cause).clone(), topic, max_block_ms);
            let message = "Cannot execute transactional method because we are in an error state";
            Exception::new(KAFKA, message).caused_by(&cause.class, cause.message())
        }
        TransactionFault::TimedOut { operation } => Exception::new(
            TIMEOUT,
            format!("Timeout expired after {max_block_ms}ms while awaiting {operation}"),
        ),
        fault => Exception::new("java.lang.IllegalStateException", fault.to_string()),
    }
}

/// The sizes of a record's key and value; `None` for null.
#[derive(Clone, Copy, Default)]
pub struct Sizes {
    pub key: Option<usize>,
    pub value: Option<usize>,
}

/// The text that Kafka logs before the exception (Kafka: `ErrorLoggingCallback`).
pub fn headline(topic: &str, sizes: Sizes) -> String {
    let bytes = |len: Option<usize>| len.map_or("null".to_owned(), |len| format!("{len} bytes"));
    let key = bytes(sizes.key);
    let value = bytes(sizes.value);
    format!("Error when sending message to topic {topic} with key: {key}, value: {value} with error:")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use klamm_client_core::TopicPartition;

    use super::*;

    #[test]
    fn failures_print_as_in_java() {
        let shown = |fault| exception(fault, "t", 60_000).to_string();
        assert_eq!(
            shown(ProduceFault::NoMetadata { topic: "t".to_owned() }),
            "org.apache.kafka.common.errors.TimeoutException: Topic t not present in metadata after 60000 ms."
        );
        let refused = |error| ProduceFault::Client(ClientFault::refused(error));
        assert_eq!(
            shown(refused(ErrorCode::InvalidTopicException)),
            "org.apache.kafka.common.errors.InvalidTopicException: Invalid topics: [t]"
        );
        let expired = ProduceFault::Expired {
            partition: TopicPartition::new("t", 3),
            records: 2,
            age: Duration::from_secs(1),
        };
        assert_eq!(
            shown(expired),
            "org.apache.kafka.common.errors.TimeoutException: Expiring 2 record(s) for t-3:1000 ms has passed since \
             batch creation. The request has not been sent, or no server response has been received yet."
        );
        assert!(shown(refused(ErrorCode::MessageTooLarge)).starts_with(
            "org.apache.kafka.common.errors.RecordTooLargeException: The request included a message"
        ));
        assert_eq!(
            headline("t", Sizes { key: None, value: Some(1) }),
            "Error when sending message to topic t with key: null, value: 1 bytes with error:"
        );
    }
}
