//! The signed requests of other workers (Kafka: `InternalClusterResource`).

use klamm_http::{Request, Status};

use super::body::{self, Config};
use crate::herder::Herder;
use crate::refusal::Refusal;
use crate::settings::VERIFIED_ALGORITHMS;
use crate::signature::{ALGORITHM_FIELD, Algorithm, SIGNATURE_FIELD};

pub async fn put_tasks(herder: &Herder, request: &Request, name: &str) -> Result<(), Refusal> {
    if herder.is_standalone() {
        return Err(Refusal::failed(
            "Kafka Connect in standalone mode does not support externally setting task configurations.",
        ));
    }
    verify(herder, request)?;
    let json = body::parse(&request.body).map_err(Refusal::bad_request)?;
    let tasks = json.as_array().ok_or_else(|| Refusal::bad_request("The tasks must be a JSON array"))?;
    let mut configs = Vec::new();
    for task in tasks {
        let config = Config::of(task).map_err(Refusal::bad_request)?;
        configs.push(config.values);
    }
    herder.put_tasks(name, &configs).await
}

pub async fn fence(herder: &Herder, request: &Request, name: &str) -> Result<(), Refusal> {
    if herder.is_standalone() {
        return Err(Refusal::failed(
            "Kafka Connect in standalone mode does not support exactly-once source connectors.",
        ));
    }
    verify(herder, request)?;
    herder.fence(name).await
}

/// Checks that the body is signed with the current session key.
fn verify(herder: &Herder, request: &Request) -> Result<(), Refusal> {
    let signature = request.head.field(SIGNATURE_FIELD);
    let name = request.head.field(ALGORITHM_FIELD);
    if signature.is_empty() || name.is_empty() {
        return Err(Refusal::bad_request("Internal request missing required signature"));
    }
    let allowed = herder.settings.list(&VERIFIED_ALGORITHMS);
    let is_allowed = allowed.iter().any(|other| other.eq_ignore_ascii_case(&name));
    let algorithm = if is_allowed { Algorithm::named(&name) } else { None };
    let Some(algorithm) = algorithm else {
        return Err(Refusal::bad_request(format!(
            "This worker does not support the '{name}' key signing algorithm used by other workers. This worker is currently \
             configured to use: [{}]. Check that all workers' configuration files permit the same set of signature algorithms, and \
             correct any misconfigured worker and restart it.",
            allowed.join(", ")
        )));
    };
    let (status, message) = match &herder.configs.state().session_key {
        Some(session) if algorithm.verifies(&session.key, &request.body, &signature) => return Ok(()),
        Some(_) => (Status::Forbidden, "Internal request contained invalid signature."),
        None => (
            Status::ServiceUnavailable,
            "This worker is still starting up and has not been able to read a session key from the config topic yet",
        ),
    };
    Err(Refusal::Error(status, message.to_owned()))
}
