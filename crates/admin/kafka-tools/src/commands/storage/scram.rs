//! `--add-scram`: a user and its credentials (RFC 5802), as the first records of a cluster. Kafka:
//! `ScramParser`, `ScramFormatter`.
//!
//! `SCRAM-SHA-256=[name=alice,password=alice-secret]`, or with `salt` and `saltedpassword` (both base64) in place of the
//! password; `iterations` is 4096 unless given. A value may be in double quotes and has no comma.

use std::collections::BTreeMap;

use klamm_base::base64;
use klamm_base::rng::Rng;
use klamm_metadata::records::UserScramCredentialRecord;
use klamm_security::sasl::scram::{Hash as Mechanism, ITERATIONS_MAX, ITERATIONS_MIN};

/// Number of bytes of a random salt.
const SALT_BYTES: usize = 24;

/// Why an argument is invalid, with Kafka's messages.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScramFault {
    #[error("Failed to find equals sign in SCRAM argument '{argument}'")]
    NoMechanism { argument: String },
    #[error("The add-scram mechanism {name} is not supported.")]
    Mechanism { name: String },
    #[error("Expected configuration string to start with [")]
    NotOpened,
    #[error("Expected configuration string to end with ]")]
    NotClosed,
    #[error("No equals sign found in SCRAM component: {component}")]
    NoValue { component: String },
    #[error("You must supply 'name' to add-scram")]
    NoName,
    #[error("Failed to decode given salt: {text}")]
    Salt { text: String },
    #[error("Failed to parse iterations count: {text}")]
    Iterations { text: String },
    #[error("You must supply one of 'password' or 'saltedpassword' to add-scram")]
    NoPassword,
    #[error("You must supply 'salt' with 'saltedpassword' to add-scram")]
    NoSalt,
    #[error("Failed to decode given saltedPassword: {text}")]
    SaltedPassword { text: String },
    #[error("Unknown SCRAM configurations: {}", .names.join(", "))]
    Unknown { names: Vec<String> },
    #[error("The 'iterations' value must be >= {ITERATIONS_MIN} for add-scram using {mechanism}")]
    TooFewIterations { mechanism: Mechanism },
    #[error("The 'iterations' value must be <= {ITERATIONS_MAX} for add-scram using {mechanism}")]
    TooManyIterations { mechanism: Mechanism },
    // Java's message.
    #[error("Empty key")]
    EmptyPassword,
}

/// The record of a user that an argument describes.
pub(super) fn user(argument: &str, rng: &mut dyn Rng) -> Result<UserScramCredentialRecord, ScramFault> {
    let (mechanism, components) = split(argument.trim())?;
    let mut values = BTreeMap::new();
    // Commas at the end are ignored.
    for component in components.trim_end_matches(',').split(',') {
        let (name, value) = component
            .split_once('=')
            .ok_or_else(|| ScramFault::NoValue { component: component.to_owned() })?;
        values.insert(name, unquoted(value));
    }
    let name = values.remove("name").ok_or(ScramFault::NoName)?;
    let salt = match values.remove("salt") {
        Some(text) => {
            Some(base64::decode_as_java(text).ok_or_else(|| ScramFault::Salt { text: text.to_owned() })?)
        }
        None => None,
    };
    let iterations = match values.remove("iterations") {
        Some(text) => text.parse().map_err(|_| ScramFault::Iterations { text: text.to_owned() })?,
        None => ITERATIONS_MIN,
    };
    let password = password(&mut values, salt.is_some())?;
    if !values.is_empty() {
        return Err(ScramFault::Unknown { names: values.into_keys().map(str::to_owned).collect() });
    }
    match iterations {
        ..ITERATIONS_MIN => return Err(ScramFault::TooFewIterations { mechanism }),
        ITERATIONS_MIN..=ITERATIONS_MAX => {}
        _ => return Err(ScramFault::TooManyIterations { mechanism }),
    }
    let salt = salt.unwrap_or_else(|| random_salt(rng));
    let salted = match password {
        Password::Plain(password) => salted(mechanism, password.as_bytes(), &salt, iterations)?,
        Password::Salted(salted) => salted,
    };
    let (stored_key, server_key) = mechanism.keys(&salted).ok_or(ScramFault::EmptyPassword)?;
    let name = name.to_owned();
    let mechanism = mechanism as i8;
    Ok(UserScramCredentialRecord { name, mechanism, salt: salt.into(), stored_key, server_key, iterations })
}

/// The mechanism with this name, as in `--add-scram` and in the settings of a user.
pub(crate) fn mechanism(name: &str) -> Option<Mechanism> {
    Mechanism::from_name(name)
}

/// The mechanism, and the text in the brackets.
fn split(argument: &str) -> Result<(Mechanism, &str), ScramFault> {
    let no_mechanism = || ScramFault::NoMechanism { argument: argument.to_owned() };
    let (name, components) = argument.split_once('=').ok_or_else(no_mechanism)?;
    let mechanism = mechanism(name).ok_or_else(|| ScramFault::Mechanism { name: name.to_owned() })?;
    let components = components.strip_prefix('[').ok_or(ScramFault::NotOpened)?;
    Ok((mechanism, components.strip_suffix(']').ok_or(ScramFault::NotClosed)?))
}

fn unquoted(value: &str) -> &str {
    let inside = value.strip_prefix('"').and_then(|value| value.strip_suffix('"'));
    inside.unwrap_or(value)
}

enum Password<'a> {
    Plain(&'a str),
    Salted(Vec<u8>),
}

/// The plain password if there is one, else the salted one.
fn password<'a>(values: &mut BTreeMap<&str, &'a str>, is_salted: bool) -> Result<Password<'a>, ScramFault> {
    let salted = values.remove("saltedpassword");
    match (values.remove("password"), salted) {
        (Some(password), _) => Ok(Password::Plain(password)),
        (None, None) => Err(ScramFault::NoPassword),
        (None, Some(_)) if !is_salted => Err(ScramFault::NoSalt),
        (None, Some(text)) => match base64::decode_as_java(text) {
            Some(bytes) => Ok(Password::Salted(bytes)),
            None => Err(ScramFault::SaltedPassword { text: text.to_owned() }),
        },
    }
}

pub(crate) fn random_salt(rng: &mut dyn Rng) -> Vec<u8> {
    std::iter::repeat_with(|| rng.next_u64().to_le_bytes()).flatten().take(SALT_BYTES).collect()
}

/// The salted password. Java refuses an empty password as a key.
pub(crate) fn salted(
    mechanism: Mechanism,
    password: &[u8],
    salt: &[u8],
    iterations: i32,
) -> Result<Vec<u8>, ScramFault> {
    if password.is_empty() {
        return Err(ScramFault::EmptyPassword);
    }
    Ok(mechanism.salted_password(password, salt, iterations))
}

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_base::rng::SeededRng;

    fn parsed(argument: &str) -> UserScramCredentialRecord {
        user(argument, &mut SeededRng::new(1)).expect(argument)
    }

    fn signed(bytes: &[u8]) -> Vec<i8> {
        bytes.iter().map(|byte| *byte as i8).collect()
    }

    /// What Kafka 4.4.0's tool printed for the same arguments.
    #[test]
    fn keys_are_kafkas() {
        let alice = parsed("SCRAM-SHA-256=[name=a,password=b,salt=N3E]");
        assert_eq!((alice.mechanism, alice.iterations, &alice.salt[..]), (1, 4096, &b"7q"[..]));
        assert_eq!(
            signed(&alice.stored_key),
            [
                -32, 9, 92, 107, -9, 90, 4, 124, -53, -24, -35, 103, -60, -5, -36, -95, -39, 41, 106, 84,
                -28, -7, 48, 16, -24, 96, -17, -77, -45, 61, -127, 42
            ]
        );
        assert_eq!(
            signed(&alice.server_key),
            [
                -119, 10, 6, -84, -90, 73, -104, -112, -19, 123, -87, 70, 63, -126, -117, -29, -2, 14, 51,
                55, 74, -94, -52, -25, -101, -71, 110, -43, -107, -15, -59, 46
            ]
        );
        let bob =
            parsed(r#" SCRAM-SHA-512=[name="bob b",iterations=8192,salt="N3E=",saltedpassword="YCE=",] "#);
        assert_eq!((bob.name.as_str(), bob.mechanism, bob.iterations), ("bob b", 2, 8192));
        assert_eq!(signed(&bob.stored_key)[..8], [113, 118, -93, 73, -7, 30, -78, -31]);
        assert_eq!(signed(&bob.server_key)[56..], [-72, 59, 17, -62, 15, 6, 12, 7]);
    }

    /// The example of RFC 7677, section 3: its client key has this stored key.
    #[test]
    fn keys_are_those_of_the_standard() {
        let pencil = parsed("SCRAM-SHA-256=[name=user,password=pencil,salt=W22ZaJ0SNY7soEsUEjb6gQ==]");
        assert_eq!(
            Some(&pencil.stored_key[..]),
            base64::decode_as_java("WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=").as_deref()
        );
        assert_eq!(
            Some(&pencil.server_key[..]),
            base64::decode_as_java("wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=").as_deref()
        );
    }

    #[test]
    fn random_salts_differ() {
        let rng = &mut SeededRng::new(1);
        let mut salt = || user("SCRAM-SHA-256=[name=a,password=b]", rng).expect("a user").salt;
        let (one, two) = (salt(), salt());
        assert!(one != two && one.len() == SALT_BYTES);
    }
}
