//! Client quotas. Kafka: `ClientQuotasImage`.

use core::net::IpAddr;
use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_security::quota::{
    CLIENT_ID, CONNECTION_CREATION_RATE, IP, Limits, Name, QuotaKind, USER, parse_address,
};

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

    /// Whether one is an unchanged copy of the other. Does not compare the quotas.
    pub fn is_same_as(&self, other: &ClientQuotasImage) -> bool {
        self.by_entity.ptr_eq(&other.by_entity)
    }

    /// The quotas of one kind for users and client ids.
    pub fn limits(&self, kind: QuotaKind) -> Limits {
        let mut limits = Limits::default();
        for (entity, quotas) in self.iter().filter(|(entity, _)| !entity.contains_key(IP)) {
            let name = |entity_type: &str| match entity.get(entity_type) {
                Some(Some(name)) => Name::Exact(name),
                Some(None) => Name::Default,
                None => Name::Absent,
            };
            if let Some(&limit) = quotas.get(kind.key()) {
                limits.set(name(USER), name(CLIENT_ID), limit);
            }
        }
        limits
    }

    /// The rates of new connections by address, where `None` is the default. Without [`ClientQuotasImage::host_names`].
    pub fn connection_rates(&self) -> impl Iterator<Item = (Option<IpAddr>, f64)> {
        self.iter().filter_map(|(entity, quotas)| {
            let address = match entity.get(IP)? {
                Some(name) => Some(parse_address(name)?),
                None => None,
            };
            Some((address, *quotas.get(CONNECTION_CREATION_RATE)?))
        })
    }

    /// Entities of the type `ip` that are no addresses. Kafka resolves them; Klamm does not.
    pub fn host_names(&self) -> impl Iterator<Item = &str> {
        let names = self.iter().filter_map(|(entity, _)| entity.get(IP)?.as_deref());
        names.filter(|name| parse_address(name).is_none())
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
