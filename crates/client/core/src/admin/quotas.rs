//! Quotas of users, clients and addresses (Kafka: `KafkaAdminClient.describeClientQuotas`, `alterClientQuotas`).

use klamm_wire::alter_client_quotas::request::EntryData;
pub use klamm_wire::alter_client_quotas::request::{EntityData, OpData};
use klamm_wire::describe_client_quotas::ComponentData;
pub use klamm_wire::describe_client_quotas::EntryData as DescribedQuotas;
use klamm_wire::{AlterClientQuotasRequest, DescribeClientQuotasRequest};

use crate::{ClientFault, Cluster};

/// Which entities of a type are described.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameFilter<'a> {
    Exactly(&'a str),
    Default,
    Any,
}

/// The quotas of the entities that have exactly these types (`user`, `client-id`, `ip`); without a filter, of all entities.
///
/// # Errors
/// [`ClientFault`]
pub async fn describe_quotas(
    cluster: &Cluster,
    filters: &[(&str, NameFilter<'_>)],
) -> Result<Vec<DescribedQuotas>, ClientFault> {
    let components = filters.iter().map(component).collect();
    let request = DescribeClientQuotasRequest { components, strict: !filters.is_empty() };
    let response = cluster.send_to_any(&request).await?;
    ClientFault::check(response.error_code, response.error_message)?;
    Ok(response.entries.unwrap_or_default())
}

fn component((entity_type, filter): &(&str, NameFilter<'_>)) -> ComponentData {
    let (match_type, name) = match filter {
        NameFilter::Exactly(name) => (0, Some((*name).to_owned())),
        NameFilter::Default => (1, None),
        NameFilter::Any => (2, None),
    };
    ComponentData { entity_type: (*entity_type).to_owned(), match_type, r#match: name }
}

/// Sets and removes quotas of one entity.
///
/// # Errors
/// [`ClientFault`]
pub async fn alter_quotas(
    cluster: &Cluster,
    entity: Vec<EntityData>,
    ops: Vec<OpData>,
    validate_only: bool,
) -> Result<(), ClientFault> {
    let request = AlterClientQuotasRequest { entries: vec![EntryData { entity, ops }], validate_only };
    let response = cluster.send_to_controller(&request, |response| {
        response.entries.first().map_or(0, |entry| entry.error_code)
    });
    let mut entries = response.await?.entries.into_iter();
    entries.try_for_each(|entry| ClientFault::check(entry.error_code, entry.error_message))
}
