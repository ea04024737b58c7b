//! UpdateFeatures (key 57), versions 0-2: finalizes levels of features, all that are named or none.
//!
//! | version | adds |
//! |---|---|
//! | 1 | safe and unsafe downgrades (none in version 0), validate_only |
//! | 2 | removes the results of single features |

use klamm_metadata::ApiError;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::update_features::UpdatableFeatureResult;
use klamm_wire::{ApiKey, UpdateFeaturesRequest, UpdateFeaturesResponse};

use crate::MetadataManager;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::UpdateFeatures,
    versions: 0..=2,
    owner: Owner::Controller,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Cluster,
    handler: handler! {
        metadata, |context, request| handle(metadata, context, request).await,
        denied: |error| refuse(error)
    },
};

pub async fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: UpdateFeaturesRequest,
) -> UpdateFeaturesResponse {
    match metadata.controller.update_features(&request, context.now).await {
        Ok(_) => accept(&request, context.api_version),
        Err(error) => refuse(error),
    }
}

fn accept(request: &UpdateFeaturesRequest, version: i16) -> UpdateFeaturesResponse {
    let mut response = UpdateFeaturesResponse { error_message: None, ..UpdateFeaturesResponse::default() };
    if version <= 1 {
        let result = |feature: &String| UpdatableFeatureResult {
            feature: feature.clone(),
            error_code: 0,
            error_message: Some("NONE".to_owned()),
        };
        response.results = request.feature_updates.iter().map(|update| result(&update.feature)).collect();
    }
    response
}

fn refuse(error: ApiError) -> UpdateFeaturesResponse {
    UpdateFeaturesResponse {
        error_code: error.error.code(),
        error_message: error.message,
        ..UpdateFeaturesResponse::default()
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::ErrorCode;
    use klamm_wire::update_features::FeatureUpdateKey;

    use super::*;

    #[test]
    fn old_versions_have_a_result_for_each_feature() {
        let update = FeatureUpdateKey { feature: "f".to_owned(), ..FeatureUpdateKey::default() };
        let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
        for (version, results) in [(0, 1), (1, 1), (2, 0)] {
            let response = accept(&request, version);
            assert_eq!((response.results.len(), response.error_message), (results, None));
        }
        let refused = refuse(ApiError::new(ErrorCode::InvalidUpdateVersion, "why"));
        assert_eq!((refused.error_code, refused.results.len()), (95, 0));
    }
}
