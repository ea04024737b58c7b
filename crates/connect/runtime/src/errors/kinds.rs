//! Classifies the faults of Kafka's clients as bad records, transient or fatal.

use klamm_base::ErrorCode;
use klamm_client_core::producer::{ProduceFault, TransactionFault};
use klamm_client_core::{AuthenticationFault, ClientFault};
use klamm_connect_api::{Failure, FailureKind};

/// Classifies the fault of a request as transient or fatal. It is never a bad record.
pub fn request_failure(fault: &ClientFault) -> Failure {
    use ErrorCode::*;
    let may_pass_after_restart = matches!(
        fault.error_code(),
        Some(
            RebalanceInProgress
                | IllegalGeneration
                | UnknownMemberId
                | StaleMemberEpoch
                | FencedMemberEpoch
                | OutOfOrderSequenceNumber
                | UnknownProducerId
                | InvalidProducerEpoch
                | TransactionAbortable
                | InvalidReplicationFactor
                | UnknownServerError
        )
    );
    // The fault does not tell whether the issuer is down or has refused the client.
    let lacks_token = matches!(fault.authentication(), Some(AuthenticationFault::Token { .. }));
    if may_pass_after_restart || lacks_token || fault.is_retriable() {
        Failure::transient(fault)
    } else {
        Failure::fatal(fault)
    }
}

/// Classifies why a record was not written. It is a bad record only if the record itself is the cause.
pub fn produce_failure(fault: &ProduceFault) -> Failure {
    use ErrorCode::{InvalidRecord, InvalidTimestamp, MessageTooLarge};
    match fault {
        ProduceFault::Client(inner) => match inner.error_code() {
            Some(MessageTooLarge) => Failure::bad_record(fault)
                .remedy("raise max.message.bytes of the topic that is written to, or give the connector producer.override.compression.type=zstd"),
            Some(InvalidRecord | InvalidTimestamp) => Failure::bad_record(fault),
            Some(ErrorCode::InvalidTopicException) => request_failure(inner).remedy(
                "if the name comes from a record, add a RegexRouter that replaces its invalid characters",
            ),
            _ => request_failure(inner),
        },
        ProduceFault::TooLarge { .. } => Failure::bad_record(fault).remedy(
            "give the connector a higher producer.override.max.request.size; if the record is still too large after \
             compression, raise the topic's max.message.bytes too",
        ),
        ProduceFault::LargerThanMemory { .. } => {
            Failure::bad_record(fault).remedy("give the connector a higher producer.override.buffer.memory")
        }
        ProduceFault::Transaction(inner) => transaction_failure(inner),
        ProduceFault::NoMetadata { .. } => {
            Failure::transient(fault).remedy("no broker can be reached, or the topic must be created")
        }
        ProduceFault::Expired { .. }
        | ProduceFault::NoSuchPartition { .. }
        | ProduceFault::NoMemory { .. }
        | ProduceFault::TransactionAborted
        | ProduceFault::Closed => Failure::transient(fault),
    }
}

/// Whether the producer can still write to other topics after this fault.
pub fn concerns_one_topic(fault: &ProduceFault) -> bool {
    let lacks_rights = matches!(
        fault,
        ProduceFault::Client(inner) if inner.error_code() == Some(ErrorCode::TopicAuthorizationFailed)
    );
    lacks_rights || produce_failure(fault).kind == FailureKind::BadRecord
}

/// Classifies the fault of a transaction. It is never a bad record, because a transaction cannot be committed
/// without one of its records.
pub fn transaction_failure(fault: &TransactionFault) -> Failure {
    match fault {
        TransactionFault::Abortable(cause) => unskippable(produce_failure(cause)),
        TransactionFault::TimedOut { .. } | TransactionFault::Unfinished { .. } => Failure::transient(fault),
        TransactionFault::Fatal(cause) if is_fenced(cause) => Failure::fatal(format!(
            "the producer was fenced, because the task has been started elsewhere or its transaction has timed out; \
             restart the task if it runs nowhere else: {cause}"
        )),
        _ => Failure::fatal(fault),
    }
}

/// Makes a bad record fatal, for the places where a record must not be skipped.
pub fn unskippable(failure: Failure) -> Failure {
    match failure.kind {
        FailureKind::BadRecord => Failure::fatal(failure.message),
        _ => failure,
    }
}

fn is_fenced(cause: &ProduceFault) -> bool {
    let ProduceFault::Client(fault) = cause else { return false };
    matches!(fault.error_code(), Some(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use klamm_connect_api::FailureKind::{BadRecord, Fatal, Transient};

    use super::*;

    fn refused(error: ErrorCode) -> ProduceFault {
        ClientFault::refused(error).into()
    }

    #[test]
    fn a_missing_token_is_transient_and_a_refused_login_is_fatal() {
        let kind = |fault: AuthenticationFault| {
            let source = Arc::new(std::io::Error::new(std::io::ErrorKind::PermissionDenied, fault));
            request_failure(&ClientFault::Unreachable {
                address: "broker.invalid:9092".parse().unwrap(),
                source,
            })
            .kind
        };
        let (error, cause) = (ErrorCode::SaslAuthenticationFailed, String::new());
        assert_eq!(kind(AuthenticationFault::Token { cause: "HTTP status 503".to_owned() }), Transient);
        assert_eq!(kind(AuthenticationFault::Sasl { error, cause }), Fatal);
    }

    #[test]
    fn outages_and_refused_rights_are_never_bad_records() {
        let in_transaction = |error| TransactionFault::Abortable(Arc::new(refused(error))).into();
        for (fault, kind) in [
            (refused(ErrorCode::MessageTooLarge), BadRecord),
            (refused(ErrorCode::InvalidRecord), BadRecord),
            (ProduceFault::TooLarge { size: 2, max: 1 }, BadRecord),
            (refused(ErrorCode::NotEnoughReplicas), Transient),
            (ClientFault::TimedOut { api: None }.into(), Transient),
            (ProduceFault::NoMetadata { topic: "t".into() }, Transient),
            (refused(ErrorCode::TopicAuthorizationFailed), Fatal),
            (in_transaction(ErrorCode::MessageTooLarge), Fatal),
            (in_transaction(ErrorCode::NotEnoughReplicas), Transient),
            (TransactionFault::Fatal(Arc::new(refused(ErrorCode::InvalidProducerEpoch))).into(), Fatal),
        ] {
            assert_eq!(produce_failure(&fault).kind, kind, "{fault}");
        }
    }
}
