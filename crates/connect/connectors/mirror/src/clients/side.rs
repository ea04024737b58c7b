//! The two clusters, and which of them has the offset syncs.

use klamm_connect_api::Settings;

use crate::policy::Policy;
use crate::settings::SYNCS_LOCATION;

/// One of the two clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Source,
    Target,
}

impl Side {
    /// The cluster that has the offset syncs.
    pub fn with_syncs_topic(settings: &Settings) -> Side {
        if settings.is(&SYNCS_LOCATION, "source") { Side::Source } else { Side::Target }
    }

    pub fn name(self) -> &'static str {
        match self {
            Side::Source => "source",
            Side::Target => "target",
        }
    }

    /// The name of the topic of offset syncs, if it is in this cluster.
    pub fn syncs_topic(self, policy: &Policy) -> String {
        let other_alias = match self {
            Side::Source => &policy.target,
            Side::Target => &policy.source,
        };
        policy.syncs_topic(other_alias)
    }
}
