//! A registry for tests, and schemas for it.

use std::collections::HashMap;

use bytes::Bytes;
use klamm_http::{Head, Method, Request, Response};
use serde_json::{Value, json};

use crate::api::call::Call;
use crate::api::context::Context;
use crate::api::decide::decide;
use crate::subjects::level::Level;
use crate::subjects::state::State;

pub const NEW_FIELDS: &str = "Confluent-Accept-Unknown-Properties: true\r\n";
pub const SCHEMA_BYTES_MAX: usize = 2000;

pub type Topic = Vec<(Bytes, Option<Bytes>)>;

#[derive(Default)]
pub struct Registry {
    pub state: State,
    pub topic: Topic,
    /// Header fields of all requests.
    pub fields: &'static str,
    /// The client has no rights for subjects with this in their names.
    pub denied: Option<&'static str>,
    pub has_fixed_modes: bool,
}

impl Registry {
    /// Sends a request. `line` has its method and target.
    pub fn send(&mut self, line: &str, body: &[u8]) -> Response {
        let (method, target) = line.split_once(' ').expect("a method and a target");
        let methods = [Method::Get, Method::Head, Method::Post, Method::Put, Method::Delete];
        let method = methods.into_iter().find(|known| known.name() == method).expect("a method");
        let mut head = Head::new(method, target);
        for (name, value) in self.fields.lines().filter_map(|field| field.split_once(':')) {
            head = head.with_field(name, value);
        }
        let call = match Call::parse(&Request::new(head, Bytes::copy_from_slice(body))) {
            Ok(call) => call,
            Err(response) => return response,
        };
        let context = Context {
            schema_bytes_max: SCHEMA_BYTES_MAX,
            default_level: Level::Backward,
            modes_mutable: !self.has_fixed_modes,
            cluster_id: "cluster",
            group_id: "group",
            allows: &|_, subject| self.denied.is_none_or(|denied| !subject.contains(denied)),
        };
        let decision = decide(&self.state, &call, &context);
        let may_write = call.is_write() && decision.response.status.code() < 300;
        assert!(may_write || decision.records.is_empty(), "{line}");
        for (key, value) in decision.records {
            self.append(key, value);
        }
        decision.response
    }

    pub fn append(&mut self, key: Bytes, value: Option<Bytes>) {
        self.state.replay(&key, value.as_deref()).expect("a valid record");
        self.topic.push((key, value));
    }

    /// Appends a record that the state may skip.
    pub fn offer(&mut self, key: Bytes, value: Option<Bytes>) {
        self.state.replay(&key, value.as_deref()).ok();
        self.topic.push((key, value));
    }

    /// A record of another registry.
    pub fn receive(&mut self, key: &str, value: &str) {
        self.append(key.to_owned().into(), Some(value.to_owned().into()));
    }

    /// The body of any response.
    pub fn call(&mut self, line: &str, body: &Value) -> Value {
        let response = self.send(line, body.to_string().as_bytes());
        let body: Value = serde_json::from_slice(&response.body).expect("JSON");
        let code = body["error_code"].as_u64().unwrap_or(200).to_string();
        assert_eq!(code[..3], response.status.code().to_string(), "{line}: {body}");
        body
    }

    #[track_caller]
    pub fn ok(&mut self, line: &str, body: &Value) -> Value {
        let body = self.call(line, body);
        assert!(body["error_code"].is_null(), "{line}: {body}");
        body
    }

    #[track_caller]
    pub fn get(&mut self, target: &str) -> Value {
        self.ok(&format!("GET {target}"), &Value::Null)
    }

    #[track_caller]
    pub fn delete(&mut self, target: &str) -> Value {
        self.ok(&format!("DELETE {target}"), &Value::Null)
    }

    /// Registers a schema and returns its id.
    #[track_caller]
    pub fn register(&mut self, subject: &str, body: &Value) -> Value {
        self.ok(&format!("POST /subjects/{subject}/versions"), body)["id"].take()
    }

    /// Expects a refusal and returns its message.
    #[track_caller]
    pub fn refuses(&mut self, line: &str, body: &Value, code: i32) -> String {
        let body = self.call(line, body);
        assert_eq!(body["error_code"], code, "{line}: {body}");
        body["message"].as_str().expect("a message").to_owned()
    }

    #[track_caller]
    pub fn fails(&mut self, line: &str, code: i32) -> String {
        self.refuses(line, &Value::Null, code)
    }

    pub fn set_level(&mut self, subject: &str, level: &str) {
        self.ok(&format!("PUT /config/{subject}"), &json!({"compatibility": level}));
    }

    #[track_caller]
    pub fn set_mode(&mut self, subject: &str, mode: &str) {
        self.ok(&format!("PUT /mode/{subject}"), &json!({"mode": mode}));
    }

    /// A registry that starts after the first `count` records were compacted, and their tombstones have expired.
    pub fn restarted(&self, count: usize) -> Registry {
        self.replayed(count, Registry::append)
    }

    /// Like [`Registry::restarted`], for a topic with records that are skipped.
    pub fn restarted_skipping(&self, count: usize) -> Registry {
        self.replayed(count, Registry::offer)
    }

    fn replayed(&self, count: usize, append: fn(&mut Registry, Bytes, Option<Bytes>)) -> Registry {
        let last: HashMap<&Bytes, usize> = self.topic[..count].iter().map(|(key, _)| key).zip(0..).collect();
        let mut registry = Registry::default();
        for (at, (key, value)) in self.topic.iter().enumerate() {
            if at >= count || last[key] == at && value.is_some() {
                append(&mut registry, key.clone(), value.clone());
            }
        }
        registry
    }

    pub fn compacted(&self) -> Registry {
        self.restarted(self.topic.len())
    }
}

/// A request with an Avro record whose fields are integers without defaults.
pub fn record(fields: &[&str]) -> Value {
    let fields: Vec<String> =
        fields.iter().map(|name| format!(r#"{{"name":"{name}","type":"int"}}"#)).collect();
    json!({"schema": format!(r#"{{"type":"record","name":"Row","fields":[{}]}}"#, fields.join(","))})
}

/// A request with a record that uses the type of [`record`].
pub fn referring(name: &str, subject: &str, version: i32) -> Value {
    json!({
        "schema": format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"row","type":"Row"}}]}}"#),
        "references": [{"name": "Row", "subject": subject, "version": version}],
    })
}

pub fn with(mut body: Value, name: &str, value: impl Into<Value>) -> Value {
    body[name] = value.into();
    body
}
