//! Broker properties: authorization.

use crate::definition::{Definition, string};

pub(super) const ROWS: &[Definition] = &[string("authorizer.class.name", "")
    .refused(
        "authorizers are not supported, and without one every client could access all data",
        "remove the line only if everyone who can connect may read, write and delete all data",
    )
    .doc("Java class that authorizes requests; empty allows every request.")];
