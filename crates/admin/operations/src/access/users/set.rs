//! Creates users and changes their passwords. A request may change only one credential of a user, so there is one for each.

use klamm_client_core::Cluster;
use klamm_client_core::admin::acls::Operation;
use klamm_client_core::admin::users::{self, ITERATIONS_MAX, ITERATIONS_MIN};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::credentials::{self, Credential, Mechanism, Password};
use crate::access::rights::{check_alter, needing};
use crate::access::visible;
use crate::words::Word;
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateUser {
    /// The name without `User:`.
    pub name: String,
    /// Not needed for a dry run.
    #[serde(default)]
    pub password: Password,
    /// The default is both.
    #[serde(default)]
    pub mechanisms: Vec<Mechanism>,
    /// Number of iterations of the hash, from 4096, the default, to 16384.
    pub iterations: Option<i32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetPassword {
    pub name: String,
    /// Not needed for a dry run.
    #[serde(default)]
    pub password: Password,
    /// The default is those that the user has. Other credentials are deleted, so that the old password ends.
    #[serde(default)]
    pub mechanisms: Vec<Mechanism>,
    /// Number of iterations of the hash, from 4096 to 16384. The default is the present number.
    pub iterations: Option<i32>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct UserCredentials {
    pub name: String,
    /// All credentials after the change.
    pub credentials: Vec<Credential>,
    /// The mechanisms that the user can no longer use.
    pub removed: Vec<Mechanism>,
}

impl Change for CreateUser {
    type Outcome = UserCredentials;

    fn command(&self) -> CommandLine {
        let line = CommandLine::new("user create").operand(&self.name);
        line.option("mechanism", &self.mechanisms).option("iterations", self.iterations)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<UserCredentials>> {
        Box::pin(async move {
            let name = &self.name;
            check_name(name)?;
            check_alter(cluster, "cannot create the user").await?;
            if !credentials::of_user(cluster, name).await?.is_empty() {
                let fault = Fault::new(FaultKind::Conflict, format!("the user {name} exists"));
                return Err(fault.with_remedy("Choose another name, or set the user's password."));
            }
            plan(name, &[], &self.mechanisms, self.iterations)?.store(cluster, &self.password, mode).await
        })
    }
}

impl Change for SetPassword {
    type Outcome = UserCredentials;

    fn command(&self) -> CommandLine {
        let line = CommandLine::new("user set-password").operand(&self.name);
        line.option("mechanism", &self.mechanisms).option("iterations", self.iterations)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<UserCredentials>> {
        Box::pin(async move {
            check_alter(cluster, "cannot set the password").await?;
            let present = credentials::of_existing_user(cluster, &self.name).await?;
            plan(&self.name, &present, &self.mechanisms, self.iterations)?
                .store(cluster, &self.password, mode)
                .await
        })
    }
}

fn check_name(name: &str) -> Result<()> {
    let remedy = match name {
        _ if name.starts_with("User:") => "Give the name without User:.",
        "*" => "In ACLs, * stands for every user.",
        _ if name != name.trim() || name.contains(char::is_control) => {
            "Remove outer spaces and control characters."
        }
        _ => return Ok(()),
    };
    Err(Fault::invalid(format!("'{name}' is not a name for a user")).with_remedy(remedy))
}

fn plan(
    name: &str,
    present: &[Credential],
    named: &[Mechanism],
    iterations: Option<i32>,
) -> Result<UserCredentials> {
    if iterations.is_some_and(|count| !(ITERATIONS_MIN..=ITERATIONS_MAX).contains(&count)) {
        return Err(Fault::invalid(format!(
            "the iterations must be between {ITERATIONS_MIN} and {ITERATIONS_MAX}"
        )));
    }
    let old =
        |mechanism: Mechanism| present.iter().find(|it| it.mechanism == mechanism).map(|it| it.iterations);
    let is_wanted = |mechanism: &Mechanism| match named {
        [] => present.is_empty() || old(*mechanism).is_some(),
        named => named.contains(mechanism),
    };
    let credentials = Mechanism::ALL.iter().copied().filter(is_wanted).map(|mechanism| {
        let iterations = iterations.or(old(mechanism)).unwrap_or(ITERATIONS_MIN);
        Credential { mechanism, iterations: iterations.clamp(ITERATIONS_MIN, ITERATIONS_MAX) }
    });
    let removed = present.iter().map(|it| it.mechanism).filter(|mechanism| !is_wanted(mechanism));
    Ok(UserCredentials {
        name: name.to_owned(),
        credentials: credentials.collect(),
        removed: removed.collect(),
    })
}

impl UserCredentials {
    async fn store(self, cluster: &Cluster, password: &Password, mode: Mode) -> Result<UserCredentials> {
        if mode.is_dry_run() {
            return Ok(self);
        }
        if password.0.is_empty() {
            return Err(Fault::invalid("the password is empty"));
        }
        for credential in &self.credentials {
            upsert(cluster, &self.name, password, *credential).await?;
        }
        for mechanism in &self.removed {
            credentials::remove(cluster, &self.name, *mechanism).await?;
        }
        visible::until(async || Ok(credentials::of_user(cluster, &self.name).await? == self.credentials))
            .await;
        Ok(self)
    }
}

async fn upsert(cluster: &Cluster, name: &str, password: &Password, credential: Credential) -> Result<()> {
    let Credential { mechanism, iterations } = credential;
    let failure = format!("cannot set the {mechanism} credential of user {name}");
    let name = name.to_owned();
    let password = password.clone();
    // Hashing takes milliseconds, in which the caller's thread has other requests to serve.
    let salted = tokio::task::spawn_blocking(move || {
        users::salted(&name, mechanism.into(), password.0.as_bytes(), iterations)
    });
    let salted = salted.await.map_err(|cause| Fault::new(FaultKind::Unavailable, cause).context(&failure))?;
    users::alter_user(cluster, Vec::new(), vec![salted]).await.map_err(needing(Operation::Alter, &failure))
}

#[cfg(test)]
mod tests {
    use super::Mechanism::{Sha256, Sha512};
    use super::*;

    #[test]
    fn no_credential_keeps_the_old_password() {
        let of = |mechanism, iterations| Credential { mechanism, iterations };
        let planned = |present: &[Credential], named: &[Mechanism]| {
            let plan = plan("ann", present, named, None).unwrap();
            (plan.credentials, plan.removed)
        };
        assert_eq!(planned(&[], &[]), (vec![of(Sha256, 4096), of(Sha512, 4096)], vec![]));
        assert_eq!(planned(&[of(Sha512, 8192)], &[]), (vec![of(Sha512, 8192)], vec![]));
        assert_eq!(planned(&[of(Sha512, 8192)], &[Sha256]), (vec![of(Sha256, 4096)], vec![Sha512]));
        assert!(plan("ann", &[], &[], Some(4095)).is_err());
    }

    #[test]
    fn a_password_is_in_no_text() {
        let change: CreateUser = serde_json::from_str(r#"{"name": "ann", "password": "271828"}"#).unwrap();
        let refusal =
            serde_json::from_str::<CreateUser>(r#"{"name": "ann", "password": 271828}"#).unwrap_err();
        assert!(!format!("{change:?} {} {refusal}", change.command()).contains("271828"));
    }
}
