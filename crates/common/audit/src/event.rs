//! What a client has asked for, and what has become of it.

use std::net::IpAddr;

use serde_json::Value;

/// Replaces a value that is or may be a secret.
pub const HIDDEN: &str = "[hidden]";

/// The interface that a client has used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Service {
    Broker,
    Controller,
    Console,
    Rest,
    Registry,
    Connect,
}

/// The sender of a request.
#[derive(Clone, Debug)]
pub struct Client {
    pub service: Service,
    /// Such as `User:alice`. After a failed login, it is only what the client has claimed, and may be empty.
    pub principal: String,
    pub address: IpAddr,
    /// The name of a node's listener.
    pub listener: Option<String>,
    /// The client id, which the client chooses freely.
    pub application: Option<String>,
    /// Whether another node has passed the request on.
    pub is_forwarded: bool,
    /// Set if the client has used a delegation token, which another user may have created. It is empty if it is unknown.
    pub token_id: Option<String>,
}

impl Client {
    pub fn new(service: Service, user: &str, address: IpAddr) -> Client {
        let principal = if user.is_empty() { String::new() } else { format!("User:{user}") };
        let address = address.to_canonical();
        Client {
            service,
            principal,
            address,
            listener: None,
            application: None,
            is_forwarded: false,
            token_id: None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Activity {
    Create,
    Read,
    Update,
    Delete,
    /// A right that fits none of these, such as ClusterAction.
    Other,
}

impl Activity {
    /// The usual meaning of a method of HTTP.
    pub fn of_method(method: &str) -> Activity {
        match method {
            "GET" | "HEAD" => Activity::Read,
            "DELETE" => Activity::Delete,
            _ => Activity::Update,
        }
    }
}

/// The result for one resource. Its text is Kafka's name of an error, or a status of HTTP. Messages are never recorded,
/// because they can cite secret values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Success,
    /// The client lacks a right.
    Denied(String),
    Failed(String),
    /// The change may have been made or not, such as after a timeout.
    InDoubt(String),
    /// The client has left, or the process has stopped, before there was a result.
    Interrupted,
}

impl Outcome {
    pub fn of_status(status: u16) -> Outcome {
        match status {
            ..=399 => Outcome::Success,
            401 | 403 => Outcome::Denied(status.to_string()),
            500 | 502..=504 => Outcome::InDoubt(status.to_string()),
            _ => Outcome::Failed(status.to_string()),
        }
    }

    pub fn code(&self) -> &str {
        match self {
            Outcome::Success => "OK",
            Outcome::Interrupted => "INTERRUPTED",
            Outcome::Denied(code) | Outcome::Failed(code) | Outcome::InDoubt(code) => code,
        }
    }

    /// Whether nothing has changed for certain. Clients without any right can cause these outcomes.
    pub(crate) fn is_refusal(&self) -> bool {
        matches!(self, Outcome::Denied(_) | Outcome::Failed(_))
    }
}

/// Something that a request is about.
#[derive(Clone, Debug)]
pub struct Resource {
    /// Such as `topic`, `group` or `acl`.
    pub kind: &'static str,
    pub name: String,
    /// Tells it from earlier resources with the same name.
    pub id: Option<String>,
    /// The new values. They must contain neither records nor secrets. Of two with the same name, the last one counts.
    pub details: Vec<(&'static str, Value)>,
    pub outcome: Outcome,
}

impl Resource {
    /// A resource without a result yet.
    pub fn new(kind: &'static str, name: impl Into<String>) -> Resource {
        Resource { kind, name: name.into(), id: None, details: Vec::new(), outcome: Outcome::Interrupted }
    }

    /// The cluster as a whole, with the name that it has in ACLs.
    pub fn cluster() -> Resource {
        Resource::new("cluster", "kafka-cluster")
    }

    pub fn with(mut self, name: &'static str, value: impl Into<Value>) -> Resource {
        self.set(name, value);
        self
    }

    /// Adds a detail, unless it is null.
    pub fn set(&mut self, name: &'static str, value: impl Into<Value>) {
        let value = value.into();
        if !value.is_null() {
            self.details.push((name, value));
        }
    }

    /// An estimate of its memory, in bytes.
    pub fn size(&self) -> usize {
        let details = self.details.iter().map(|(_, value)| size_of_value(value));
        size_of::<Resource>() + self.name.len() + details.sum::<usize>()
    }
}

fn size_of_value(value: &Value) -> usize {
    2 * size_of::<Value>()
        + match value {
            Value::String(text) => text.len(),
            Value::Array(items) => items.iter().map(size_of_value).sum(),
            Value::Object(members) => {
                members.iter().map(|(name, member)| name.len() + size_of_value(member)).sum()
            }
            _ => 0,
        }
}

/// One request.
#[derive(Clone, Debug)]
pub struct Event {
    pub client: Client,
    /// The name of Kafka's API, or the method and the path of HTTP.
    pub operation: String,
    pub activity: Activity,
    pub resources: Vec<Resource>,
}

impl Event {
    /// A request of HTTP. Its query is left out, because that can contain the keys of records.
    pub fn of_http(client: Client, method: &str, path: &str, mut resources: Vec<Resource>) -> Event {
        if resources.is_empty() {
            resources.push(Resource::cluster());
        }
        let activity = Activity::of_method(method);
        Event { client, operation: format!("{method} {path}"), activity, resources }
    }

    /// Gives all resources the same result.
    pub fn with_outcome(mut self, outcome: &Outcome) -> Event {
        self.resources.iter_mut().for_each(|resource| resource.outcome = outcome.clone());
        self
    }
}
