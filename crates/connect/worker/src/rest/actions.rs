//! The resources under `/connectors/{name}/actions`, which Java's worker lacks.

use klamm_http::{Request, Response, Status};
use serde_json::{Value, json};

use super::body;
use super::views::respond;
use crate::herder::Herder;
use crate::refusal::Refusal;

pub async fn start(
    herder: &Herder,
    request: &Request,
    connector: &str,
    action: &str,
) -> Result<Response, Refusal> {
    let arguments = if request.body.is_empty() { json!({}) } else { body::json(request)? };
    if !arguments.is_object() {
        return Err(Refusal::bad_request("The arguments of an action must be a JSON object"));
    }
    let id = herder.start_action(connector, action, arguments).await?;
    Ok(respond(Status::Accepted, &json!({"id": id, "state": "RUNNING"})))
}

/// A failed action is not a failed request, so that a client knows which errors are worth another request.
pub async fn poll(herder: &Herder, connector: &str, action: &str, id: &str) -> Result<Value, Refusal> {
    Ok(match herder.poll_action(connector, action, id).await? {
        None => json!({"id": id, "state": "RUNNING"}),
        Some(Ok(result)) => json!({"id": id, "state": "DONE", "result": result}),
        Some(Err(failure)) => json!({"id": id, "state": "FAILED", "trace": failure.message}),
    })
}
