//! Users that log in with SCRAM (KIP-554).

use std::collections::BTreeMap;
use std::fmt;

use klamm_client_core::ClientFault;
use klamm_client_core::admin::users::{
    self, DescribedUser, Hash, ITERATIONS_MAX, ITERATIONS_MIN, ScramCredentialDeletion,
};

use super::client::Admin;
use super::outcome::{cannot, only};
use crate::error::{Error, ErrorKind, Result};

/// A variant of SCRAM. A user has a separate password for each.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// admin.delete_scram_password("alice", klamm_client::admin::ScramMechanism::Sha256).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ScramMechanism {
    /// `SCRAM-SHA-256`
    Sha256,
    /// `SCRAM-SHA-512`
    Sha512,
}

impl ScramMechanism {
    fn hash(self) -> Hash {
        match self {
            ScramMechanism::Sha256 => Hash::Sha256,
            ScramMechanism::Sha512 => Hash::Sha512,
        }
    }
}

/// What the cluster reveals of a password.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// for credential in admin.describe_scram_user("alice").await? {
///     println!("{:?} with {} iterations", credential.mechanism, credential.iterations);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScramCredential {
    /// The mechanism that it is for.
    pub mechanism: ScramMechanism,
    /// Number of iterations of the hash over the password.
    pub iterations: i32,
}

/// A password to set. `Debug` does not show it.
///
/// ```
/// use klamm_client::admin::{ScramMechanism, ScramPassword};
///
/// assert!(!format!("{:?}", ScramPassword::new(ScramMechanism::Sha512, "secret")).contains("secret"));
/// ```
#[derive(Clone)]
#[must_use]
pub struct ScramPassword {
    mechanism: ScramMechanism,
    password: String,
    iterations: i32,
}

impl ScramPassword {
    /// A password with 4096 iterations.
    ///
    /// ```
    /// let password = klamm_client::admin::ScramPassword::new(klamm_client::admin::ScramMechanism::Sha256, "secret");
    /// ```
    pub fn new(mechanism: ScramMechanism, password: impl Into<String>) -> ScramPassword {
        ScramPassword { mechanism, password: password.into(), iterations: ITERATIONS_MIN }
    }

    /// Number of iterations of the hash over the password, from 4096 to 16384.
    pub fn iterations(self, iterations: i32) -> ScramPassword {
        ScramPassword { iterations, ..self }
    }

    fn problem(&self) -> Option<String> {
        if self.password.is_empty() {
            return Some("it is empty".to_owned());
        }
        let is_allowed = (ITERATIONS_MIN..=ITERATIONS_MAX).contains(&self.iterations);
        (!is_allowed)
            .then(|| format!("the number of iterations must be from {ITERATIONS_MIN} to {ITERATIONS_MAX}"))
    }
}

impl fmt::Debug for ScramPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("ScramPassword");
        fields
            .field("mechanism", &self.mechanism)
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}

fn not_described(user: &str, fault: ClientFault) -> Error {
    cannot(format_args!("describe user {user}"), fault)
}

fn credentials(described: DescribedUser) -> Result<(String, Vec<ScramCredential>)> {
    let user = described.user;
    ClientFault::check(described.error_code, described.error_message)
        .map_err(|fault| not_described(&user, fault))?;
    let credentials = described.credential_infos.iter().map(|info| {
        let mechanism = match Hash::from_id(info.mechanism) {
            Some(Hash::Sha256) => ScramMechanism::Sha256,
            Some(Hash::Sha512) => ScramMechanism::Sha512,
            None => {
                let message =
                    format!("cannot describe user {user}: the mechanism {} is unknown", info.mechanism);
                return Err(Error::new(ErrorKind::Unsupported, message));
            }
        };
        Ok(ScramCredential { mechanism, iterations: info.iterations })
    });
    let credentials = credentials.collect::<Result<_>>()?;
    Ok((user, credentials))
}

impl Admin {
    /// The users that have passwords.
    ///
    /// # Errors
    /// No broker responds.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for user in admin.list_scram_users().await?.keys() {
    ///     println!("{user}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_scram_users(&self) -> Result<BTreeMap<String, Vec<ScramCredential>>> {
        let described = users::describe_users(self.cluster(), &[]).await;
        described.map_err(|fault| cannot("list users", fault))?.into_iter().map(credentials).collect()
    }

    /// The mechanisms for which a user has a password.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`] if there is none.
    pub async fn describe_scram_user(&self, user: &str) -> Result<Vec<ScramCredential>> {
        let described = users::describe_users(self.cluster(), &[user.to_owned()]).await;
        let described = described.and_then(|users| only(users.into_iter().map(|user| ((), Ok(user)))));
        Ok(credentials(described.map_err(|fault| not_described(user, fault))?)?.1)
    }

    /// Creates a user, or replaces its password. Open connections stay. The client sends a salted hash, which is enough
    /// to log in, so the connection should have TLS.
    ///
    /// # Errors
    /// [`ErrorKind::Usage`] for an empty password or an invalid number of iterations; `UNACCEPTABLE_CREDENTIAL` for an empty
    /// name.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::admin::{ScramMechanism, ScramPassword};
    ///
    /// admin.set_scram_password("alice", ScramPassword::new(ScramMechanism::Sha256, "secret")).await?;
    /// # Ok(()) }
    /// ```
    pub async fn set_scram_password(&self, user: &str, password: ScramPassword) -> Result<()> {
        let action = format!("set the password of user {user}");
        if let Some(problem) = password.problem() {
            return Err(Error::new(ErrorKind::Usage, format_args!("cannot {action}: {problem}")));
        }
        let salted =
            users::salted(user, password.mechanism.hash(), password.password.as_bytes(), password.iterations);
        users::alter_user(self.cluster(), Vec::new(), vec![salted])
            .await
            .map_err(|fault| cannot(action, fault))
    }

    /// Deletes a user's password for one mechanism. Open connections stay.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`]
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for credential in admin.describe_scram_user("alice").await? {
    ///     admin.delete_scram_password("alice", credential.mechanism).await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn delete_scram_password(&self, user: &str, mechanism: ScramMechanism) -> Result<()> {
        let deletion = ScramCredentialDeletion { name: user.to_owned(), mechanism: mechanism.hash() as i8 };
        let result = users::alter_user(self.cluster(), vec![deletion], Vec::new()).await;
        result.map_err(|fault| cannot(format_args!("delete the password of user {user}"), fault))
    }
}
