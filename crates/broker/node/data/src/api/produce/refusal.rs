//! The response to a refused batch: error code, log start offset and message.

use klamm_base::ErrorCode;
use klamm_node_host::events::RequestEvent;
use klamm_records::{
    CodecFault, Field, RecordError, RecordErrorKind, RecordErrors, RecordFault, Refusal, SchemaIdFault,
};
use klamm_settings::topic::LinkRole;
use klamm_wire::produce::{BatchIndexAndErrorMessage, PartitionProduceResponse};

use crate::partitions::leader::append::REGISTRY_UNAVAILABLE;
use crate::partitions::leader::schema_ids::Subjects;
use crate::partitions::{AppendFailure, Partition};

const REWRITTEN_MAX: &str = "klamm.max.rewritten.batch.bytes";
const DECOMPRESSED_MAX: &str = "klamm.max.decompressed.batch.bytes";
const PRODUCERS_MAX: &str = "klamm.max.producer.ids.per.partition or klamm.max.producer.ids";

/// Writes the failure into the response, with at most `named_max` record errors.
pub fn respond(
    response: &mut PartitionProduceResponse,
    target: &Partition,
    failure: AppendFailure,
    named_max: usize,
) {
    match failure {
        AppendFailure::Code { error, log_start_offset } => {
            response.error_code = error.code();
            response.log_start_offset = log_start_offset_with(error, log_start_offset);
        }
        AppendFailure::ProducerLimit { cause, log_start_offset } => {
            response.error_code = cause.code().code();
            response.log_start_offset = log_start_offset;
            response.error_message = Some(format!("{cause}; use fewer producers, or raise {PRODUCERS_MAX}"));
        }
        // Producers retry this error, so they continue by themselves after a promotion.
        AppendFailure::Linked => {
            response.error_code = ErrorCode::NotEnoughReplicas.code();
            response.error_message = Some(linked(target).to_string());
        }
        AppendFailure::SearchFailed => {
            response.error_code = ErrorCode::KafkaStorageError.code();
            response.error_message = Some("The earlier batches of this producer cannot be read".to_owned());
        }
        AppendFailure::TooLargeToRewrite { bytes, log_start_offset } => {
            let error = ErrorCode::MessageTooLarge;
            response.error_code = error.code();
            response.log_start_offset = log_start_offset_with(error, log_start_offset);
            response.error_message =
                Some(format!("the batch has {bytes} bytes decompressed, more than {REWRITTEN_MAX}"));
        }
        AppendFailure::Slow | AppendFailure::Held | AppendFailure::UndecidedIds(_) => {
            unreachable!("a slow batch has no result yet")
        }
        AppendFailure::RegistryUnavailable { id, why } => {
            response.error_code = REGISTRY_UNAVAILABLE.code();
            response.error_message =
                Some(format!("Unable to look up schema id {id} in the Schema Registry: {why}"));
        }
        AppendFailure::NoRegistry => {
            response.error_code = ErrorCode::InvalidRecord.code();
            response.error_message =
                Some(RequestEvent::NoSchemaRegistry { topic: target.topic.to_string() }.to_string());
        }
        AppendFailure::Refused { refusal, log_start_offset } => {
            let error = refusal_code(&refusal);
            response.error_code = error.code();
            if is_about_records(&refusal) {
                response.log_start_offset = log_start_offset;
            }
            // Kafka may accept such a batch, so the producer needs to know the reason.
            if let Refusal::Records(RecordFault::Codec(fault @ CodecFault::Quirk(_))) = &refusal {
                response.error_message =
                    Some(format!("{fault}; use another codec or another version of the client"));
            }
            if let Refusal::RecordErrors(errors) = &refusal {
                let named = errors.errors.iter().take(named_max);
                response.record_errors = named.map(|error| record_error(target, error)).collect();
                response.error_message = Some(batch_message(target, errors));
            }
        }
    }
}

/// The log line that names the setting which has refused a batch, because Kafka does not have it.
pub fn event(target: &Partition, failure: &AppendFailure) -> Option<RequestEvent> {
    let settings = match failure {
        AppendFailure::TooLargeToRewrite { .. } => REWRITTEN_MAX,
        AppendFailure::ProducerLimit { .. } => PRODUCERS_MAX,
        AppendFailure::Refused {
            refusal: Refusal::Records(RecordFault::Codec(CodecFault::TooLarge { .. })),
            ..
        } => DECOMPRESSED_MAX,
        AppendFailure::Linked => return Some(linked(target)),
        AppendFailure::NoRegistry => {
            return Some(RequestEvent::NoSchemaRegistry { topic: target.topic.to_string() });
        }
        AppendFailure::SearchFailed => {
            return Some(RequestEvent::RepeatNotChecked { partition: target.name().to_string() });
        }
        _ => return None,
    };
    Some(RequestEvent::LimitReached { refused: format!("a batch for {}", target.name()), settings })
}

fn linked(target: &Partition) -> RequestEvent {
    let link = match &target.config().link {
        LinkRole::Linked(name) => Some(name.clone()),
        // It has ended since the refusal.
        LinkRole::None | LinkRole::Ended => None,
    };
    RequestEvent::Linked {
        topic: target.topic.to_string(),
        link: link.as_deref().unwrap_or("NAME").to_owned(),
    }
}

/// The log start offset in a response with an error. Errors that Kafka finds before it reads the log have -1.
fn log_start_offset_with(error: ErrorCode, log_start_offset: i64) -> i64 {
    use ErrorCode as E;
    match error {
        E::UnknownTopicOrPartition
        | E::NotLeaderOrFollower
        | E::MessageTooLarge
        | E::RecordListTooLarge
        | E::CorruptMessage
        | E::KafkaStorageError => -1,
        _ => log_start_offset,
    }
}

fn refusal_code(refusal: &Refusal) -> ErrorCode {
    match refusal {
        Refusal::Corrupt(_) => ErrorCode::CorruptMessage,
        Refusal::ZstdNotAllowed => ErrorCode::UnsupportedCompressionType,
        Refusal::TooLarge { .. } => ErrorCode::MessageTooLarge,
        Refusal::RecordErrors(errors) if errors.about_timestamp => ErrorCode::InvalidTimestamp,
        Refusal::NoBatch
        | Refusal::SeveralBatches
        | Refusal::OldMagic { .. }
        | Refusal::BadBaseOffset { .. }
        | Refusal::BadCount { .. }
        | Refusal::ControlBatch
        | Refusal::BadSequence { .. }
        | Refusal::Records(_)
        | Refusal::RecordErrors(_) => ErrorCode::InvalidRecord,
    }
}

/// True for faults that Kafka finds when it validates the records. Their responses have the log start offset.
fn is_about_records(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::BadBaseOffset { .. }
            | Refusal::BadCount { .. }
            | Refusal::ControlBatch
            | Refusal::BadSequence { .. }
            | Refusal::Records(_)
            | Refusal::RecordErrors(_)
    )
}

/// Why some records of a batch were refused, with the text of Kafka's brokers, which producers print
/// (Kafka: `LogValidator.processRecordErrors`).
fn batch_message(target: &Partition, errors: &RecordErrors) -> String {
    const NAMED_MAX: usize = 3;
    if errors.about_timestamp {
        return "One or more records have been rejected due to invalid timestamp".to_owned();
    }
    let named = errors.errors.iter().take(NAMED_MAX).map(|error| {
        format!("RecordError(batchIndex={}, message='{}')", error.index, record_message(target, error))
    });
    format!(
        "One or more records have been rejected due to {} record errors in total, and only showing the first three \
         errors at most: [{}]",
        errors.total,
        named.collect::<Vec<_>>().join(", ")
    )
}

fn record_error(target: &Partition, error: &RecordError) -> BatchIndexAndErrorMessage {
    let text = record_message(target, error);
    BatchIndexAndErrorMessage { batch_index: error.index, batch_index_error_message: Some(text) }
}

/// Kafka: `LogValidator.validateKey`, `LogValidator.validateTimestamp`
fn record_message(target: &Partition, error: &RecordError) -> String {
    let place = format!("{}-{}", target.topic, target.id.partition);
    match error.kind {
        RecordErrorKind::ValueOfCoordinator => {
            format!("{place} accepts only records without a value from clients")
        }
        RecordErrorKind::MissingKey => {
            format!("Compacted topic cannot accept message without key in topic partition {place}")
        }
        RecordErrorKind::TimestampOutOfRange { timestamp, earliest, latest } => format!(
            "Timestamp {timestamp} of message with offset {} is out of range. The timestamp should be within \
             [{earliest}, {latest}]",
            error.index
        ),
        RecordErrorKind::LogAppendTimeFromClient => {
            format!("clients must not send records with timestamps of type LogAppendTime to {place}")
        }
        RecordErrorKind::SchemaId { field, fault } => schema_message(target, field, fault),
    }
}

fn schema_message(target: &Partition, field: Field, fault: SchemaIdFault) -> String {
    // The validation may have been turned off since the check.
    let validation = target.config().schema_validation;
    let subject = validation.map_or_else(
        || format!("a subject of topic {}", target.topic),
        |validation| Subjects::of(&validation, &target.topic, field).to_string(),
    );
    let found = match fault {
        SchemaIdFault::TooShort { bytes } => format!("has {bytes} bytes, too few for a schema id"),
        SchemaIdFault::WrongMagic { magic } => format!("begins with the magic byte {magic} instead of 0"),
        SchemaIdFault::UnknownId { id } => format!("has the unknown schema id {id}"),
        SchemaIdFault::OtherSubject { id } => format!("has the schema id {id} of another subject"),
    };
    format!("The {} {found}; it needs a schema of {subject}", field.name())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_refusal_has_the_code_of_kafka() {
        assert_eq!(refusal_code(&Refusal::NoBatch), ErrorCode::InvalidRecord);
        assert_eq!(refusal_code(&Refusal::TooLarge { size: 2, max: 1 }), ErrorCode::MessageTooLarge);
        assert_eq!(refusal_code(&Refusal::ZstdNotAllowed), ErrorCode::UnsupportedCompressionType);
    }
}
