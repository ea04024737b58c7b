//! SCRAM credentials of users (Kafka: `KafkaAdminClient.describeUserScramCredentials`, `alterUserScramCredentials`).

use klamm_base::rng::Rng;
pub use klamm_security::sasl::scram::{Hash, ITERATIONS_MAX, ITERATIONS_MIN};
pub use klamm_wire::alter_user_scram_credentials::{ScramCredentialDeletion, ScramCredentialUpsertion};
pub use klamm_wire::describe_user_scram_credentials::DescribeUserScramCredentialsResult as DescribedUser;
use klamm_wire::describe_user_scram_credentials::UserName;
use klamm_wire::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};

use crate::security::random::OsRng;
use crate::{ClientFault, Cluster};

/// The credentials of these users; without names, of all users. Each user has its own error code.
///
/// # Errors
/// [`ClientFault`] for the whole request.
pub async fn describe_users(cluster: &Cluster, names: &[String]) -> Result<Vec<DescribedUser>, ClientFault> {
    let users: Vec<UserName> = names.iter().map(|name| UserName { name: name.clone() }).collect();
    let request = DescribeUserScramCredentialsRequest { users: (!users.is_empty()).then_some(users) };
    let response = cluster.send_to_any(&request).await?;
    ClientFault::check(response.error_code, response.error_message)?;
    Ok(response.results)
}

/// A credential with a random salt.
pub fn salted(user: &str, hash: Hash, password: &[u8], iterations: i32) -> ScramCredentialUpsertion {
    let salt = [OsRng.next_u64(), OsRng.next_u64(), OsRng.next_u64()].map(u64::to_le_bytes).concat();
    ScramCredentialUpsertion {
        name: user.to_owned(),
        mechanism: hash as i8,
        iterations,
        salted_password: hash.salted_password(password, &salt, iterations).into(),
        salt: salt.into(),
        ..Default::default()
    }
}

/// Removes and sets credentials of one user.
///
/// # Errors
/// [`ClientFault`]
pub async fn alter_user(
    cluster: &Cluster,
    deletions: Vec<ScramCredentialDeletion>,
    upsertions: Vec<ScramCredentialUpsertion>,
) -> Result<(), ClientFault> {
    let request = AlterUserScramCredentialsRequest { deletions, upsertions };
    let response = cluster.send_to_controller(&request, |response| {
        response.results.first().map_or(0, |result| result.error_code)
    });
    let mut results = response.await?.results.into_iter();
    results.try_for_each(|result| ClientFault::check(result.error_code, result.error_message))
}
