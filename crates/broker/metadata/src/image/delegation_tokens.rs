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
    bytes: usize,
}

impl DelegationTokensImage {
    pub fn len(&self) -> usize {
        self.by_id.size()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Approximate memory of all tokens.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn get(&self, token_id: &str) -> Option<&Arc<DelegationTokenRecord>> {
        self.by_id.get(token_id)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<DelegationTokenRecord>> {
        self.by_id.values()
    }

    pub(crate) fn replay(&mut self, record: &DelegationTokenRecord) {
        self.bytes = self.bytes - self.bytes_of(&record.token_id) + record.bytes();
        self.by_id.insert_mut(record.token_id.clone(), Arc::new(record.clone()));
    }

    pub(crate) fn replay_remove(&mut self, record: &RemoveDelegationTokenRecord) {
        self.bytes -= self.bytes_of(&record.token_id);
        self.by_id.remove_mut(&record.token_id);
    }

    fn bytes_of(&self, token_id: &str) -> usize {
        self.get(token_id).map_or(0, |token| token.bytes())
    }

    pub(crate) fn write(&self, options: &RecordOptions, out: &mut impl FnMut(VersionedRecord)) {
        if options.metadata_version.is_delegation_token_supported() {
            self.iter().for_each(|token| out(VersionedRecord::new((**token).clone(), 0)));
        }
    }
}

/// Principals are written as `User:alice`. Kafka: `TokenInformation`.
impl DelegationTokenRecord {
    /// Type and name of a principal of a token.
    pub fn split_principal(principal: &str) -> (&str, &str) {
        principal.split_once(':').unwrap_or(("", principal))
    }

    /// The user as whom clients with this token act.
    pub fn owner_name(&self) -> &str {
        DelegationTokenRecord::split_principal(&self.owner).1
    }

    /// The last millisecond in which the token is valid.
    pub fn expires_at_ms(&self) -> i64 {
        self.expiration_timestamp.min(self.max_timestamp)
    }

    pub fn is_expired(&self, wall_ms: i64) -> bool {
        self.expires_at_ms() < wall_ms
    }

    /// Whether a principal may renew and expire the token.
    pub fn is_renewable_by(&self, principal: &str) -> bool {
        self.owner == principal || self.renewers.iter().any(|renewer| renewer == principal)
    }

    /// The owner, the requester and the renewers.
    pub fn principals(&self) -> impl Iterator<Item = &str> {
        [&self.owner, &self.requester].into_iter().chain(&self.renewers).map(String::as_str)
    }

    /// Approximate memory, as `klamm.max.delegation.token.bytes` counts it.
    pub(crate) fn bytes(&self) -> usize {
        200 + self.token_id.len() + self.principals().map(|principal| 30 + principal.len()).sum::<usize>()
    }
}
