//! DescribeClientQuotas (key 48), versions 0-1: quotas in the metadata that another broker has set (KIP-546). This node
//! does not enforce them. Kafka: `ClientQuotasImage.describe`.

use std::collections::BTreeMap;

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_metadata::image::QuotaEntity;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::describe_client_quotas::{ComponentData, EntityData, EntryData, ValueData};
use klamm_wire::{ApiKey, DescribeClientQuotasRequest, DescribeClientQuotasResponse};

use super::invalid_request;

pub static API: Api<Common> = Api {
    key: ApiKey::DescribeClientQuotas,
    versions: 0..=1,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    authorization: Authorization::Cluster(Operation::DescribeConfigs),
    cost: Cost::Request,
    handler: handler! {
        common, |_, request| handle(common, request),
        denied: |error| refuse(error)
    },
};

/// Condition on one part of an entity.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Match {
    /// This name; `None` is the default of the type.
    Exact(Option<String>),
    Any,
}

pub fn handle(common: &Common, request: DescribeClientQuotasRequest) -> DescribeClientQuotasResponse {
    let filter = match filter(request.components) {
        Ok(filter) => filter,
        Err(error) => return refuse(error),
    };
    let image = common.image.get();
    let found = image.client_quotas.iter().filter(|(entity, _)| matches(entity, &filter, request.strict));
    let entries = found.map(|(entity, quotas)| entry(entity, quotas)).collect();
    // Kafka sends an empty message when there is no error.
    let error_message = Some(String::new());
    DescribeClientQuotasResponse {
        error_message,
        entries: Some(entries),
        ..DescribeClientQuotasResponse::default()
    }
}

fn refuse(error: ApiError) -> DescribeClientQuotasResponse {
    DescribeClientQuotasResponse {
        error_code: error.error.code(),
        error_message: error.message,
        entries: None,
        ..DescribeClientQuotasResponse::default()
    }
}

fn filter(components: Vec<ComponentData>) -> Result<BTreeMap<String, Match>, ApiError> {
    let mut filter = BTreeMap::new();
    for ComponentData { entity_type, match_type, r#match } in components {
        if entity_type.is_empty() {
            return Err(invalid_request("Invalid empty entity type."));
        }
        if filter.contains_key(&entity_type) {
            let message = format!("Entity type {entity_type} cannot appear more than once in the filter.");
            return Err(invalid_request(message));
        }
        if !matches!(entity_type.as_str(), "ip" | "user" | "client-id") {
            let message = format!("Unsupported entity type {entity_type}");
            return Err(ApiError::new(ErrorCode::UnsupportedVersion, message));
        }
        let wanted = match (match_type, r#match) {
            (0, Some(name)) => Match::Exact(Some(name)),
            (0, None) => {
                return Err(invalid_request(
                    "Request specified MATCH_TYPE_EXACT, but set match string to null.",
                ));
            }
            (1, None) => Match::Exact(None),
            (1, Some(_)) => {
                return Err(invalid_request(
                    "Request specified MATCH_TYPE_DEFAULT, but also specified a match string.",
                ));
            }
            (2, None) => Match::Any,
            (2, Some(_)) => {
                return Err(invalid_request(
                    "Request specified MATCH_TYPE_SPECIFIED, but also specified a match string.",
                ));
            }
            (other, _) => return Err(invalid_request(format!("Unknown match type {other}"))),
        };
        filter.insert(entity_type, wanted);
    }
    if filter.contains_key("ip") && filter.len() > 1 {
        return Err(invalid_request(
            "Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.",
        ));
    }
    Ok(filter)
}

/// Whether the entity matches the filter. With `strict`, it must have no other parts, so an empty filter matches nothing.
fn matches(entity: &QuotaEntity, filter: &BTreeMap<String, Match>, strict: bool) -> bool {
    let is_wanted = |(entity_type, wanted): (&String, &Match)| match (entity.get(entity_type), wanted) {
        (None, _) => false,
        (Some(_), Match::Any) => true,
        (Some(name), Match::Exact(wanted)) => name == wanted,
    };
    filter.iter().all(is_wanted) && (!strict || entity.len() == filter.len())
}

fn entry(entity: &QuotaEntity, quotas: &BTreeMap<String, f64>) -> EntryData {
    let part = |(entity_type, entity_name): (&String, &Option<String>)| EntityData {
        entity_type: entity_type.clone(),
        entity_name: entity_name.clone(),
    };
    let value = |(key, value): (&String, &f64)| ValueData { key: key.clone(), value: *value };
    EntryData { entity: entity.iter().map(part).collect(), values: quotas.iter().map(value).collect() }
}
