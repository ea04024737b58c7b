//! The users of a cluster, with the ACLs and quotas that name them.

use std::collections::BTreeMap;

use klamm_client_core::Cluster;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::credentials::{Credential, describe};
use crate::Result;
use crate::access::acls::{self, AclSet};
use crate::access::quotas::{self, EntityQuotas, Quota, QuotaKey};
use crate::page::{Page, Search, natural};

/// A user with SCRAM credentials. The cluster has no list of the users of other mechanisms.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct User {
    pub name: String,
    pub credentials: Vec<Credential>,
    /// Number of ACLs that name the user. Null if the ACLs cannot be read.
    pub acl_count: Option<usize>,
    /// The quotas of the user alone, without defaults and client ids. Null if the quotas cannot be read.
    pub quotas: Option<BTreeMap<QuotaKey, Quota>>,
}

crate::list_query! {
    pub struct UserQuery sorted by UserSort {}
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum UserSort {
    #[default]
    Name,
    AclCount,
}

/// All users, for [`list`].
///
/// # Errors
/// The caller may not describe the cluster.
pub async fn all(cluster: &Cluster) -> Result<Vec<User>> {
    let (users, acls, quotas) =
        tokio::join!(describe(cluster, &[]), acls::all(cluster), quotas::all(cluster));
    let counts = acls.as_deref().ok().map(acl_counts);
    let mut quotas = quotas.ok().map(by_user);
    let users = users?.into_iter().map(|(name, credentials)| User {
        acl_count: counts.as_ref().map(|counts| counts.get(name.as_str()).copied().unwrap_or_default()),
        quotas: quotas.as_mut().map(|quotas| quotas.remove(&name).unwrap_or_default()),
        name,
        credentials,
    });
    let mut users: Vec<User> = users.collect();
    users.sort_by(|a, b| natural(&a.name, &b.name));
    Ok(users)
}

pub fn list(all: &[User], query: &UserQuery) -> Page<User> {
    let search = Search::new(&query.search);
    let page =
        query.window().page(all.iter().filter(|user| search.matches(&[&user.name])), |a, b| {
            match query.sort {
                UserSort::Name => natural(&a.name, &b.name),
                UserSort::AclCount => a.acl_count.cmp(&b.acl_count),
            }
        });
    page.map(User::clone)
}

fn acl_counts(acls: &[AclSet]) -> BTreeMap<&str, usize> {
    let mut counts = BTreeMap::new();
    for set in acls {
        if let Some(name) = set.principal.strip_prefix("User:") {
            *counts.entry(name).or_default() += set.operations.len();
        }
    }
    counts
}

fn by_user(all: Vec<EntityQuotas>) -> BTreeMap<String, BTreeMap<QuotaKey, Quota>> {
    let own =
        all.into_iter().filter(|item| item.entity.client_id.is_none() && !item.entity.default_client_id);
    own.filter_map(|item| Some((item.entity.user?, item.quotas))).collect()
}
