//! Delegation tokens. Kafka: `DelegationTokenImage`.

use std::sync::Arc;

use super::SharedMap;
use crate::RecordOptions;
use crate::record::VersionedRecord;
use crate::records::{DelegationTokenRecord, RemoveDelegationTokenRecord};

/// Delegation tokens by their id.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct DelegationTokensImage {
    by_id: SharedMap<String, Arc<DelegationTokenRecord>>,
}

impl DelegationTokensImage {
    pub fn len(&self) -> usize {
        self.by_id.size()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<DelegationTokenRecord>> {
        self.by_id.values()
    }

    pub(crate) fn replay(&mut self, record: &DelegationTokenRecord) {
        self.by_id.insert_mut(record.token_id.clone(), Arc::new(record.clone()));
    }

    pub(crate) fn replay_remove(&mut self, record: &RemoveDelegationTokenRecord) {
        self.by_id.remove_mut(&record.token_id);
    }

    pub(crate) fn write(&self, options: &RecordOptions, out: &mut impl FnMut(VersionedRecord)) {
        if options.metadata_version.is_delegation_token_supported() {
            self.iter().for_each(|token| out(VersionedRecord::new((**token).clone(), 0)));
        }
    }
}
