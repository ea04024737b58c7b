//! The clients that a quota applies to.

use std::fmt;

use klamm_client_core::admin::quotas::DescribedQuotas;
use klamm_security::quota::{CLIENT_ID, IP, USER};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::units::QuotaKey;
use crate::{CommandLine, Fault, Result};

/// A user, a client id, both, or an address. A default applies to each one that has no quota of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct QuotaEntity {
    pub ip: Option<String>,
    pub default_ip: bool,
    /// The name without `User:`.
    pub user: Option<String>,
    pub default_user: bool,
    pub client_id: Option<String>,
    pub default_client_id: bool,
}

impl QuotaEntity {
    pub(super) fn of(described: &DescribedQuotas) -> QuotaEntity {
        let part = |kind: &str| {
            let found = described.entity.iter().find(|part| part.entity_type == kind);
            found.map_or((None, false), |part| (part.entity_name.clone(), part.entity_name.is_none()))
        };
        let [(user, default_user), (client_id, default_client_id), (ip, default_ip)] =
            [USER, CLIENT_ID, IP].map(part);
        QuotaEntity { ip, default_ip, user, default_user, client_id, default_client_id }
    }

    fn fields(&self) -> [(&'static str, Option<&str>, bool); 3] {
        [
            (USER, self.user.as_deref(), self.default_user),
            (CLIENT_ID, self.client_id.as_deref(), self.default_client_id),
            (IP, self.ip.as_deref(), self.default_ip),
        ]
    }

    /// Types and names, as in requests. A default has no name.
    pub(super) fn parts(&self) -> impl Iterator<Item = (&'static str, Option<&str>)> {
        let given = self.fields().into_iter().filter(|(_, name, is_default)| name.is_some() || *is_default);
        given.map(|(kind, name, _)| (kind, name))
    }

    pub fn can_have(&self, key: QuotaKey) -> bool {
        self.is_address() == (key == QuotaKey::Connections)
    }

    fn is_address(&self) -> bool {
        self.ip.is_some() || self.default_ip
    }

    pub(super) fn validate(&self) -> Result<()> {
        for (kind, name, is_default) in self.fields() {
            match name {
                Some(_) if is_default => {
                    return Err(Fault::invalid(format!("the {kind} is both named and the default")));
                }
                Some("") => return Err(Fault::invalid(format!("the {kind} is empty"))),
                _ => {}
            }
        }
        match self.parts().count() {
            0 => Err(Fault::invalid("no user, client id or address is given")),
            2.. if self.is_address() => {
                Err(Fault::invalid("an address cannot be combined with a user or a client id"))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn command(&self, command: &'static str) -> CommandLine {
        CommandLine::new(command)
            .option("user", &self.user)
            .flag("default-user", self.default_user)
            .option("client-id", &self.client_id)
            .flag("default-client-id", self.default_client_id)
            .option("ip", &self.ip)
            .flag("default-ip", self.default_ip)
    }
}

/// Such as `user alice, default client-id`.
impl fmt::Display for QuotaEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let part = |(kind, name): (&str, Option<&str>)| {
            name.map_or(format!("default {kind}"), |name| format!("{kind} {name}"))
        };
        f.write_str(&self.parts().map(part).collect::<Vec<_>>().join(", "))
    }
}
