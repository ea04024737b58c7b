//! What the settings of a search sink mean, whatever its class calls them.

use std::time::Duration;

use klamm_base::base64;
use klamm_config::tls::TlsOptions;
use klamm_connect_api::placeholder::Placeholders;
use klamm_connect_api::{Problem, Setting, Settings, Value};
use klamm_http::client::Url;

use super::bulk::RequestLimits;
use super::key::has_fields;
use super::retries::Retries;
use super::settings::*;
use crate::web;

/// A timeout of 0 is no limit in Java. Here every wait has one.
const TIMEOUT_FOR_ZERO: Duration = Duration::from_secs(300);

/// The settings of one connector class, and their translation into [`Options`].
pub trait Dialect: 'static {
    const SETTINGS: &'static [Setting];
    const WRITE_METHOD: Setting;

    fn options(settings: &Settings) -> Result<Options, Problem>;
}

pub struct Options {
    pub connection: Connection,
    pub retries: Retries,
    pub request_limits: RequestLimits,
    /// The topics whose documents get their ids from `ids_without_key` instead of the key.
    pub ignores_key: Topics,
    pub ids_without_key: IdSource,
    pub ignores_schema: Topics,
    pub has_compact_maps: bool,
    pub is_upsert: bool,
    /// The header with a document's version, which is otherwise the offset.
    pub version_header: Option<String>,
    pub routing: Routing,
    pub destination: Destination,
    /// Whether the request that creates an index has the mapping, which then takes precedence over index templates.
    pub maps_at_creation: bool,
    pub drops_invalid: bool,
    pub on_null: OnNull,
    /// Whether the user has left `on_null` to the class.
    pub has_default_on_null: bool,
    pub on_malformed: Behavior,
    pub on_conflict: Behavior,
    /// Whether a conflict fails the task unless a later record replaces the document.
    pub confirms_conflicts: bool,
    /// `None` if the form depends on the record.
    pub types: Option<Types>,
    pub changes: Changes,
}

/// How Debezium's events are treated.
pub struct Changes {
    /// `None` if those with a struct key are applied.
    pub applies_events: Option<bool>,
    pub truncates: bool,
    pub placeholders: Placeholders,
}

/// The form of dates, times and decimals in documents.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Types {
    Original,
    Readable,
}

pub struct Connection {
    /// The URLs of the servers, without a slash at the end.
    pub urls: Vec<String>,
    /// The value of the header field `Authorization`.
    pub authorization: Option<String>,
    /// `None` if the URLs begin with `http://`.
    pub tls: Option<TlsOptions>,
    /// The host and port of an HTTP proxy.
    pub proxy: Option<(String, u16)>,
    pub connect_timeout: Duration,
    pub read_timeout: Duration,
    pub idle_time_max: Duration,
}

pub enum Topics {
    All,
    Only(Vec<String>),
}

/// Where the id of a document comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum IdSource {
    Key,
    /// The id is `topic+partition+offset`.
    Position,
    /// The server chooses the id.
    Server,
}

/// What selects the shard of a document.
pub enum Routing {
    Id,
    Key,
    /// A JSON pointer into the document.
    Value(String),
}

#[derive(Default)]
pub struct Destination {
    /// Topics and the indices, aliases or data streams that exist for them. If it is empty, the task creates them.
    pub existing: Vec<(String, String)>,
    /// Topics whose indices have other names, and are created by the task.
    pub renamed: Vec<(String, String)>,
    pub data_stream: Option<DataStream>,
}

pub struct DataStream {
    pub prefix: Option<String>,
    pub timestamp_field: String,
    pub template: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum OnNull {
    Ignore,
    Delete,
    Fail,
}

/// What follows an item that the server has refused.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Behavior {
    Ignore,
    Warn,
    /// The record is reported as a bad record, so `errors.tolerance` applies.
    Report,
    Fail,
}

/// The settings that each class names or presets in its own way.
pub struct ClassSettings {
    pub flush_timeout: Setting,
    pub on_null: Setting,
    pub write_method: Setting,
    /// The prefix of all TLS settings, up to and including `ssl.`.
    pub tls: Setting,
}

impl Options {
    /// Reads the settings that all classes have.
    pub fn common(settings: &Settings, class: &ClassSettings) -> Result<Options, Problem> {
        let retries = settings.number(&MAX_RETRIES) as u32;
        let backoff = settings.millis(&RETRY_BACKOFF_MS);
        // -1 means that there is no limit.
        let bytes_max = usize::try_from(settings.number(&BULK_SIZE_BYTES)).unwrap_or(usize::MAX);
        let has_on_conflict = settings.is_set(&ON_CONFLICT);
        let on_conflict =
            if has_on_conflict { Behavior::from_settings(settings, &ON_CONFLICT) } else { Behavior::Warn };
        let types = if settings.is(&TYPES, "readable") { Types::Readable } else { Types::Original };
        Ok(Options {
            connection: Connection::from_settings(settings, &class.tls)?,
            retries: Retries::new(retries, backoff, settings.millis(&class.flush_timeout)),
            request_limits: RequestLimits { count: settings.number(&BATCH_SIZE) as usize, bytes: bytes_max },
            ignores_key: Topics::from_settings(settings, &KEY_IGNORE, &TOPIC_KEY_IGNORE),
            ids_without_key: IdSource::Position,
            ignores_schema: Topics::from_settings(settings, &SCHEMA_IGNORE, &TOPIC_SCHEMA_IGNORE),
            has_compact_maps: settings.flag(&COMPACT_MAP_ENTRIES),
            is_upsert: settings.is(&class.write_method, "upsert"),
            version_header: None,
            routing: Routing::Id,
            destination: Destination::default(),
            maps_at_creation: false,
            drops_invalid: settings.flag(&DROP_INVALID),
            on_null: OnNull::from_settings(settings, &class.on_null),
            on_malformed: Behavior::from_settings(settings, &ON_MALFORMED),
            has_default_on_null: !settings.is_set(&class.on_null),
            on_conflict,
            confirms_conflicts: !has_on_conflict,
            types: if settings.is(&TYPES, "auto") { None } else { Some(types) },
            changes: Changes::from_settings(settings)?,
        })
    }

    /// Whether a record can replace or delete the document of an earlier one.
    pub fn can_replace(&self, ids: IdSource) -> bool {
        ids == IdSource::Key && self.destination.data_stream.is_none()
    }

    /// Whether a change event with this key is applied. The originals refuse a key with fields as an id, so no
    /// index of theirs changes its form by default.
    pub fn applies_events(&self, key: &Value, ids: IdSource) -> bool {
        self.can_replace(ids) && self.changes.applies_events.unwrap_or(has_fields(key))
    }

    pub fn types_of(&self, key: &Value, ids: IdSource) -> Types {
        match self.types {
            Some(types) => types,
            None if self.applies_events(key, ids) => Types::Readable,
            None => Types::Original,
        }
    }

    /// Refuses settings for change events that the other options would leave without effect.
    pub fn checked(self) -> Result<Options, Problem> {
        let ids = if matches!(self.ignores_key, Topics::All) { self.ids_without_key } else { IdSource::Key };
        let Changes { applies_events, truncates, .. } = self.changes;
        if applies_events == Some(true) && !self.can_replace(ids) {
            return Err(Problem::invalid(&CHANGE_EVENTS, "apply", "it needs an index with the keys as ids"));
        }
        let can_truncate =
            self.can_replace(ids) && applies_events != Some(false) && self.version_header.is_none();
        if truncates && !can_truncate {
            let reason = "it needs applied change events, with keys as ids and no external.version.header";
            return Err(Problem::invalid(&TRUNCATE, "true", reason));
        }
        Ok(self)
    }

    pub fn ids_of(&self, topic: &str) -> IdSource {
        if self.ignores_key.contains(topic) { self.ids_without_key } else { IdSource::Key }
    }
}

impl Changes {
    fn from_settings(settings: &Settings) -> Result<Changes, Problem> {
        let truncates = settings.flag(&TRUNCATE);
        // Only a task that has all partitions knows whether a topic has several.
        let tasks_max = settings.optional_number(&Setting::int("tasks.max")).unwrap_or(1);
        if truncates && tasks_max > 1 {
            return Err(Problem::invalid(&TRUNCATE, "true", "it needs tasks.max=1"));
        }
        let is_automatic = settings.is(&CHANGE_EVENTS, "auto");
        Ok(Changes {
            applies_events: if is_automatic { None } else { Some(settings.is(&CHANGE_EVENTS, "apply")) },
            truncates,
            placeholders: Placeholders::new(settings.text(&PLACEHOLDER)),
        })
    }
}

impl Connection {
    /// The messages do not quote the URLs, which may contain a password by mistake.
    fn from_settings(settings: &Settings, tls: &Setting) -> Result<Connection, Problem> {
        let problem = |reason: &str| Problem::new(&URLS, format!("{}: {reason}", URLS.name));
        let mut urls = Vec::new();
        let mut https_count = 0;
        for text in settings.list(&URLS) {
            let text = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
            let url = Url::parse(&text).map_err(|fault| problem(&fault.to_string()))?;
            if text.contains(['?', '#']) {
                return Err(problem("a URL must not have a query or a fragment"));
            }
            if url.is_https() {
                https_count += 1;
            }
            urls.push(url.to_string().trim_end_matches('/').to_owned());
        }
        let is_encrypted = https_count != 0;
        if is_encrypted && https_count != urls.len() {
            return Err(problem("either all URLs or none must begin with https://"));
        }
        let has_tls_settings = settings.with_prefix(tls.name).iter().any(|(_, value)| !value.is_empty());
        if has_tls_settings && !is_encrypted {
            return Err(problem(&format!("the URLs must begin with https://, because {}* is set", tls.name)));
        }
        let authorization = authorization(settings)?;
        let tls_options = if is_encrypted {
            let prefix = tls.name.trim_end_matches("ssl.");
            Some(web::tls_options(settings, prefix).map_err(|failure| Problem::new(tls, failure))?)
        } else {
            None
        };
        Ok(Connection {
            urls,
            authorization,
            tls: tls_options,
            proxy: None,
            connect_timeout: timeout(settings, &CONNECTION_TIMEOUT_MS),
            read_timeout: timeout(settings, &READ_TIMEOUT_MS),
            idle_time_max: Duration::from_secs(60),
        })
    }
}

fn timeout(settings: &Settings, setting: &Setting) -> Duration {
    let timeout = settings.millis(setting);
    if timeout.is_zero() { TIMEOUT_FOR_ZERO } else { timeout }
}

fn authorization(settings: &Settings) -> Result<Option<String>, Problem> {
    match (settings.text(&USERNAME), settings.optional(&PASSWORD)) {
        ("", None | Some("")) => Ok(None),
        ("", _) | (_, None) => {
            Err(Problem::new(&USERNAME, "set both connection.username and connection.password, or neither"))
        }
        (user, Some(password)) => {
            let credentials = format!("{user}:{password}");
            Ok(Some(format!("Basic {}", base64::encode(credentials.as_bytes()))))
        }
    }
}

impl Topics {
    /// Reads a flag for all topics, and else a list of some.
    fn from_settings(settings: &Settings, all: &Setting, only: &Setting) -> Topics {
        if settings.flag(all) {
            return Topics::All;
        }
        Topics::Only(settings.list(only).into_iter().map(str::to_owned).collect())
    }

    pub fn contains(&self, topic: &str) -> bool {
        match self {
            Topics::All => true,
            Topics::Only(topics) => topics.iter().any(|listed| listed == topic),
        }
    }

    pub fn is_empty(&self) -> bool {
        matches!(self, Topics::Only(topics) if topics.is_empty())
    }
}

impl OnNull {
    fn from_settings(settings: &Settings, setting: &Setting) -> OnNull {
        if settings.is(setting, "ignore") {
            OnNull::Ignore
        } else if settings.is(setting, "delete") {
            OnNull::Delete
        } else {
            OnNull::Fail
        }
    }
}

impl Behavior {
    pub fn from_settings(settings: &Settings, setting: &Setting) -> Behavior {
        if settings.is(setting, "ignore") {
            Behavior::Ignore
        } else if settings.is(setting, "warn") {
            Behavior::Warn
        } else if settings.is(setting, "fail") {
            Behavior::Fail
        } else {
            Behavior::Report
        }
    }
}

/// Reads `setting`, a list of `topic:name`. `kind` is the setting that says what the names are. The list must
/// be empty if `kind` has its default, and must have entries otherwise.
pub fn existing_resources(
    settings: &Settings,
    setting: &Setting,
    kind: &Setting,
) -> Result<Vec<(String, String)>, Problem> {
    let is_disabled = settings.is(kind, kind.default.unwrap_or_default());
    if is_disabled {
        if !settings.list(setting).is_empty() {
            return Err(Problem::invalid(setting, settings.text(setting), format!("it needs {}", kind.name)));
        }
        return Ok(Vec::new());
    }
    let invalid = |reason| Problem::invalid(setting, settings.text(setting), reason);
    let mut resources: Vec<(String, String)> = Vec::new();
    for entry in settings.list(setting) {
        let parts: Vec<_> = entry.split(':').map(str::trim).collect();
        match parts[..] {
            [topic, _] if resources.iter().any(|(known_topic, _)| known_topic == topic) => {
                return Err(invalid("a topic is listed twice"));
            }
            // The offsets of different topics cannot be compared as versions.
            [_, name] if resources.iter().any(|(_, known_name)| known_name == name) => {
                return Err(invalid("a name is listed for two topics"));
            }
            [topic, name] if !topic.is_empty() && !name.is_empty() => {
                resources.push((topic.into(), name.into()))
            }
            _ => return Err(invalid("each entry must be of the form topic:name")),
        }
    }
    if resources.is_empty() { Err(invalid("it must list each topic as topic:name")) } else { Ok(resources) }
}
