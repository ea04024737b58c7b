//! Changes of settings and quotas.

use klamm_audit::{Activity, Resource};
use klamm_base::ErrorCode;
use klamm_metadata::image::ConfigResourceType;
use klamm_node_host::api::Description;
use klamm_node_host::audit::change::settings;
use klamm_wire::{AlterClientQuotasRequest, AlterConfigsRequest, IncrementalAlterConfigsRequest};
use serde_json::{Map, Value};

use super::listed;

/// The operations of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

fn owner(of: ConfigResourceType, name: &str) -> Resource {
    match of {
        ConfigResourceType::Topic => Resource::new("topic", name),
        ConfigResourceType::Group => Resource::new("group", name),
        ConfigResourceType::Broker if name.is_empty() => Resource::cluster(),
        ConfigResourceType::Broker => Resource::new("node", name),
        ConfigResourceType::BrokerLogger => Resource::new("loggers", name),
        ConfigResourceType::ClientMetrics => Resource::new("client_metrics", name),
        ConfigResourceType::Other(_) => Resource::new("unknown", name),
    }
}

pub static REPLACE: Description<AlterConfigsRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        for asked in request.resources.iter().filter(|_| !request.validate_only) {
            let of = ConfigResourceType::from_id(asked.resource_type);
            let values = asked.configs.iter().map(|config| (&*config.name, config.value.as_deref()));
            let resource = owner(of, &asked.resource_name).with("settings", settings(of, values));
            resources.add_at(
                &asked.resource_name,
                asked.resource_type.into(),
                resource.with("removes_others", true),
            )?;
        }
        Ok(())
    },
    results: |response, resources| {
        for result in &response.responses {
            resources.result(&result.resource_name, result.resource_type.into(), result.error_code);
        }
    },
};

pub static ALTER: Description<IncrementalAlterConfigsRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        for asked in request.resources.iter().filter(|_| !request.validate_only) {
            let of = ConfigResourceType::from_id(asked.resource_type);
            let with =
                |operation| asked.configs.iter().filter(move |config| config.config_operation == operation);
            let values = |operation| settings(of, with(operation).map(|it| (&*it.name, it.value.as_deref())));
            let resource = owner(of, &asked.resource_name)
                .with("settings", values(SET))
                .with("removed", listed(with(DELETE).map(|config| config.name.clone())))
                .with("appended", values(APPEND))
                .with("subtracted", values(SUBTRACT));
            resources.add_at(&asked.resource_name, asked.resource_type.into(), resource)?;
        }
        Ok(())
    },
    results: |response, resources| {
        for result in &response.responses {
            resources.result(&result.resource_name, result.resource_type.into(), result.error_code);
        }
    },
};

pub static ALTER_QUOTAS: Description<AlterClientQuotasRequest> = Description {
    activity: Activity::Update,
    resources: |request, _, _, resources| {
        for entry in request.entries.iter().filter(|_| !request.validate_only) {
            let name = entity(entry.entity.iter().map(|it| (&it.entity_type, &it.entity_name)));
            let set =
                entry.ops.iter().filter(|it| !it.remove).map(|it| (it.key.clone(), Value::from(it.value)));
            let resource = Resource::new("quota", name)
                .with("settings", Some(Map::from_iter(set)).filter(|set| !set.is_empty()))
                .with("removed", listed(entry.ops.iter().filter(|it| it.remove).map(|it| it.key.clone())));
            resources.add(resource)?;
        }
        Ok(())
    },
    results: |response, resources| {
        for entry in &response.entries {
            let name = entity(entry.entity.iter().map(|it| (&it.entity_type, &it.entity_name)));
            // The response has only the error of a repeated entity, although its first entry is applied.
            if resources.count(&name, 0) > 1 && entry.error_code == ErrorCode::InvalidRequest.code() {
                resources.result(&name, 0, ErrorCode::None.code());
            }
            resources.result(&name, 0, entry.error_code);
        }
    },
};

/// Such as `client-id=app,user=<default>`. A response may have the parts in another order than its request.
fn entity<'a>(parts: impl Iterator<Item = (&'a String, &'a Option<String>)>) -> String {
    let mut parts = Vec::from_iter(
        parts.map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or("<default>"))),
    );
    parts.sort();
    parts.join(",")
}
