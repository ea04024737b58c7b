//! Copies that were created without a limit, because the settings of their originals cannot be read.

use std::collections::BTreeSet;

use klamm_client_core::Cluster;
use klamm_connect_api::{Failure, Warnings};

use super::described_configs::configs;
use super::selection::{TopicConfig, is_same_value, value};
use crate::clients::Side;

/// With these settings, a copy removes no record.
pub const KEEP_ALL: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];

/// The names of the copies that have a warning, because they grow for ever.
#[derive(Default)]
pub struct UnlimitedCopies(BTreeSet<String>);

impl UnlimitedCopies {
    /// Takes a copy that has been created with [`KEEP_ALL`], and why its original's settings are unknown.
    pub fn add(&mut self, name: String, reason: &str, warnings: &Warnings) {
        let warning = format!(
            "{name} keeps all records without a limit, until you give it the cleanup.policy and retention of \
             its original: {reason}"
        );
        warnings.set(&warning_key(&name), warning);
        self.0.insert(name);
    }

    /// Clears the warnings of the copies that have been changed or deleted.
    ///
    /// # Errors
    /// The cluster has not answered.
    pub async fn review(&mut self, target: &Cluster, warnings: &Warnings) -> Result<(), Failure> {
        let names = Vec::from_iter(self.0.iter().cloned());
        let described = configs(target, names.clone(), Side::Target).await?;
        for name in names {
            let may_keep_all = match described.get(&name) {
                Some(Ok(copy)) => keeps_all(copy),
                Some(Err(_)) => true,
                None => false,
            };
            if !may_keep_all {
                warnings.clear(&warning_key(&name));
                self.0.remove(&name);
            }
        }
        Ok(())
    }
}

/// The remedy if the target refuses [`KEEP_ALL`]. No setting of the connector changes these values.
pub fn remedy(reason: &str) -> String {
    format!(
        "create the copy yourself, with the cleanup.policy and retention of its original. The connector asks for \
         unlimited retention, because it {reason}"
    )
}

fn keeps_all(copy: &[TopicConfig]) -> bool {
    KEEP_ALL.iter().all(|(name, unlimited)| is_same_value(value(copy, name), unlimited))
}

fn warning_key(name: &str) -> String {
    format!("settings of the copy {name}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_or_compaction_ends_the_warning() {
        let unlimited = KEEP_ALL.map(|(name, text)| TopicConfig {
            name: name.to_owned(),
            value: Some(text.to_owned()),
            ..TopicConfig::default()
        });
        assert!(keeps_all(&unlimited));
        for (index, changed) in ["compact", "5", "5"].into_iter().enumerate() {
            let mut copy = unlimited.clone();
            copy[index].value = Some(changed.to_owned());
            assert!(!keeps_all(&copy), "{}", copy[index].name);
        }
    }
}
