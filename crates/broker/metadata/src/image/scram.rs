//! SCRAM credentials. Kafka: `ScramImage`.

use std::sync::Arc;

use super::SharedMap;
use crate::RecordOptions;
use crate::record::VersionedRecord;
use crate::records::{RemoveUserScramCredentialRecord, UserScramCredentialRecord};

/// SCRAM credentials by mechanism number and user name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ScramImage {
    by_user: SharedMap<(i8, String), Arc<UserScramCredentialRecord>>,
}

impl ScramImage {
    pub fn len(&self) -> usize {
        self.by_user.size()
    }

    pub fn is_empty(&self) -> bool {
        self.by_user.is_empty()
    }

    pub fn get(&self, mechanism: i8, user: &str) -> Option<&Arc<UserScramCredentialRecord>> {
        self.by_user.get(&(mechanism, user.to_owned()))
    }

    /// The credential of the first user, by name, that has this mechanism.
    pub fn first(&self, mechanism: i8) -> Option<&Arc<UserScramCredentialRecord>> {
        let (_, user) = self.by_user.range((mechanism, String::new())..).next()?;
        Some(user).filter(|user| user.mechanism == mechanism)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<UserScramCredentialRecord>> {
        self.by_user.values()
    }

    pub(crate) fn replay(&mut self, record: &UserScramCredentialRecord) {
        self.by_user.insert_mut((record.mechanism, record.name.clone()), Arc::new(record.clone()));
    }

    pub(crate) fn replay_remove(&mut self, record: &RemoveUserScramCredentialRecord) {
        self.by_user.remove_mut(&(record.mechanism, record.name.clone()));
    }

    pub(crate) fn write(&self, options: &RecordOptions, out: &mut impl FnMut(VersionedRecord)) {
        if options.metadata_version.is_scram_supported() {
            self.iter().for_each(|credential| out(VersionedRecord::new((**credential).clone(), 0)));
        }
    }
}
