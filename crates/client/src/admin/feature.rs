//! The levels of a cluster's features (KIP-584).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use klamm_client_core::admin::features::{self, UpgradeType};

use super::client::Admin;
use super::outcome::cannot;
use crate::error::Result;

/// The features of a cluster by name, as one node knows them.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// println!("{:?}", admin.describe_features().await?.finalized.get("metadata.version"));
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Features {
    /// The levels that the cluster uses. Features at level 0 are left out.
    pub finalized: BTreeMap<String, i16>,
    /// The levels that the node supports.
    pub supported: BTreeMap<String, RangeInclusive<i16>>,
    /// The epoch of the finalized features. A description with a larger epoch is newer.
    pub epoch: Option<i64>,
}

/// New levels of features.
///
/// ```
/// let updates = klamm_client::admin::FeatureUpdates::new().upgrade("transaction.version", 2);
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct FeatureUpdates {
    levels: BTreeMap<String, (i16, UpgradeType)>,
    validate_only: bool,
}

impl FeatureUpdates {
    /// No updates.
    pub fn new() -> FeatureUpdates {
        FeatureUpdates::default()
    }

    /// Raises the level of a feature.
    ///
    /// ```
    /// let updates = klamm_client::admin::FeatureUpdates::new().upgrade("group.version", 1);
    /// ```
    pub fn upgrade(self, feature: impl Into<String>, level: i16) -> FeatureUpdates {
        self.with(feature.into(), level, UpgradeType::Upgrade)
    }

    /// Lowers the level of a feature, if that loses no metadata. Level 0 disables it.
    ///
    /// ```
    /// let updates = klamm_client::admin::FeatureUpdates::new().downgrade("group.version", 0);
    /// ```
    pub fn downgrade(self, feature: impl Into<String>, level: i16) -> FeatureUpdates {
        self.with(feature.into(), level, UpgradeType::SafeDowngrade)
    }

    /// Lowers the level of a feature, and allows the cluster to lose metadata.
    ///
    /// ```
    /// let updates = klamm_client::admin::FeatureUpdates::new().unsafe_downgrade("group.version", 0);
    /// ```
    pub fn unsafe_downgrade(self, feature: impl Into<String>, level: i16) -> FeatureUpdates {
        self.with(feature.into(), level, UpgradeType::UnsafeDowngrade)
    }

    /// The cluster only checks whether it would make the updates.
    pub fn validate_only(self) -> FeatureUpdates {
        FeatureUpdates { validate_only: true, ..self }
    }

    fn with(mut self, feature: String, level: i16, kind: UpgradeType) -> FeatureUpdates {
        self.levels.insert(feature, (level, kind));
        self
    }
}

impl Admin {
    /// The features as any broker knows them, or with `bootstrap.controllers` the active controller.
    ///
    /// # Errors
    /// No node responds.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for (feature, level) in admin.describe_features().await?.finalized {
    ///     println!("{feature}={level}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_features(&self) -> Result<Features> {
        let described = features::describe_features(self.cluster(), None).await;
        let described = described.map_err(|fault| cannot("describe features", fault))?;
        let supported = described.supported.into_iter().map(|(name, (min, max))| (name, min..=max));
        Ok(Features {
            finalized: described.finalized,
            supported: supported.collect(),
            epoch: described.epoch,
        })
    }

    /// Changes the levels of features: all of them or none. Before Kafka 4.0, they can fail separately.
    ///
    /// # Errors
    /// `INVALID_UPDATE_VERSION` if a node does not support a level, or the change is not allowed.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// admin.update_features(klamm_client::admin::FeatureUpdates::new().upgrade("transaction.version", 2)).await?;
    /// # Ok(()) }
    /// ```
    pub async fn update_features(&self, updates: FeatureUpdates) -> Result<()> {
        let result = features::update_features(self.cluster(), &updates.levels, updates.validate_only).await;
        result.map_err(|fault| {
            let names: Vec<&str> = updates.levels.keys().map(String::as_str).collect();
            cannot(format_args!("update {}", names.join(", ")), fault)
        })
    }
}
