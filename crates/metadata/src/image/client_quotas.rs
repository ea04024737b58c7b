//! Client quotas. Kafka: `ClientQuotasImage`.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::SharedMap;
use crate::record::VersionedRecord;
use crate::records::ClientQuotaRecord;
use crate::records::quota::EntityData;

/// Entity of a client quota: names by type, where `None` is the type's default.
pub type QuotaEntity = BTreeMap<String, Option<String>>;

/// Client quotas: for each entity, values by key.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClientQuotasImage {
    by_entity: SharedMap<QuotaEntity, Arc<BTreeMap<String, f64>>>,
}

impl ClientQuotasImage {
    /// The quotas of exactly this entity.
    pub fn get(&self, entity: &QuotaEntity) -> Option<&Arc<BTreeMap<String, f64>>> {
        self.by_entity.get(entity)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&QuotaEntity, &Arc<BTreeMap<String, f64>>)> {
        self.by_entity.iter()
    }

    pub(crate) fn replay(&mut self, record: &ClientQuotaRecord) {
        let entity: QuotaEntity =
            record.entity.iter().map(|part| (part.entity_type.clone(), part.entity_name.clone())).collect();
        let mut quotas = self.by_entity.get(&entity).map(|quotas| (**quotas).clone()).unwrap_or_default();
        match record.remove {
            true => quotas.remove(&record.key),
            false => quotas.insert(record.key.clone(), record.value),
        };
        if quotas.is_empty() {
            self.by_entity.remove_mut(&entity);
        } else {
            self.by_entity.insert_mut(entity, Arc::new(quotas));
        }
    }

    pub(crate) fn write(&self, out: &mut impl FnMut(VersionedRecord)) {
        for (entity, quotas) in self.iter() {
            for (key, &value) in quotas.iter() {
                out(VersionedRecord::new(ClientQuotaRecord::of(entity, key, Some(value)), 0));
            }
        }
    }
}

impl ClientQuotaRecord {
    /// Sets a quota of an entity, or removes it when `value` is `None`.
    pub(crate) fn of(entity: &QuotaEntity, key: &str, value: Option<f64>) -> ClientQuotaRecord {
        let part = |(entity_type, entity_name): (&String, &Option<String>)| EntityData {
            entity_type: entity_type.clone(),
            entity_name: entity_name.clone(),
        };
        ClientQuotaRecord {
            entity: entity.iter().map(part).collect(),
            key: key.to_owned(),
            value: value.unwrap_or_default(),
            remove: value.is_none(),
        }
    }
}
