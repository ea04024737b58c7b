//! What a cluster tells about the credentials of a user, and the password from which they are made.

use std::fmt;

use klamm_client_core::admin::acls::Operation;
use klamm_client_core::admin::users::{self, DescribedUser, Hash, ScramCredentialDeletion};
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

use crate::access::rights::needing;
use crate::brokers::ask;
use crate::words::words;
use crate::{Fault, Result};

words! {
    /// A variant of SCRAM.
    Mechanism = Hash {
        Sha256 = "SCRAM-SHA-256",
        Sha512 = "SCRAM-SHA-512",
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct Credential {
    pub mechanism: Mechanism,
    pub iterations: i32,
}

/// A password. Only its salted hash is sent to the cluster.
#[derive(Clone, Default, PartialEq, Eq, JsonSchema)]
pub struct Password(pub(super) String);

impl From<String> for Password {
    fn from(text: String) -> Password {
        Password(text)
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// The derived function would quote a number in its error.
impl<'de> Deserialize<'de> for Password {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Password, D::Error> {
        String::deserialize(deserializer)
            .map(Password)
            .map_err(|_| de::Error::custom("the password is not a string"))
    }
}

/// The users with these names, or all. Unknown names are left out.
pub async fn describe(cluster: &Cluster, names: &[String]) -> Result<Vec<(String, Vec<Credential>)>> {
    let explain = needing(Operation::Describe, "cannot list the users");
    let described = ask::any(cluster, || users::describe_users(cluster, names)).await.map_err(&explain)?;
    let known = described.into_iter().filter(|user| user.error_code != ErrorCode::ResourceNotFound.code());
    known.map(|user| read(user).map_err(&explain)).collect()
}

fn read(user: DescribedUser) -> Result<(String, Vec<Credential>)> {
    ClientFault::check(user.error_code, user.error_message)?;
    let known = user.credential_infos.iter().filter_map(|info| {
        Some(Credential { mechanism: Hash::from_id(info.mechanism)?.into(), iterations: info.iterations })
    });
    let mut credentials: Vec<Credential> = known.collect();
    credentials.sort();
    Ok((user.user, credentials))
}

/// None if the user does not exist.
pub async fn of_user(cluster: &Cluster, name: &str) -> Result<Vec<Credential>> {
    if name.is_empty() {
        return Err(Fault::invalid("the name of the user is empty"));
    }
    Ok(describe(cluster, &[name.to_owned()])
        .await?
        .into_iter()
        .flat_map(|(_, credentials)| credentials)
        .collect())
}

pub async fn of_existing_user(cluster: &Cluster, name: &str) -> Result<Vec<Credential>> {
    let found = Some(of_user(cluster, name).await?).filter(|credentials| !credentials.is_empty());
    found.ok_or_else(|| Fault::not_found(format!("there is no user {name} with SCRAM credentials")))
}

pub async fn remove(cluster: &Cluster, name: &str, mechanism: Mechanism) -> Result<()> {
    let deletion = ScramCredentialDeletion { name: name.to_owned(), mechanism: Hash::from(mechanism) as i8 };
    let failure = format!("cannot delete the {mechanism} credential of user {name}");
    users::alter_user(cluster, vec![deletion], Vec::new()).await.map_err(needing(Operation::Alter, &failure))
}
