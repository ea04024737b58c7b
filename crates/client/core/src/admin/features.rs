//! Features of a cluster (Kafka: `KafkaAdminClient.describeFeatures`, `updateFeatures`).

use std::collections::BTreeMap;

use klamm_wire::update_features::FeatureUpdateKey;
use klamm_wire::{ApiVersionsRequest, UpdateFeaturesRequest};

use crate::{ClientFault, Cluster, Role};

/// What one node supports, and what the cluster has finalized.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Features {
    /// Lowest and highest level by feature.
    pub supported: BTreeMap<String, (i16, i16)>,
    pub finalized: BTreeMap<String, i16>,
    /// `None` when the node does not know it.
    pub epoch: Option<i64>,
}

/// Which changes of a level are allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpgradeType {
    Upgrade = 1,
    /// Down to a level that loses no metadata.
    SafeDowngrade = 2,
    UnsafeDowngrade = 3,
}

/// Describes the features of a node; `None`: of any broker, or of the active controller.
///
/// # Errors
/// [`ClientFault`]
pub async fn describe_features(cluster: &Cluster, node_id: Option<i32>) -> Result<Features, ClientFault> {
    let request = ApiVersionsRequest {
        client_software_name: "klamm".to_owned(),
        client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
        ..ApiVersionsRequest::default()
    };
    let response = match node_id {
        Some(node_id) => cluster.send_to_node(node_id, &request).await?,
        None if cluster.options().role == Role::Controllers => {
            cluster.send_to_controller(&request, |response| response.error_code).await?
        }
        None => cluster.send_to_any(&request).await?,
    };
    ClientFault::check(response.error_code, None)?;
    let supported = response.supported_features.into_iter();
    let finalized = response.finalized_features.into_iter();
    Ok(Features {
        supported: supported.map(|it| (it.name, (it.min_version, it.max_version))).collect(),
        finalized: finalized.map(|it| (it.name, it.max_version_level)).collect(),
        epoch: Some(response.finalized_features_epoch).filter(|epoch| *epoch >= 0),
    })
}

/// Finalizes levels of features: all of them or none.
///
/// # Errors
/// [`ClientFault`]
pub async fn update_features(
    cluster: &Cluster,
    updates: &BTreeMap<String, (i16, UpgradeType)>,
    validate_only: bool,
) -> Result<(), ClientFault> {
    let timeout_ms = cluster.options().connection.request_timeout.as_millis();
    let update = |(feature, (level, kind)): (&String, &(i16, UpgradeType))| FeatureUpdateKey {
        feature: feature.clone(),
        max_version_level: *level,
        upgrade_type: *kind as i8,
        ..FeatureUpdateKey::default()
    };
    let request = UpdateFeaturesRequest {
        timeout_ms: i32::try_from(timeout_ms).unwrap_or(i32::MAX),
        feature_updates: updates.iter().map(update).collect(),
        validate_only,
    };
    let response = cluster.send_to_quorum(&request, |response| response.error_code).await?;
    ClientFault::check(response.error_code, response.error_message)?;
    // Before version 2, each feature has its own result.
    response
        .results
        .into_iter()
        .try_for_each(|result| ClientFault::check(result.error_code, result.error_message))
}
