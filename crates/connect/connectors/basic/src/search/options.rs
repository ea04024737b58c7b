//! What the settings of a search sink mean, whatever its class calls them.

use std::time::Duration;

use klamm_base::base64;
use klamm_config::settings::security::tls::TlsOptions;
use klamm_connect_api::{Problem, Setting, Settings};
use klamm_http::client::Url;

use super::retries::Retries;
use super::settings::*;
use crate::web;

/// A timeout of 0 is no limit in Java. Here every wait has one.
const TIMEOUT_FOR_ZERO: Duration = Duration::from_secs(300);

/// A connector class.
pub trait Dialect: 'static {
    const SETTINGS: &'static [Setting];

    fn options(settings: &Settings) -> Result<Options, Problem>;
}

pub struct Options {
    pub connection: Connection,
    pub retries: Retries,
    /// Maximum number of records, and of bytes, in a request.
    pub request_limits: (usize, usize),
    /// The topics whose ids are `ids_without_key`.
    pub ignores_key: Topics,
    pub ids_without_key: Ids,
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
    pub on_malformed: Behavior,
    pub on_conflict: Behavior,
}

pub struct Connection {
    /// Without a slash at the end.
    pub urls: Vec<String>,
    /// The value of the header field.
    pub authorization: Option<String>,
    /// `None` for `http`.
    pub tls: Option<TlsOptions>,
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
pub enum Ids {
    Key,
    /// `topic+partition+offset`
    Position,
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
    /// It is a bad record.
    Report,
    Fail,
}

/// The settings that each class names or presets in its own way.
pub struct OwnSettings {
    pub flush_timeout: Setting,
    pub on_null: Setting,
    pub write_method: Setting,
    /// The prefix of all TLS settings, up to and including `ssl.`.
    pub tls: Setting,
}

impl Options {
    /// Reads the settings that all classes have.
    pub fn common(settings: &Settings, own: &OwnSettings) -> Result<Options, Problem> {
        let retries = settings.number(&MAX_RETRIES) as u32;
        let backoff = settings.millis(&RETRY_BACKOFF_MS);
        let bytes_max = usize::try_from(settings.number(&BULK_SIZE_BYTES)).unwrap_or(usize::MAX);
        let on_null = [("ignore", OnNull::Ignore), ("delete", OnNull::Delete)];
        Ok(Options {
            connection: Connection::of(settings, &own.tls)?,
            retries: Retries::new(retries, backoff, settings.millis(&own.flush_timeout)),
            request_limits: (settings.number(&BATCH_SIZE) as usize, bytes_max),
            ignores_key: Topics::of(settings, &KEY_IGNORE, &TOPIC_KEY_IGNORE),
            ids_without_key: Ids::Position,
            ignores_schema: Topics::of(settings, &SCHEMA_IGNORE, &TOPIC_SCHEMA_IGNORE),
            has_compact_maps: settings.flag(&COMPACT_MAP_ENTRIES),
            is_upsert: settings.is(&own.write_method, "upsert"),
            version_header: None,
            routing: Routing::Id,
            destination: Destination::default(),
            maps_at_creation: false,
            drops_invalid: settings.flag(&DROP_INVALID),
            on_null: on_null
                .iter()
                .find(|(name, _)| settings.is(&own.on_null, name))
                .map_or(OnNull::Fail, |it| it.1),
            on_malformed: Behavior::of(settings, &ON_MALFORMED),
            on_conflict: Behavior::Warn,
        })
    }

    pub fn ids_of(&self, topic: &str) -> Ids {
        if self.ignores_key.contains(topic) { self.ids_without_key } else { Ids::Key }
    }
}

impl Connection {
    /// The messages do not quote the URLs, which may contain a password by mistake.
    fn of(settings: &Settings, tls: &Setting) -> Result<Connection, Problem> {
        let problem = |reason: &str| Problem::new(&URLS, format!("{}: {reason}", URLS.name));
        let mut urls = Vec::new();
        let mut encrypted = 0;
        for text in settings.list(&URLS) {
            let text = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
            let url = Url::parse(&text).map_err(|fault| problem(&fault.to_string()))?;
            if text.contains(['?', '#']) {
                return Err(problem("a URL must not have a query or a fragment"));
            }
            encrypted += usize::from(url.is_https());
            urls.push(url.to_string().trim_end_matches('/').to_owned());
        }
        if encrypted != 0 && encrypted != urls.len() {
            return Err(problem("either all URLs or none must begin with https://"));
        }
        if encrypted == 0 && settings.with_prefix(tls.name).iter().any(|(_, value)| !value.is_empty()) {
            return Err(problem(&format!("the URLs must begin with https://, because {}* is set", tls.name)));
        }
        let prefix = tls.name.trim_end_matches("ssl.");
        let tls_options = || web::tls_options(settings, prefix).map_err(|failure| Problem::new(tls, failure));
        let timeout =
            |setting| Some(settings.millis(setting)).filter(|it| !it.is_zero()).unwrap_or(TIMEOUT_FOR_ZERO);
        Ok(Connection {
            urls,
            authorization: authorization(settings)?,
            tls: (encrypted != 0).then(tls_options).transpose()?,
            proxy: None,
            connect_timeout: timeout(&CONNECTION_TIMEOUT_MS),
            read_timeout: timeout(&READ_TIMEOUT_MS),
            idle_time_max: Duration::from_secs(60),
        })
    }
}

fn authorization(settings: &Settings) -> Result<Option<String>, Problem> {
    match (settings.text(&USERNAME), settings.optional(&PASSWORD)) {
        ("", None | Some("")) => Ok(None),
        ("", _) | (_, None) => {
            Err(Problem::new(&USERNAME, "set both connection.username and connection.password, or neither"))
        }
        (user, Some(password)) => {
            Ok(Some(format!("Basic {}", base64::encode(format!("{user}:{password}").as_bytes()))))
        }
    }
}

impl Topics {
    fn of(settings: &Settings, all: &Setting, only: &Setting) -> Topics {
        match settings.flag(all) {
            true => Topics::All,
            false => Topics::Only(settings.list(only).into_iter().map(str::to_owned).collect()),
        }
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

impl Behavior {
    pub fn of(settings: &Settings, setting: &Setting) -> Behavior {
        let all = [("ignore", Behavior::Ignore), ("warn", Behavior::Warn), ("fail", Behavior::Fail)];
        all.iter().find(|(name, _)| settings.is(setting, name)).map_or(Behavior::Report, |found| found.1)
    }
}

/// Reads a list of `topic:name`. It must be empty exactly if `kind` has its default.
pub fn existing_resources(
    settings: &Settings,
    setting: &Setting,
    kind: &Setting,
) -> Result<Vec<(String, String)>, Problem> {
    if settings.is(kind, kind.default.unwrap_or_default()) {
        return match settings.list(setting).is_empty() {
            true => Ok(Vec::new()),
            false => {
                Err(Problem::invalid(setting, settings.text(setting), format!("it needs {}", kind.name)))
            }
        };
    }
    let invalid = |reason| Problem::invalid(setting, settings.text(setting), reason);
    let mut resources: Vec<(String, String)> = Vec::new();
    for entry in settings.list(setting) {
        let parts: Vec<_> = entry.split(':').map(str::trim).collect();
        match parts[..] {
            [topic, _] if resources.iter().any(|known| known.0 == topic) => {
                return Err(invalid("a topic is listed twice"));
            }
            // The offsets of different topics cannot be compared as versions.
            [_, name] if resources.iter().any(|known| known.1 == name) => {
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
