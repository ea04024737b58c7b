//! ApiVersions (key 18), versions 0-5.
//!
//! | version | adds |
//! |---|---|
//! | 3 | client software, features; flexible, but the response's header stays at version 0 |
//! | 4 | features with minimum 0 are listed (KAFKA-17492) |
//! | 5 | the cluster and node that the client believes to talk to (KIP-1242) |
//!
//! The response to an unknown version is in version 0, with UNSUPPORTED_VERSION and the versions of this API. The pipeline
//! sends it, because it cannot decode the body.

use std::sync::OnceLock;

use klamm_base::ErrorCode;
use klamm_metadata::feature::KRAFT_VERSION;
use klamm_node_admin::telemetry::{Telemetry, note_software};
use klamm_node_host::Common;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::image::ImageView;
use klamm_node_host::request::{ListenerRole, RequestContext};
use klamm_node_quorum::MetadataManager;
use klamm_wire::api_versions::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use klamm_wire::{ApiKey, ApiVersionsRequest, ApiVersionsResponse};

use crate::api::{AnyApi, TABLE};
use crate::broker::Broker;

pub static API: Api<Broker> = Api {
    key: ApiKey::ApiVersions,
    versions: 0..=5,
    owner: Owner::Node,
    listeners: Listeners::BOTH,
    authorization: Authorization::None,
    cost: Cost::Request,
    handler: handler!(broker, |context, request| handle(
        &broker.metadata,
        &broker.telemetry,
        context,
        request
    )),
};

/// First version with the client's software and with features.
const FEATURES: i16 = 3;

/// Versions of forwarded requests since Kafka 3.9, with the first metadata.version of their release: 4.0, 4.1 and 4.2.
const NEWER_VERSIONS: [(ApiKey, i16, i16); 3] = [
    (ApiKey::UpdateFeatures, 2, 22),
    (ApiKey::AlterPartitionReassignments, 1, 26),
    (ApiKey::AddRaftVoter, 1, 28),
];

pub fn handle(
    metadata: &MetadataManager,
    telemetry: &Telemetry,
    context: &RequestContext,
    request: ApiVersionsRequest,
) -> ApiVersionsResponse {
    if let Err(error) = check(&metadata.common, context, &request) {
        return ApiVersionsResponse { error_code: error.code(), ..ApiVersionsResponse::default() };
    }
    let mut api_keys = advertised(context.connection.role);
    let image = metadata.common.image.get();
    if context.connection.role == ListenerRole::Broker {
        limit_to_controllers(&mut api_keys, &image);
        offer_telemetry(&mut api_keys, &metadata.common, telemetry, context, &request);
    }
    if context.api_version < FEATURES {
        return ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() };
    }
    ApiVersionsResponse {
        api_keys,
        supported_features: supported_features(context.api_version),
        finalized_features_epoch: image.provenance.last_contained_offset,
        finalized_features: finalized_features(metadata, &image),
        ..ApiVersionsResponse::default()
    }
}

/// Response to an unknown version, to be encoded in version 0.
pub fn unsupported() -> ApiVersionsResponse {
    ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion.code(),
        api_keys: vec![row(&API, ListenerRole::Broker)],
        ..ApiVersionsResponse::default()
    }
}

fn check(common: &Common, context: &RequestContext, request: &ApiVersionsRequest) -> Result<(), ErrorCode> {
    if context.api_version >= FEATURES {
        let valid =
            is_software(&request.client_software_name) && is_software(&request.client_software_version);
        if !valid {
            return Err(ErrorCode::InvalidRequest);
        }
    }
    match (&request.cluster_id, request.node_id) {
        (None, -1) => Ok(()),
        (None, _) | (Some(_), -1) => Err(ErrorCode::InvalidRequest),
        // A controller's listener does not compare the ids.
        _ if context.connection.role == ListenerRole::Controller => Ok(()),
        (Some(cluster_id), node_id) if *cluster_id == common.cluster_id && node_id == common.node_id => {
            Ok(())
        }
        (Some(_), _) => Err(ErrorCode::RebootstrapRequired),
    }
}

/// Letters, digits, dashes and dots, beginning and ending with a letter or digit (KIP-511).
fn is_software(text: &str) -> bool {
    let is_edge = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = text.as_bytes();
    is_edge(bytes.first())
        && is_edge(bytes.last())
        && bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
}

fn advertised(role: ListenerRole) -> Vec<ApiVersion> {
    static ROWS: [OnceLock<Vec<ApiVersion>>; 2] = [OnceLock::new(), OnceLock::new()];
    let rows = || TABLE.iter().filter(|api| api.listeners.serve(role)).map(|api| row(api, role)).collect();
    ROWS[usize::from(role == ListenerRole::Broker)].get_or_init(rows).clone()
}

/// As in Kafka, the APIs for telemetry are only listed if the broker wants metrics; they are always answered.
fn offer_telemetry(
    rows: &mut Vec<ApiVersion>,
    common: &Common,
    telemetry: &Telemetry,
    context: &RequestContext,
    request: &ApiVersionsRequest,
) {
    if !telemetry.is_advertised(&common.settings().observing.telemetry) {
        let hidden = [ApiKey::GetTelemetrySubscriptions.key(), ApiKey::PushTelemetry.key()];
        rows.retain(|row| !hidden.contains(&row.api_key));
    } else if context.api_version >= FEATURES {
        note_software(context, &request.client_software_name, &request.client_software_version);
    }
}

/// Removes the versions of forwarded requests that some controller lacks. Its highest metadata.version shows its release.
fn limit_to_controllers(rows: &mut [ApiVersion], image: &ImageView) {
    let levels =
        image.cluster.controllers().filter_map(|it| Some(it.supported_features.get("metadata.version")?.1));
    let oldest = levels.min().unwrap_or(i16::MAX);
    for (key, version, _) in NEWER_VERSIONS.into_iter().filter(|(_, _, level)| oldest < *level) {
        rows.iter_mut().filter(|row| row.api_key == key.key()).for_each(|row| row.max_version = version - 1);
    }
}

fn row(api: &AnyApi, role: ListenerRole) -> ApiVersion {
    // Without version 0 of Produce, librdkafka assumes that the broker does not support compression (KAFKA-18659).
    let from_zero = api.key == ApiKey::Produce && role == ListenerRole::Broker;
    ApiVersion {
        api_key: api.key.key(),
        min_version: if from_zero { 0 } else { *api.versions.start() },
        max_version: *api.versions.end(),
    }
}

/// Finalized features of the image, and kraft.version. Features at level 0 are left out.
fn finalized_features(metadata: &MetadataManager, image: &ImageView) -> Vec<FinalizedFeatureKey> {
    let mut levels = image.features.finalized();
    levels.insert(KRAFT_VERSION.name, metadata.raft.kraft_version());
    let told = levels.into_iter().filter(|(_, level)| *level != 0);
    told.map(|(name, level)| FinalizedFeatureKey {
        name: name.to_owned(),
        max_version_level: level,
        min_version_level: level,
    })
    .collect()
}

fn supported_features(api_version: i16) -> Vec<SupportedFeatureKey> {
    klamm_metadata::feature::supported_features()
        .into_iter()
        .filter(|(_, (min, _))| api_version >= 4 || *min > 0)
        .map(|(name, (min_version, max_version))| SupportedFeatureKey {
            name: name.to_owned(),
            min_version,
            max_version,
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn software_names_are_plain() {
        for good in ["apache-kafka-java", "4.4.0", "a", "librdkafka", "2.15.0-dev"] {
            assert!(is_software(good), "{good}");
        }
        for bad in ["", "-a", "a-", "a b", "a/b", "ä"] {
            assert!(!is_software(bad), "{bad}");
        }
    }

    #[test]
    fn produce_begins_at_zero_for_brokers_only() {
        let produce = |role| advertised(role).into_iter().find(|row| row.api_key == 0);
        assert_eq!(
            produce(ListenerRole::Broker).map(|row| (row.min_version, row.max_version)),
            Some((0, 13))
        );
        assert_eq!(produce(ListenerRole::Controller), None);
    }
}
