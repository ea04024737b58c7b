//! Quotas of users, client ids and IP addresses.

use std::collections::BTreeMap;
use std::fmt;

use klamm_client_core::admin::quotas::{self, DescribedQuotas, EntityData, NameFilter, OpData};

use super::client::Admin;
use super::outcome::cannot;
use crate::error::{Error, ErrorKind, Result};

const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
const IP: &str = "ip";

/// One user, client id or address, or the default for them. Strings convert into it.
///
/// ```
/// use klamm_client::admin::{QuotaEntity, QuotaName};
///
/// let (alice, other_users) = (QuotaEntity::user("alice"), QuotaEntity::user(QuotaName::Default));
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum QuotaName {
    /// Each one that has no quota of its own.
    Default,
    /// The one with this name.
    Named(String),
}

impl From<&str> for QuotaName {
    fn from(name: &str) -> QuotaName {
        QuotaName::Named(name.to_owned())
    }
}

impl From<String> for QuotaName {
    fn from(name: String) -> QuotaName {
        QuotaName::Named(name)
    }
}

/// Whose quotas are meant: those of a user, a client id, a client id of a user, or an IP address.
///
/// ```
/// let entity = klamm_client::admin::QuotaEntity::user("alice").and_client_id("importer");
/// assert_eq!(entity.to_string(), "user alice, client-id importer");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct QuotaEntity {
    /// The name of a principal, without `User:`.
    pub user: Option<QuotaName>,
    /// A `client.id`.
    pub client_id: Option<QuotaName>,
    /// An IP address.
    pub ip: Option<QuotaName>,
}

impl QuotaEntity {
    const NONE: QuotaEntity = QuotaEntity { user: None, client_id: None, ip: None };

    /// All clients of a user.
    pub fn user(name: impl Into<QuotaName>) -> QuotaEntity {
        QuotaEntity { user: Some(name.into()), ..QuotaEntity::NONE }
    }

    /// All clients with a `client.id`.
    pub fn client_id(name: impl Into<QuotaName>) -> QuotaEntity {
        QuotaEntity::NONE.and_client_id(name)
    }

    /// The connections from an IP address.
    ///
    /// ```
    /// let entity = klamm_client::admin::QuotaEntity::ip("10.0.0.7");
    /// ```
    pub fn ip(address: impl Into<QuotaName>) -> QuotaEntity {
        QuotaEntity { ip: Some(address.into()), ..QuotaEntity::NONE }
    }

    /// Only the user's clients with this `client.id`.
    #[must_use]
    pub fn and_client_id(self, name: impl Into<QuotaName>) -> QuotaEntity {
        QuotaEntity { client_id: Some(name.into()), ..self }
    }

    /// Types with their names; `None` for a default.
    fn parts(&self) -> Vec<(&'static str, Option<&str>)> {
        let all = [(USER, &self.user), (CLIENT_ID, &self.client_id), (IP, &self.ip)];
        let present = all.into_iter().filter_map(|(kind, name)| match name.as_ref()? {
            QuotaName::Default => Some((kind, None)),
            QuotaName::Named(name) => Some((kind, Some(name.as_str()))),
        });
        present.collect()
    }
}

impl fmt::Display for QuotaEntity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let part = |(kind, name)| match name {
            Some(name) => format!("{kind} {name}"),
            None => format!("the default {kind}"),
        };
        f.write_str(&self.parts().into_iter().map(part).collect::<Vec<String>>().join(", "))
    }
}

/// Changes of the quotas of one entity. Users and client ids have `producer_byte_rate`, `consumer_byte_rate`,
/// `request_percentage` and `controller_mutation_rate`; addresses have `connection_creation_rate`.
///
/// ```
/// let changes = klamm_client::admin::QuotaChanges::new().set("producer_byte_rate", 1e6).delete("request_percentage");
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct QuotaChanges {
    values: BTreeMap<String, Option<f64>>,
    validate_only: bool,
}

impl QuotaChanges {
    /// No changes.
    pub fn new() -> QuotaChanges {
        QuotaChanges::default()
    }

    /// Sets a quota, which applies at each broker separately.
    ///
    /// ```
    /// let changes = klamm_client::admin::QuotaChanges::new().set("consumer_byte_rate", 1_000_000);
    /// ```
    pub fn set(mut self, name: impl Into<String>, value: impl Into<f64>) -> QuotaChanges {
        self.values.insert(name.into(), Some(value.into()));
        self
    }

    /// Removes a quota.
    ///
    /// ```
    /// let changes = klamm_client::admin::QuotaChanges::new().delete("consumer_byte_rate");
    /// ```
    pub fn delete(mut self, name: impl Into<String>) -> QuotaChanges {
        self.values.insert(name.into(), None);
        self
    }

    /// The cluster only checks whether it would make the changes.
    pub fn validate_only(self) -> QuotaChanges {
        QuotaChanges { validate_only: true, ..self }
    }
}

fn entry(described: DescribedQuotas) -> Result<(QuotaEntity, BTreeMap<String, f64>)> {
    let mut entity = QuotaEntity::NONE;
    for part in described.entity {
        let field = match part.entity_type.as_str() {
            USER => &mut entity.user,
            CLIENT_ID => &mut entity.client_id,
            IP => &mut entity.ip,
            other => {
                let message = format!("cannot list quotas: the entity type {other} is unknown");
                return Err(Error::new(ErrorKind::Unsupported, message));
            }
        };
        *field = Some(part.entity_name.map_or(QuotaName::Default, QuotaName::Named));
    }
    Ok((entity, described.values.into_iter().map(|quota| (quota.key, quota.value)).collect()))
}

impl Admin {
    /// All entities that have quotas, with the quotas by name.
    ///
    /// # Errors
    /// No broker responds.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for (entity, quotas) in admin.list_quotas().await? {
    ///     println!("{entity}: {quotas:?}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_quotas(&self) -> Result<BTreeMap<QuotaEntity, BTreeMap<String, f64>>> {
        let described = quotas::describe_quotas(self.cluster(), &[]).await;
        described.map_err(|fault| cannot("list quotas", fault))?.into_iter().map(entry).collect()
    }

    /// The quotas that are set for exactly this entity, by name. Defaults that apply to it are left out.
    ///
    /// # Errors
    /// `INVALID_REQUEST` for an address together with a user or a client id.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let quotas = admin.describe_quotas(&klamm_client::admin::QuotaEntity::user("alice")).await?;
    /// println!("{:?}", quotas.get("producer_byte_rate"));
    /// # Ok(()) }
    /// ```
    pub async fn describe_quotas(&self, entity: &QuotaEntity) -> Result<BTreeMap<String, f64>> {
        let parts = entity.parts().into_iter();
        let filters: Vec<_> =
            parts.map(|(kind, name)| (kind, name.map_or(NameFilter::Default, NameFilter::Exactly))).collect();
        let described = quotas::describe_quotas(self.cluster(), &filters).await;
        let described =
            described.map_err(|fault| cannot(format_args!("describe the quotas of {entity}"), fault))?;
        Ok(described
            .into_iter()
            .flat_map(|entry| entry.values)
            .map(|quota| (quota.key, quota.value))
            .collect())
    }

    /// Sets and removes quotas of an entity. Its other quotas stay.
    ///
    /// # Errors
    /// `INVALID_REQUEST` for an unknown quota or an invalid value.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::admin::{QuotaChanges, QuotaEntity};
    ///
    /// admin.alter_quotas(&QuotaEntity::user("alice"), QuotaChanges::new().set("producer_byte_rate", 1e6)).await?;
    /// # Ok(()) }
    /// ```
    pub async fn alter_quotas(&self, entity: &QuotaEntity, changes: QuotaChanges) -> Result<()> {
        let parts = entity.parts().into_iter().map(|(kind, name)| EntityData {
            entity_type: kind.to_owned(),
            entity_name: name.map(str::to_owned),
        });
        let ops = changes.values.into_iter().map(|(key, value)| OpData {
            key,
            value: value.unwrap_or(0.0),
            remove: value.is_none(),
        });
        let parts = parts.collect();
        let ops = ops.collect();
        let result = quotas::alter_quotas(self.cluster(), parts, ops, changes.validate_only).await;
        result.map_err(|fault| cannot(format_args!("alter the quotas of {entity}"), fault))
    }
}
