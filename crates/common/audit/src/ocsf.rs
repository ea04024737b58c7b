//! Events as JSON of the Open Cybersecurity Schema Framework. Clients choose most of the text, so its length is limited,
//! and nothing in it can end a line.

use std::fmt::Write;

use serde_json::{Value, json};

use crate::event::{Activity, Client, Event, Outcome, Resource, Service};

const VERSION: &str = "1.8.0";
/// The beginning of each line. It tells the events from other lines of standard output.
pub const LINE_START: &str = r#"{"time":"#;

const AUTHENTICATION: u32 = 3002;
const LIFECYCLE: u32 = 6002;
const API_ACTIVITY: u32 = 6003;
/// The number of an activity or a status that OCSF has no name for.
const OTHER: u32 = 99;

/// Maximum length of a name or a value, in bytes.
const TEXT_MAX: usize = 2 << 10;
/// Maximum size of the details of one resource.
const DETAILS_MAX: usize = 256 << 10;
/// Size of the resources at which a further line begins. By default, rsyslog cuts lines at 8 KiB.
const RESOURCES_MAX: usize = 4 << 10;

/// The process that writes a log.
pub struct Origin {
    /// Such as `node-1`.
    pub name: String,
    pub host: String,
}

/// An event that only lacks its number.
#[derive(Clone, Debug)]
pub struct Entry {
    pub time_ms: i64,
    /// `login`, `change`, `denial`, `access`, `start`, `stop` or `lost`.
    pub(crate) code: &'static str,
    /// The members of a JSON object, without its braces.
    pub(crate) members: String,
    pub(crate) is_truncated: bool,
}

impl Entry {
    fn new(code: &'static str, class: u32, activity: (u32, &str), mut object: Value) -> Entry {
        let (activity_id, activity_name) = activity;
        object["category_uid"] = (class / 1000).into();
        object["class_uid"] = class.into();
        object["activity_id"] = activity_id.into();
        object["activity_name"] = activity_name.into();
        object["type_uid"] = (class * 100 + activity_id).into();
        let is_truncated = shorten(&mut object);
        let text = one_line(&object);
        Entry { time_ms: 0, code, members: text[1..text.len() - 1].to_owned(), is_truncated }
    }

    /// Appends the event and a line feed.
    pub fn write_line(&self, origin: &Origin, sequence: u64, out: &mut String) {
        let mut metadata = json!({
            "version": VERSION,
            "product": product(),
            "log_name": origin.name,
            "log_provider": origin.host,
            "event_code": self.code,
            "sequence": sequence,
        });
        if self.is_truncated {
            metadata["is_truncated"] = true.into();
        }
        let Entry { time_ms, members, .. } = self;
        let _ = writeln!(out, r#"{LINE_START}{time_ms},"metadata":{},{members}}}"#, one_line(&metadata));
    }

    /// The number in a line of [`Entry::write_line`], if the process with this name has written it.
    pub fn sequence_of(line: &[u8], name: &str) -> Option<u64> {
        let event: Value = serde_json::from_slice(line).ok()?;
        event["metadata"]["sequence"].as_u64().filter(|_| event["metadata"]["log_name"] == name)
    }

    /// The same event as a count of its repetitions.
    pub(crate) fn repeated(&self, count: u64, first_ms: i64, last_ms: i64) -> Entry {
        let members =
            format!(r#""count":{count},"start_time":{first_ms},"end_time":{last_ms},{}"#, self.members);
        Entry { time_ms: last_ms, members, ..*self }
    }
}

fn product() -> Value {
    json!({"name": "Klamm", "vendor_name": "Klamm", "version": env!("CARGO_PKG_VERSION")})
}

pub(crate) fn start(topics: &[String]) -> Entry {
    let object = json!({"app": product(), "severity_id": 1, "status_id": 1, "unmapped": {"topics": topics}});
    Entry::new("start", LIFECYCLE, (3, "Start"), object)
}

pub(crate) fn stop() -> Entry {
    Entry::new("stop", LIFECYCLE, (4, "Stop"), json!({"app": product(), "severity_id": 1, "status_id": 1}))
}

pub(crate) fn lost(count: u64, changes: u64, since_ms: i64) -> Entry {
    let object = json!({
        "app": product(),
        "severity_id": 4,
        "status_id": 2,
        "count": count,
        "start_time": since_ms,
        "message": format!("{count} events were lost, of which {changes} were changes"),
    });
    Entry::new("lost", LIFECYCLE, (OTHER, "Lose events"), object)
}

/// `failure` is the cause of a failed login.
pub(crate) fn login(client: &Client, mechanism: &str, failure: Option<&str>) -> Entry {
    let mut object = about(client);
    object["user"] = user(client, failure.is_none());
    object["service"] = service(client);
    if !mechanism.is_empty() {
        object["auth_protocol_id"] = OTHER.into();
        object["auth_protocol"] = mechanism.into();
    }
    set_status(&mut object, if failure.is_none() { (1, "Success") } else { (2, "Failure") });
    if let Some(cause) = failure {
        object["status_detail"] = cause.into();
    }
    Entry::new("login", AUTHENTICATION, (1, "Logon"), object)
}

/// Some resources of a request, as many as fit into a line.
pub(crate) struct Part<'a> {
    pub resources: &'a [Resource],
    /// The same in JSON, separated by commas.
    pub text: String,
    pub is_truncated: bool,
}

pub(crate) fn parts(mut rest: &[Resource]) -> impl Iterator<Item = Part<'_>> {
    std::iter::from_fn(move || {
        let mut part = Part { resources: &[], text: String::new(), is_truncated: false };
        let mut count = 0;
        while count < rest.len() && part.text.len() < RESOURCES_MAX {
            let (text, is_truncated) = resource(&rest[count]);
            part.text.extend([if count == 0 { "" } else { "," }, &text]);
            part.is_truncated |= is_truncated;
            count += 1;
        }
        (part.resources, rest) = rest.split_at(count);
        (count > 0).then_some(part)
    })
}

/// Also returns whether something is left out.
fn resource(resource: &Resource) -> (String, bool) {
    let mut object = json!({"type": resource.kind, "name": resource.name});
    object["data"] = resource.details.iter().cloned().collect();
    if let Some(id) = &resource.id {
        object["uid"] = id.as_str().into();
    }
    object["data"]["result"] = resource.outcome.code().into();
    let is_truncated = shorten(&mut object);
    let text = one_line(&object);
    if text.len() <= DETAILS_MAX {
        return (text, is_truncated);
    }
    object["data"] = json!({"result": resource.outcome.code()});
    (one_line(&object), true)
}

pub(crate) fn request(code: &'static str, event: &Event, part: &Part<'_>) -> Entry {
    let client = &event.client;
    let mut object = about(client);
    object["actor"] = json!({"user": user(client, true)});
    if let Some(application) = &client.application {
        object["actor"]["app_name"] = application.as_str().into();
    }
    object["api"] = json!({"operation": event.operation, "service": service(client)});
    let outcomes = || part.resources.iter().map(|resource| &resource.outcome);
    let is_any_done = outcomes().any(|outcome| *outcome == Outcome::Success);
    let open = outcomes().find(|outcome| matches!(outcome, Outcome::InDoubt(_) | Outcome::Interrupted));
    let denied = outcomes().find(|outcome| matches!(outcome, Outcome::Denied(_)));
    let decisive = open.or(denied).or_else(|| outcomes().find(|outcome| outcome.is_refusal()));
    let status = match decisive {
        None => (1, "Success"),
        Some(_) if is_any_done => (OTHER, "Partial"),
        Some(_) if open.is_some() => (0, "Unknown"),
        Some(_) => (2, "Failure"),
    };
    set_status(&mut object, status);
    object["status_code"] = decisive.map_or("OK", Outcome::code).into();
    if denied.is_some() {
        object["status_detail"] = "denied".into();
    }
    let activity = match event.activity {
        Activity::Create => (1, "Create"),
        Activity::Read => (2, "Read"),
        Activity::Update => (3, "Update"),
        Activity::Delete => (4, "Delete"),
        Activity::Other => (OTHER, "Other"),
    };
    let mut entry = Entry::new(code, API_ACTIVITY, activity, object);
    let _ = write!(entry.members, r#","resources":[{}]"#, part.text);
    entry.is_truncated |= part.is_truncated;
    entry
}

/// The members that say where a request has come from.
fn about(client: &Client) -> Value {
    let mut object = json!({"src_endpoint": {"ip": client.address.to_string()}});
    if let Some(listener) = &client.listener {
        object["dst_endpoint"] = json!({"name": listener});
    }
    if client.is_forwarded {
        object["unmapped"]["is_forwarded"] = true.into();
    }
    if let Some(id) = &client.token_id {
        object["unmapped"]["delegation_token"] = (if id.is_empty() { "unknown" } else { id }).into();
    }
    object
}

fn user(client: &Client, is_proved: bool) -> Value {
    let name = client.principal.split_once(':').map_or("", |(_, name)| name);
    if is_proved { json!({"name": name, "uid": client.principal}) } else { json!({"name": name}) }
}

fn service(client: &Client) -> Value {
    let name = match client.service {
        Service::Broker => "broker",
        Service::Controller => "controller",
        Service::Console => "console",
        Service::Rest => "rest",
        Service::Registry => "registry",
        Service::Connect => "connect",
    };
    json!({"name": name})
}

fn set_status(object: &mut Value, (id, name): (u32, &str)) {
    object["status_id"] = id.into();
    object["status"] = name.into();
    // These are "Informational" and "Low".
    object["severity_id"] = (if id == 1 { 1 } else { 2 }).into();
}

/// Cuts long strings. Returns whether there were any.
fn shorten(value: &mut Value) -> bool {
    match value {
        Value::String(text) if text.len() > TEXT_MAX => {
            text.truncate(text.floor_char_boundary(TEXT_MAX));
            true
        }
        Value::Array(items) => items.iter_mut().fold(false, |is_cut, item| shorten(item) | is_cut),
        Value::Object(members) => members.values_mut().fold(false, |is_cut, member| shorten(member) | is_cut),
        _ => false,
    }
}

/// JSON allows further control characters and separators in strings, which terminals and some readers of lines obey.
fn one_line(value: &Value) -> String {
    let text = value.to_string();
    let is_special =
        |it: char| it.is_control() || matches!(it, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if !text.contains(is_special) {
        return text;
    }
    let escaped =
        |it: char| if is_special(it) { format!("\\u{:04x}", u32::from(it)) } else { it.to_string() };
    text.chars().map(escaped).collect()
}
