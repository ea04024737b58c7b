//! SCRAM credentials of users: `--describe` and `--alter`. Passwords are salted here and never sent.

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::admin::users::{self, ScramCredentialDeletion, ScramCredentialUpsertion};
use klamm_security::sasl::scram::{Hash as Mechanism, ITERATIONS_MIN};

use super::changes::Changes;
use super::of_future;
pub(super) use crate::commands::storage::scram::mechanism;
use crate::commands::storage::scram::{random_salt, salted};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::{self, Exception};

fn name_of(mechanism: i8) -> &'static str {
    match mechanism {
        1 => "SCRAM-SHA-256",
        2 => "SCRAM-SHA-512",
        _ => "UNKNOWN",
    }
}

/// Prints one line for each user with credentials: of these names, or of all users.
pub async fn describe(cluster: &Cluster, names: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let described = users::describe_users(cluster, names).await;
    for user in described.map_err(|fault| of_future(fault, "describeUserScramCredentials"))? {
        let name = &user.user;
        match ErrorCode::from_code(user.error_code) {
            ErrorCode::None => {
                let infos = user.credential_infos.iter();
                let infos =
                    infos.map(|info| format!("{}=iterations={}", name_of(info.mechanism), info.iterations));
                let infos = infos.collect::<Vec<String>>().join(", ");
                writeln!(env.out, "SCRAM credential configs for user-principal '{name}' are {infos}")?;
            }
            // Kafka prints nothing for a user without credentials.
            ErrorCode::ResourceNotFound => {}
            error => {
                let exception = Exception::of_code(error, user.error_message.clone());
                writeln!(
                    env.out,
                    "Error retrieving SCRAM credential configs for user-principal '{name}': ExecutionException: \
                     {exception}"
                )?;
            }
        }
    }
    Ok(())
}

/// Sets and removes credentials of one user.
pub async fn alter(
    cluster: &Cluster,
    user: &str,
    changes: &Changes,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let mut upsertions = Vec::new();
    for (name, text) in &changes.add {
        let Some(mechanism) = mechanism(name) else { continue };
        let (iterations, password) = credential(mechanism, name, text)?;
        let salt = random_salt(env.rng);
        let salted = salted(mechanism, password.as_bytes(), &salt, iterations);
        let salted = salted.map_err(|fault| Exception::illegal_argument(fault.to_string()))?;
        upsertions.push(ScramCredentialUpsertion {
            name: user.to_owned(),
            mechanism: mechanism as i8,
            iterations,
            salt: salt.into(),
            salted_password: salted.into(),
            ..Default::default()
        });
    }
    let deletions = changes.delete.iter().filter_map(|name| mechanism(name));
    let deletions = deletions
        .map(|mechanism| ScramCredentialDeletion { name: user.to_owned(), mechanism: mechanism as i8 });
    let altered = users::alter_user(cluster, deletions.collect(), upsertions).await;
    altered.map_err(|fault| of_future(fault, "alterUserScramCredentials"))?;
    Ok(())
}

/// `iterations=8192,password=secret` or `password=secret`.
fn credential<'a>(mechanism: Mechanism, name: &str, text: &'a str) -> Result<(i32, &'a str), Exception> {
    let invalid = || Exception::illegal_argument(format!("Invalid credential property {mechanism}={text}"));
    let (iterations, rest) = match text.strip_prefix("iterations=").and_then(|rest| rest.split_once(',')) {
        Some((iterations, rest)) => (Some(iterations), rest),
        None => (None, text),
    };
    let password = rest.strip_prefix("password=").ok_or_else(invalid)?;
    let iterations = match iterations {
        None | Some("-1") => ITERATIONS_MIN,
        Some(digits) if digits.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit()) => {
            let unreadable =
                |_| Exception::new(exception::ILLEGAL_ARGUMENT, format!("For input string: \"{digits}\""));
            digits.parse().map_err(unreadable)?
        }
        Some(_) => return Err(invalid()),
    };
    if iterations < ITERATIONS_MIN {
        return Err(Exception::illegal_argument(format!(
            "Iterations {iterations} is less than the minimum {ITERATIONS_MIN} required for {name}"
        )));
    }
    Ok((iterations, password))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_iterations_and_a_password() {
        let read = |text| credential(Mechanism::Sha256, "SCRAM-SHA-256", text);
        assert_eq!(read("password=a,b"), Ok((4096, "a,b")));
        assert_eq!(read("iterations=8192,password=p"), Ok((8192, "p")));
        assert_eq!(read("iterations=-1,password=p"), Ok((4096, "p")));
        for (text, output) in [
            ("secret", "Invalid credential property SCRAM_SHA_256=secret"),
            ("iterations=x,password=p", "Invalid credential property SCRAM_SHA_256=iterations=x,password=p"),
            ("iterations=,password=p", "For input string: \"\""),
            (
                "iterations=5,password=p",
                "Iterations 5 is less than the minimum 4096 required for SCRAM-SHA-256",
            ),
        ] {
            assert_eq!(read(text).expect_err(text).message(), output);
        }
    }
}
