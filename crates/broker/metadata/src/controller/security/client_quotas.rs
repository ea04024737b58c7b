//! Sets and removes client quotas. Kafka: `ClientQuotaControlManager`, KIP-546.
//!
//! The entities of a request are independent: if one is refused, the others are still changed.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::ErrorCode;
use klamm_security::quota::{CLIENT_ID, CONNECTION_CREATION_RATE, IP, QuotaKind, USER, parse_address};
use klamm_wire::alter_client_quotas::request::{EntityData, EntryData, OpData};
use klamm_wire::alter_client_quotas::response;
use klamm_wire::{AlterClientQuotasRequest, AlterClientQuotasResponse};

use crate::controller::decision::{ApiError, Decision, check_fits_one_batch};
use crate::controller::view::View;
use crate::image::QuotaEntity;
use crate::record::VersionedRecord;
use crate::records::ClientQuotaRecord;

/// Memory of an entity with its quotas, without its names.
const ENTITY_BYTES: usize = 500;

pub(in crate::controller) fn decide(
    view: &View<'_>,
    request: &AlterClientQuotasRequest,
) -> Result<Decision<AlterClientQuotasResponse>, ApiError> {
    let mut records = Vec::new();
    let mut results: BTreeMap<QuotaEntity, ApiError> = BTreeMap::new();
    let used = view.image.client_quotas.iter().map(|(entity, _)| bytes_of(entity)).sum();
    let mut bytes_left = view.settings.security.quotas.bytes_max.saturating_sub(used);
    for entry in &request.entries {
        let part = |part: &EntityData| (part.entity_type.clone(), part.entity_name.clone());
        let entity: QuotaEntity = entry.entity.iter().map(part).collect();
        let result = match results.contains_key(&entity) {
            true => Err(duplicate(&entity)),
            false => alter(view, &entity, entry, &mut bytes_left),
        };
        let error = match result {
            Ok(changes) => {
                records.extend(changes);
                ApiError::bare(ErrorCode::None)
            }
            Err(error) => error,
        };
        results.insert(entity, error);
    }
    check_fits_one_batch(&records)?;
    let entries = results.into_iter().map(result).collect();
    let response = AlterClientQuotasResponse { entries, ..AlterClientQuotasResponse::default() };
    Ok(if request.validate_only { Decision::answer(response) } else { Decision::atomic(records, response) })
}

fn result((entity, error): (QuotaEntity, ApiError)) -> response::EntryData {
    let part = |(entity_type, entity_name)| response::EntityData { entity_type, entity_name };
    response::EntryData {
        error_code: error.error.code(),
        error_message: error.message,
        entity: entity.into_iter().map(part).collect(),
    }
}

/// The records for the quotas that change.
fn alter(
    view: &View<'_>,
    entity: &QuotaEntity,
    entry: &EntryData,
    bytes_left: &mut usize,
) -> Result<Vec<VersionedRecord>, ApiError> {
    let mut keys = BTreeSet::new();
    if !entry.ops.iter().all(|op| keys.insert(&op.key)) {
        return Err(duplicate(entity));
    }
    check_entity(entity)?;
    let current = view.image.client_quotas.get(entity);
    // A host name that Kafka has stored can be removed.
    if current.is_none() || entry.ops.iter().any(|op| !op.remove) {
        check_address(entity)?;
    }
    let mut records = Vec::new();
    for op in &entry.ops {
        let value = if op.remove { None } else { Some(checked_value(entity, op)?) };
        if current.and_then(|quotas| quotas.get(&op.key).copied()) != value {
            records.push(VersionedRecord::new(ClientQuotaRecord::of(entity, &op.key, value), 0));
        }
    }
    if current.is_none() && !records.is_empty() {
        let message = "The client quotas would be larger than klamm.max.quota.bytes.";
        let left = bytes_left.checked_sub(bytes_of(entity));
        *bytes_left = left.ok_or_else(|| ApiError::new(ErrorCode::PolicyViolation, message))?;
    }
    Ok(records)
}

fn check_entity(entity: &QuotaEntity) -> Result<(), ApiError> {
    if entity.is_empty() {
        return Err(invalid("Invalid empty client quota entity"));
    }
    for (kind, name) in entity {
        if !matches!(kind.as_str(), IP | USER | CLIENT_ID) {
            return Err(invalid(format!("Unhandled client quota entity type: {kind}")));
        }
        if name.as_ref().is_some_and(String::is_empty) {
            return Err(invalid(format!("Empty {kind} not supported")));
        }
    }
    if entity.contains_key(IP) && entity.len() > 1 {
        // Kafka's text, with its missing space.
        let message =
            "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId";
        return Err(invalid(message));
    }
    Ok(())
}

/// Kafka also accepts host names that it can resolve.
fn check_address(entity: &QuotaEntity) -> Result<(), ApiError> {
    match entity.get(IP) {
        Some(Some(name)) if parse_address(name).is_none() => {
            Err(invalid(format!("{name} is not a valid IP or resolvable host.")))
        }
        _ => Ok(()),
    }
}

fn checked_value(entity: &QuotaEntity, op: &OpData) -> Result<f64, ApiError> {
    let key = op.key.as_str();
    let value = op.value;
    let integer = match (entity.contains_key(IP), QuotaKind::from_key(key)) {
        (true, _) if key == CONNECTION_CREATION_RATE => Some((f64::from(i32::MAX), "an INT")),
        (false, Some(QuotaKind::Produce | QuotaKind::Fetch)) => Some((i64::MAX as f64, "a LONG")),
        (false, Some(QuotaKind::Request | QuotaKind::ControllerMutation)) => None,
        _ => return Err(invalid(format!("Invalid configuration key {key}"))),
    };
    // Kafka stores NaN.
    if value <= 0.0 || value.is_nan() {
        return Err(invalid(format!("Quota {key} must be greater than 0")));
    }
    match integer {
        Some((max, name)) if value > max => {
            Err(invalid(format!("Proposed value for {key} is too large for {name}.")))
        }
        Some(_) if value.fract() > 1e-6 => Err(invalid(format!("{key} cannot be a fractional value."))),
        _ => Ok(value),
    }
}

fn bytes_of(entity: &QuotaEntity) -> usize {
    ENTITY_BYTES + entity.values().flatten().map(String::len).sum::<usize>()
}

/// Prints the entity as Java does.
fn duplicate(entity: &QuotaEntity) -> ApiError {
    let entries = entity.iter().map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or("null")));
    let entries = entries.collect::<Vec<_>>().join(", ");
    invalid(format!("Ignoring duplicate entity ClientQuotaEntity(entries={{{entries}}})"))
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use klamm_settings::Settings;

    use super::*;
    use crate::image::MetadataImage;

    type Entity = &'static [(&'static str, &'static str)];
    const PRODUCE: &str = "producer_byte_rate";
    const ALICE: Entity = &[("user", "alice")];

    /// `None` removes a quota.
    fn entry(entity: Entity, ops: &[(&str, Option<f64>)]) -> EntryData {
        let part = |(kind, name): &(&str, &str)| EntityData {
            entity_type: (*kind).to_owned(),
            entity_name: Some((*name).to_owned()),
        };
        let op = |&(key, value): &(&str, Option<f64>)| OpData {
            key: key.to_owned(),
            value: value.unwrap_or(0.0),
            remove: value.is_none(),
        };
        EntryData { entity: entity.iter().map(part).collect(), ops: ops.iter().map(op).collect() }
    }

    fn record(entity: Entity, key: &str, value: Option<f64>) -> ClientQuotaRecord {
        let entity = entity.iter().map(|(kind, name)| ((*kind).to_owned(), Some((*name).to_owned())));
        ClientQuotaRecord::of(&entity.collect(), key, value)
    }

    /// The errors and the records, with `klamm.max.quota.bytes` for three entities.
    fn send(
        stored: &[ClientQuotaRecord],
        entries: Vec<EntryData>,
        validate_only: bool,
    ) -> (Vec<ApiError>, Vec<VersionedRecord>) {
        let mut image = MetadataImage::default();
        stored.iter().for_each(|record| image.client_quotas.replay(record));
        let limit = [("klamm.max.quota.bytes".to_owned(), "1900".to_owned())];
        let settings = Settings::dev(Path::new("/data"), 0, 0, &limit).expect("settings");
        let request = AlterClientQuotasRequest { entries, validate_only };
        let decision =
            decide(&View { image: &image, settings: &settings, log_reports: &Default::default() }, &request)
                .expect("one batch");
        let error = |entry: response::EntryData| ApiError {
            error: ErrorCode::from_code(entry.error_code),
            message: entry.error_message,
        };
        (decision.response.entries.into_iter().map(error).collect(), decision.records)
    }

    #[test]
    fn invalid_entities_and_values_get_kafkas_messages() {
        const RATE: &str = "connection_creation_rate";
        const ADDRESS: Entity = &[("ip", "::1")];
        let cases: [(Entity, &str, f64, &str); 14] = [
            (&[], PRODUCE, 1.0, "Invalid empty client quota entity"),
            (&[("group", "g")], PRODUCE, 1.0, "Unhandled client quota entity type: group"),
            (&[("user", "")], PRODUCE, 1.0, "Empty user not supported"),
            (
                &[("ip", "1.2.3.4"), ("user", "a")],
                RATE,
                1.0,
                "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId",
            ),
            (&[("ip", "1.2.3.400")], RATE, 1.0, "1.2.3.400 is not a valid IP or resolvable host."),
            (ALICE, "bytes", 1.0, "Invalid configuration key bytes"),
            (ALICE, RATE, 1.0, "Invalid configuration key connection_creation_rate"),
            (ADDRESS, PRODUCE, 1.0, "Invalid configuration key producer_byte_rate"),
            (ALICE, PRODUCE, 0.0, "Quota producer_byte_rate must be greater than 0"),
            (ALICE, "request_percentage", f64::NAN, "Quota request_percentage must be greater than 0"),
            (ALICE, PRODUCE, 1.5, "producer_byte_rate cannot be a fractional value."),
            (ALICE, PRODUCE, 1e19, "Proposed value for producer_byte_rate is too large for a LONG."),
            (ADDRESS, RATE, 3e9, "Proposed value for connection_creation_rate is too large for an INT."),
            (ADDRESS, RATE, 0.5, "connection_creation_rate cannot be a fractional value."),
        ];
        for (entity, key, value, expected) in cases {
            let outcome = send(&[], vec![entry(entity, &[(key, Some(value))])], false);
            assert_eq!(outcome, (vec![invalid(expected)], vec![]));
        }
        let twice = send(&[], vec![entry(ALICE, &[(PRODUCE, Some(1.0)), (PRODUCE, None)])], false);
        let expected = invalid("Ignoring duplicate entity ClientQuotaEntity(entries={user=alice})");
        assert_eq!(twice, (vec![expected], vec![]));
    }

    #[test]
    fn only_changes_become_records() {
        const FETCH: &str = "consumer_byte_rate";
        const TIME: &str = "request_percentage";
        const HOST: Entity = &[("ip", "gateway")];
        let stored = [
            record(ALICE, PRODUCE, Some(7.0)),
            record(ALICE, FETCH, Some(7.0)),
            record(HOST, CONNECTION_CREATION_RATE, Some(7.0)),
        ];
        let entries = vec![
            entry(ALICE, &[(PRODUCE, Some(7.0)), (FETCH, None), (TIME, Some(0.5)), ("unknown", None)]),
            entry(&[("user", "bob")], &[(PRODUCE, None)]),
            entry(HOST, &[(CONNECTION_CREATION_RATE, None)]),
        ];
        let accepted = vec![ApiError::bare(ErrorCode::None); 3];
        assert_eq!(send(&stored, entries.clone(), true), (accepted.clone(), vec![]));
        let changes = [
            record(ALICE, FETCH, None),
            record(ALICE, TIME, Some(0.5)),
            record(HOST, CONNECTION_CREATION_RATE, None),
        ];
        let changes = changes.map(|record| VersionedRecord::new(record, 0)).to_vec();
        assert_eq!(send(&stored, entries, false), (accepted, changes));
    }

    #[test]
    fn new_entities_above_the_limit_are_refused() {
        let entities: [Entity; 4] = [&[("user", "a")], &[("user", "b")], &[("user", "c")], ALICE];
        let entries = entities.map(|entity| entry(entity, &[(PRODUCE, Some(2.0))])).to_vec();
        let (errors, records) = send(&[record(ALICE, PRODUCE, Some(1.0))], entries, false);
        let errors: Vec<ErrorCode> = errors.into_iter().map(|error| error.error).collect();
        assert_eq!(errors, [ErrorCode::None, ErrorCode::None, ErrorCode::None, ErrorCode::PolicyViolation]);
        assert_eq!(records.len(), 3);
    }
}
