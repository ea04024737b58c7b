//! Stores and deletes SCRAM credentials. Kafka: `ScramControlManager`, KIP-554.

use std::collections::BTreeMap;

use klamm_base::ErrorCode;
use klamm_wire::alter_user_scram_credentials::{
    AlterUserScramCredentialsResult, RestoredKeys, ScramCredentialDeletion, ScramCredentialUpsertion,
};
use klamm_wire::{AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse};

use crate::controller::decision::{ApiError, Decision, check_fits_one_batch};
use crate::controller::view::View;
use crate::record::VersionedRecord;
use crate::records::{RemoveUserScramCredentialRecord, UserScramCredentialRecord};
use klamm_security::sasl::scram::{Hash as Mechanism, ITERATIONS_MAX, ITERATIONS_MIN};

/// Changes at most one credential of each user.
pub(in crate::controller) fn decide(
    view: &View<'_>,
    request: &AlterUserScramCredentialsRequest,
) -> Result<Decision<AlterUserScramCredentialsResponse>, ApiError> {
    let deletions = request.deletions.iter().map(|deletion| (&deletion.name, delete(view, deletion)));
    let upsertions = request.upsertions.iter().map(|upsertion| (&upsertion.name, upsert(upsertion)));
    let mut by_user: BTreeMap<&String, Result<VersionedRecord, ApiError>> = BTreeMap::new();
    for (name, changed) in deletions.chain(upsertions) {
        let changed = match by_user.get(name) {
            // The response has the first error of each user.
            Some(Err(_)) => continue,
            Some(Ok(_)) => {
                let message = "A user credential cannot be altered twice in the same request";
                Err(ApiError::new(ErrorCode::DuplicateResource, message))
            }
            None if !view.metadata_version().is_scram_supported() => {
                let message = "The current metadata.version does not support SCRAM";
                Err(ApiError::new(ErrorCode::UnsupportedVersion, message))
            }
            None => changed,
        };
        by_user.insert(name, changed);
    }
    let mut records = Vec::new();
    let mut results = Vec::new();
    for (user, changed) in by_user {
        let error = match changed {
            Ok(record) => {
                records.push(record);
                ApiError::bare(ErrorCode::None)
            }
            Err(error) => error,
        };
        results.push(AlterUserScramCredentialsResult {
            user: user.clone(),
            error_code: error.error.code(),
            error_message: error.message,
        });
    }
    check_fits_one_batch(&records)?;
    let response = AlterUserScramCredentialsResponse { results, ..Default::default() };
    Ok(Decision::atomic(records, response))
}

fn mechanism(user: &str, id: i8) -> Result<Mechanism, ApiError> {
    if user.is_empty() {
        return Err(ApiError::new(ErrorCode::UnacceptableCredential, "Username must not be empty"));
    }
    Mechanism::from_id(id)
        .ok_or_else(|| ApiError::new(ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism"))
}

fn delete(view: &View<'_>, deletion: &ScramCredentialDeletion) -> Result<VersionedRecord, ApiError> {
    let ScramCredentialDeletion { name, mechanism: id } = deletion;
    mechanism(name, *id)?;
    if view.image.scram.get(*id, name).is_none() {
        let message = "Attempt to delete a user credential that does not exist";
        return Err(ApiError::new(ErrorCode::ResourceNotFound, message));
    }
    let record = RemoveUserScramCredentialRecord { name: name.clone(), mechanism: *id };
    Ok(VersionedRecord::new(record, 0))
}

fn upsert(upsertion: &ScramCredentialUpsertion) -> Result<VersionedRecord, ApiError> {
    let ScramCredentialUpsertion { name, mechanism: id, iterations, salt, salted_password, klamm_restore } =
        upsertion;
    let mechanism = mechanism(name, *id)?;
    let unacceptable = |message| ApiError::new(ErrorCode::UnacceptableCredential, message);
    match *iterations {
        ..ITERATIONS_MIN => return Err(unacceptable("Too few iterations")),
        ITERATIONS_MIN..=ITERATIONS_MAX => {}
        _ => return Err(unacceptable("Too many iterations")),
    }
    let keys = if *klamm_restore == RestoredKeys::default() {
        mechanism.keys(salted_password)
    } else {
        let RestoredKeys { stored_key, server_key } = klamm_restore.clone();
        let length = mechanism.key_bytes();
        if !salted_password.is_empty() || stored_key.len() != length || server_key.len() != length {
            return Err(unacceptable("Restored keys need the length of the hash and an empty password"));
        }
        Some((stored_key, server_key))
    };
    let (stored_key, server_key) = keys.ok_or_else(|| ApiError::bare(ErrorCode::UnknownServerError))?;
    let record = UserScramCredentialRecord {
        name: name.clone(),
        mechanism: *id,
        salt: salt.clone(),
        stored_key,
        server_key,
        iterations: *iterations,
    };
    Ok(VersionedRecord::new(record, 0))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use bytes::Bytes;
    use klamm_settings::Settings;

    use super::*;
    use crate::image::MetadataImage;
    use crate::records::FeatureLevelRecord;

    /// Errors by user, and number of records.
    fn decided(
        image: &MetadataImage,
        deletions: &[(&str, i8)],
        upsertions: &[(&str, i32)],
    ) -> (Vec<(String, ErrorCode)>, usize) {
        let deletion =
            |&(name, mechanism): &(&str, i8)| ScramCredentialDeletion { name: name.to_owned(), mechanism };
        let upsertion = |&(name, iterations): &(&str, i32)| ScramCredentialUpsertion {
            name: name.to_owned(),
            mechanism: Mechanism::Sha256 as i8,
            iterations,
            salt: Bytes::from_static(b"salt"),
            salted_password: Bytes::from_static(b"password"),
            ..Default::default()
        };
        let request = AlterUserScramCredentialsRequest {
            deletions: deletions.iter().map(deletion).collect(),
            upsertions: upsertions.iter().map(upsertion).collect(),
        };
        let settings = Settings::dev(Path::new("/data"), 0, 0, &[]).expect("settings");
        let decision =
            decide(&View { image, settings: &settings, log_reports: &Default::default() }, &request)
                .expect("one batch");
        let results = decision.response.results.into_iter();
        let errors = results.map(|result| (result.user, ErrorCode::from_code(result.error_code)));
        (errors.collect(), decision.records.len())
    }

    #[test]
    fn restored_keys_give_the_same_record_as_their_password() {
        let empty = ScramCredentialUpsertion {
            name: "alice".to_owned(),
            mechanism: 1,
            iterations: 4_096,
            ..Default::default()
        };
        let password = Bytes::from_static(b"password");
        let (stored_key, server_key) = Mechanism::Sha256.keys(&password).expect("not empty");
        let restored = ScramCredentialUpsertion {
            klamm_restore: RestoredKeys { stored_key, server_key },
            ..empty.clone()
        };
        let original = ScramCredentialUpsertion { salted_password: password.clone(), ..empty.clone() };
        assert_eq!(upsert(&restored).expect("valid"), upsert(&original).expect("valid"));
        assert!(upsert(&empty).is_err());
        assert!(upsert(&ScramCredentialUpsertion { mechanism: 2, ..restored.clone() }).is_err());
        assert!(upsert(&ScramCredentialUpsertion { salted_password: password, ..restored }).is_err());
    }

    #[test]
    fn each_user_is_changed_once_or_has_an_error() {
        let mut image = MetadataImage::default();
        let level = FeatureLevelRecord {
            name: "metadata.version".to_owned(),
            feature_level: crate::MetadataVersion::LATEST.level(),
        };
        image.features.replay(&level).expect("a known level");
        let (errors, records) = decided(
            &image,
            &[("gone", 1), ("twice", 3)],
            &[("new", 4_096), ("few", 4_095), ("many", 16_385), ("new", 4_096)],
        );
        let expected = [
            ("few", ErrorCode::UnacceptableCredential),
            ("gone", ErrorCode::ResourceNotFound),
            ("many", ErrorCode::UnacceptableCredential),
            ("new", ErrorCode::DuplicateResource),
            ("twice", ErrorCode::UnsupportedSaslMechanism),
        ];
        assert_eq!((errors, records), (expected.map(|(user, error)| (user.to_owned(), error)).into(), 0));
        assert_eq!(decided(&image, &[], &[("new", 4_096)]), (vec![("new".to_owned(), ErrorCode::None)], 1));
    }
}
