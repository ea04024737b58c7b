//! The fields of an event of the audit log, and what it is about.

use klamm_audit::TopicPatterns;
use serde_json::Value;

pub struct Event {
    json: Value,
    /// The positions of the resources that a search has asked for; `None` for all.
    selected: Option<Vec<usize>>,
}

/// What a search asks for.
#[derive(Clone, Copy)]
pub enum Wanted<'a> {
    /// The text of the flag, and the same as a pattern.
    Topic(&'a str, &'a TopicPatterns),
    Group(&'a str),
    Any(&'a str),
}

/// One line of the table: a resource of an event, or an event without resources.
pub struct Row<'a> {
    pub event: &'a Event,
    pub resource: String,
    pub result: &'a str,
    pub details: String,
}

impl Event {
    /// `None` for other JSON.
    pub fn new(json: Value) -> Option<Event> {
        (json["time"].is_i64() && json["class_uid"].is_u64()).then_some(Event { json, selected: None })
    }

    pub fn json(&self) -> &Value {
        &self.json
    }

    /// The first of these texts that the event has.
    fn text(&self, pointers: &[&str]) -> &str {
        pointers.iter().find_map(|pointer| self.json.pointer(pointer)?.as_str()).unwrap_or_default()
    }

    pub fn time_ms(&self) -> i64 {
        self.json["time"].as_i64().unwrap_or_default()
    }

    /// The time of the first one, if the event stands for several.
    pub fn start_ms(&self) -> i64 {
        self.json["start_time"].as_i64().unwrap_or(self.time_ms())
    }

    pub fn count(&self) -> u64 {
        self.json["count"].as_u64().unwrap_or(1)
    }

    pub fn log_name(&self) -> &str {
        self.text(&["/metadata/log_name"])
    }

    pub fn service(&self) -> &str {
        self.text(&["/api/service/name", "/service/name"])
    }

    pub fn user(&self) -> &str {
        self.text(&["/actor/user/name", "/user/name"])
    }

    pub fn address(&self) -> &str {
        self.text(&["/src_endpoint/ip"])
    }

    pub fn client_id(&self) -> &str {
        self.text(&["/actor/app_name"])
    }

    pub fn operation(&self) -> &str {
        self.text(&["/api/operation", "/metadata/event_code"])
    }

    /// Whether the name of the operation or of its activity, such as `Read`, has this text.
    pub fn has_operation(&self, text: &str) -> bool {
        let text = text.to_lowercase();
        self.operation().to_lowercase().contains(&text)
            || self.text(&["/activity_name"]).to_lowercase() == text
    }

    /// Identifies the writer.
    pub fn process(&self) -> String {
        format!("{} on {}", self.log_name(), self.text(&["/metadata/log_provider"]))
    }

    /// A denied change is a denial too.
    pub fn is_of_kind(&self, kind: &str) -> bool {
        self.text(&["/metadata/event_code"]) == kind
            || (kind == "denial" && self.json["status_detail"] == "denied")
    }

    pub fn is_success(&self) -> bool {
        self.json["status_id"] == 1
    }

    fn resources(&self) -> &[Value] {
        self.json["resources"].as_array().map_or(&[], Vec::as_slice)
    }

    /// Selects the resources that are wanted. Returns whether the event has one for each wish.
    pub fn narrow(&mut self, wanted: &[Wanted<'_>]) -> bool {
        let resources = self.resources();
        let has_all = wanted.iter().all(|wish| resources.iter().any(|resource| wish.matches(resource)));
        let selected =
            (0..resources.len()).filter(|at| wanted.iter().any(|wish| wish.matches(&resources[*at])));
        self.selected = (!wanted.is_empty()).then(|| selected.collect());
        has_all
    }

    pub fn rows(&self) -> Vec<Row<'_>> {
        let repeated = self.json["count"].as_u64().filter(|_| !self.is_of_kind("lost"));
        let token = self.json["unmapped"]["delegation_token"].as_str();
        let notes = repeated
            .map(|count| format!("repeated={count} "))
            .into_iter()
            .chain(token.map(|id| format!("token={id} ")));
        let notes = String::from_iter(notes);
        let row = |resource: String, result, details: &str| Row {
            event: self,
            resource,
            result,
            details: format!("{notes}{details}").trim_end().to_owned(),
        };
        if self.resources().is_empty() {
            let details = self.text(&["/message", "/status_detail", "/auth_protocol"]);
            let process = if self.json["app"].is_object() { self.log_name() } else { "" };
            return vec![row(process.to_owned(), if self.is_success() { "OK" } else { "FAILED" }, details)];
        }
        let is_selected = |at: &usize| self.selected.as_ref().is_none_or(|selected| selected.contains(at));
        let selected = self.resources().iter().enumerate().filter(|(at, _)| is_selected(at));
        let rows = selected.map(|(_, resource)| {
            let name = format!("{}:{}", word(&resource["type"]), word(&resource["name"]));
            row(name, resource["data"]["result"].as_str().unwrap_or_default(), &details(&resource["data"]))
        });
        rows.collect()
    }
}

impl Wanted<'_> {
    fn matches(self, resource: &Value) -> bool {
        let data = &resource["data"];
        let name = resource["name"].as_str().unwrap_or_default();
        match self {
            Wanted::Group(wanted) => concerns(resource, "group", wanted, &|name| name == wanted),
            Wanted::Topic(wanted, pattern) => {
                let settings = &data["settings"];
                match resource["type"].as_str().unwrap_or_default() {
                    "subject" => name
                        .strip_suffix("-key")
                        .or(name.strip_suffix("-value"))
                        .is_some_and(|it| pattern.matches(it)),
                    "connector" => {
                        let lists = ["topic", "topics", "kafka.topic"]
                            .into_iter()
                            .filter_map(|it| settings[it].as_str());
                        lists.flat_map(|list| list.split(',')).any(|topic| pattern.matches(topic.trim()))
                    }
                    // These settings are the defaults of all topics.
                    "cluster" | "node" => {
                        settings.as_object().is_some_and(|all| all.keys().any(|it| it.starts_with("log.")))
                    }
                    _ => concerns(resource, "topic", wanted, &|name| pattern.matches(name)),
                }
            }
            Wanted::Any(wanted) => {
                let principal = format!("User:{}", wanted.strip_prefix("User:").unwrap_or(wanted));
                let is_owner =
                    resource["type"] == "quota" && name.split(',').any(|it| it == format!("user={wanted}"));
                let is_named = ["topic", "group", "link"].iter().any(|field| data[field] == wanted);
                name == wanted
                    || resource["uid"] == wanted
                    || data["principal"] == principal
                    || is_owner
                    || is_named
            }
        }
    }
}

/// Whether a resource is a wanted topic or group, belongs to one, or is an ACL for one.
fn concerns(resource: &Value, kind: &str, wanted: &str, is_wanted: &dyn Fn(&str) -> bool) -> bool {
    let data = &resource["data"];
    let name = resource["name"].as_str().unwrap_or_default();
    match data["resource_type"] == kind.to_uppercase() {
        true => is_wanted(name) || name == "*" || (data["pattern"] == "PREFIXED" && wanted.starts_with(name)),
        false => (resource["type"] == kind && is_wanted(name)) || data[kind].as_str().is_some_and(is_wanted),
    }
}

/// The new values as `name=value`. Settings are listed without the name of their object.
fn details(data: &Value) -> String {
    let members = |value: &'_ Value| value.as_object().cloned().unwrap_or_default();
    let others =
        members(data).into_iter().filter(|(name, _)| !matches!(name.as_str(), "result" | "settings"));
    let pairs =
        others.chain(members(&data["settings"])).map(|(name, value)| format!("{name}={}", word(&value)));
    Vec::from_iter(pairs).join(" ")
}

/// Text with spaces is quoted, so that it cannot pass for further values.
fn word(value: &Value) -> String {
    match value.as_str() {
        Some(text) if !text.contains(char::is_whitespace) => text.to_owned(),
        _ => value.to_string(),
    }
}
