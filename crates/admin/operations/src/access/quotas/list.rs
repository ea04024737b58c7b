//! Reads, searches and sorts quotas.

use std::collections::BTreeMap;

use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::Operation;
use klamm_client_core::admin::quotas::{DescribedQuotas, NameFilter, describe_quotas};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::entity::QuotaEntity;
use super::units::{Quota, QuotaKey};
use crate::Result;
use crate::access::rights::needing;
use crate::brokers::ask;
use crate::page::{Page, Search, natural};

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct EntityQuotas {
    pub entity: QuotaEntity,
    /// The entity in words, such as `user alice, default client-id`.
    pub name: String,
    pub quotas: BTreeMap<QuotaKey, Quota>,
}

crate::list_query! {
    pub struct QuotaQuery sorted by QuotaSort {}
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum QuotaSort {
    #[default]
    Name,
    ProducerByteRate,
    ConsumerByteRate,
}

/// All quotas of the cluster, for [`list`].
///
/// # Errors
/// The caller may not describe the configs of the cluster.
pub async fn all(cluster: &Cluster) -> Result<Vec<EntityQuotas>> {
    let mut all = describe(cluster, &[]).await?;
    all.sort_by(|a, b| natural(&a.name, &b.name));
    Ok(all)
}

pub fn list(all: &[EntityQuotas], query: &QuotaQuery) -> Page<EntityQuotas> {
    let search = Search::new(&query.search);
    let value = |item: &EntityQuotas, key| item.quotas.get(&key).map_or(f64::INFINITY, |quota| quota.value);
    let found = all.iter().filter(|item| search.matches(&[&item.name]));
    let page = query.window().page(found, |a, b| match query.sort {
        QuotaSort::Name => natural(&a.name, &b.name),
        QuotaSort::ProducerByteRate => value(a, QuotaKey::Produce).total_cmp(&value(b, QuotaKey::Produce)),
        QuotaSort::ConsumerByteRate => value(a, QuotaKey::Consume).total_cmp(&value(b, QuotaKey::Consume)),
    });
    page.map(EntityQuotas::clone)
}

pub async fn of_entity(cluster: &Cluster, entity: &QuotaEntity) -> Result<BTreeMap<QuotaKey, Quota>> {
    let filters =
        entity.parts().map(|(kind, name)| (kind, name.map_or(NameFilter::Default, NameFilter::Exactly)));
    Ok(describe(cluster, &filters.collect::<Vec<_>>())
        .await?
        .into_iter()
        .flat_map(|item| item.quotas)
        .collect())
}

async fn describe(cluster: &Cluster, filters: &[(&str, NameFilter<'_>)]) -> Result<Vec<EntityQuotas>> {
    let described = ask::any(cluster, || describe_quotas(cluster, filters)).await;
    Ok(described
        .map_err(needing(Operation::DescribeConfigs, "cannot list the quotas"))?
        .iter()
        .map(read)
        .collect())
}

fn read(described: &DescribedQuotas) -> EntityQuotas {
    let quotas = described.values.iter().filter_map(|value| {
        let key: QuotaKey = value.key.parse().ok()?;
        Some((key, key.quota(value.value)))
    });
    let entity = QuotaEntity::of(described);
    EntityQuotas { name: entity.to_string(), entity, quotas: quotas.collect() }
}
