//! Broker properties: delegation tokens.

use crate::definition::{Definition, Kind, long, null};

pub(super) const ROWS: &[Definition] = &[
    long("delegation.token.expiry.check.interval.ms", 3_600_000)
        .at_least(1)
        .doc("Interval of the check for expired delegation tokens."),
    long("delegation.token.expiry.time.ms", 86_400_000)
        .at_least(1)
        .doc("Time after which a delegation token expires if it is not renewed."),
    long("delegation.token.max.lifetime.ms", 604_800_000)
        .at_least(1)
        .doc("Maximum age of a delegation token, even if it is renewed."),
    null("delegation.token.secret.key", Kind::Password)
        .doc("Secret that delegation tokens are signed with; the same on all nodes."),
];
