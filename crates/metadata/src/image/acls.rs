//! Access control entries. Kafka: `AclsImage`.

use std::sync::Arc;

use klamm_base::Uuid;

use super::SharedMap;
use crate::record::VersionedRecord;
use crate::records::{AccessControlEntryRecord, RemoveAccessControlEntryRecord};
use crate::replay_fault::ReplayFault;

/// Access control entries by their id.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AclsImage {
    by_id: SharedMap<Uuid, Arc<AccessControlEntryRecord>>,
}

impl AclsImage {
    pub fn len(&self) -> usize {
        self.by_id.size()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<AccessControlEntryRecord>> {
        self.by_id.values()
    }

    pub(crate) fn replay(&mut self, record: &AccessControlEntryRecord) {
        self.by_id.insert_mut(record.id, Arc::new(record.clone()));
    }

    pub(crate) fn replay_remove(
        &mut self,
        record: &RemoveAccessControlEntryRecord,
    ) -> Result<(), ReplayFault> {
        match self.by_id.remove_mut(&record.id) {
            true => Ok(()),
            false => Err(ReplayFault::UnknownAcl { id: record.id }),
        }
    }

    pub(crate) fn write(&self, out: &mut impl FnMut(VersionedRecord)) {
        self.iter().for_each(|acl| out(VersionedRecord::new((**acl).clone(), 0)));
    }
}
