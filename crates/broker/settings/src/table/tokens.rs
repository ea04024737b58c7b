//! Broker properties: delegation tokens.

use klamm_config::definition::{Definition, Kind, int, long, null};

pub(super) const ROWS: &[Definition] = &[
    long("delegation.token.expiry.check.interval.ms", 3_600_000)
        .at_least(1)
        .works("Interval of the check for expired delegation tokens."),
    long("delegation.token.expiry.time.ms", 86_400_000)
        .at_least(1)
        .works("Time after which a delegation token expires if it is not renewed."),
    long("delegation.token.max.lifetime.ms", 604_800_000)
        .at_least(1)
        .works("Maximum age of a delegation token, even if it is renewed."),
    null("delegation.token.secret.key", Kind::Password)
        .works("Secret that delegation tokens are signed with; the same on all nodes. Without it there are no tokens."),
    int("klamm.max.delegation.token.bytes", 16_777_216)
        .at_least(0)
        .works("Maximum size of all delegation tokens: id, 200 bytes, and each principal with 30 bytes more."),
];
