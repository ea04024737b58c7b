//! The settings of Aiven's connector for OpenSearch, as of version 4.1.

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Problem, Setting, Settings};

use super::options::{
    Behavior, ClassSettings, DataStream, Destination, Dialect, IdSource, OnNull, Options, Routing, Topics,
    existing_resources,
};
use super::settings::*;

const CLASS: ClassSettings = ClassSettings {
    flush_timeout: FLUSH_TIMEOUT_MS.default("10000"),
    on_null: ON_NULL_VALUES.default("ignore"),
    write_method: Setting { name: "index.write.method", ..WRITE_METHOD },
    tls: Setting::prefix("connection.ssl.").doc("TLS settings, as for Kafka's clients."),
};
const ID_STRATEGY: Setting = Setting::string("key.ignore.id.strategy")
    .default("topic.partition.offset")
    .rule(Rule::OneOfAnyCase(&["none", "record.key", "topic.partition.offset"]))
    .doc("The id of a document with key.ignore. With none, the server chooses it.");
const ROUTING_TYPE: Setting = Setting::string("routing.type")
    .default("none")
    .rule(Rule::OneOfAnyCase(&["none", "key", "value"]))
    .doc("What selects the shard: the document's id, the record's key, or a field of its value.");
const ROUTING_PATH: Setting = Setting::string("routing.type.record.value.path")
    .doc("JSON pointer to the field for routing.type=value.");
const DATA_STREAM: Setting = Setting::boolean("data.stream.enabled", false)
    .doc("Whether each topic has a data stream instead of an index.");
const STREAM_PREFIX: Setting =
    Setting::string("data.stream.prefix").rule(Rule::NotEmpty).doc("Data streams are named PREFIX-TOPIC.");
const STREAM_TIMESTAMP: Setting = Setting::string("data.stream.timestamp.field")
    .default("@timestamp")
    .rule(Rule::NotEmpty)
    .doc("The field with a document's time. A missing @timestamp is set to the record's timestamp.");
const STREAM_TEMPLATE: Setting = Setting::string("data.streams.existing.index.template.name").doc(
    "Index template of the data streams, which is created if it is missing. By default each has its own.",
);
const EXISTING_TYPE: Setting = Setting::string("existing.resource.type")
    .default("none")
    .rule(Rule::OneOfAnyCase(&["index", "data_stream", "index_alias", "none"]))
    .doc("The kind of the names in topic.to.existing.resource.mapping.");
const EXISTING: Setting = Setting::list("topic.to.existing.resource.mapping")
    .doc("For each topic, topic:name of the existing index, alias or data stream that it is written to.");

const TABLE: &[Setting] = &[
    URLS,
    USERNAME,
    PASSWORD,
    CONNECTION_TIMEOUT_MS,
    READ_TIMEOUT_MS,
    BATCH_SIZE,
    BULK_SIZE_BYTES,
    MAX_RETRIES,
    RETRY_BACKOFF_MS,
    CLASS.flush_timeout,
    MAX_IN_FLIGHT,
    MAX_BUFFERED,
    LINGER_MS,
    KEY_IGNORE,
    TOPIC_KEY_IGNORE,
    ID_STRATEGY,
    SCHEMA_IGNORE,
    TOPIC_SCHEMA_IGNORE,
    COMPACT_MAP_ENTRIES,
    CLASS.write_method,
    DROP_INVALID,
    CLASS.on_null,
    ON_MALFORMED,
    ON_CONFLICT,
    CHANGE_EVENTS,
    TYPES,
    TRUNCATE,
    PLACEHOLDER,
    TYPE_NAME,
    ROUTING_TYPE,
    ROUTING_PATH,
    DATA_STREAM,
    STREAM_PREFIX,
    STREAM_TIMESTAMP,
    STREAM_TEMPLATE,
    EXISTING_TYPE,
    EXISTING,
    CLASS.tls,
    Setting::password("connection.ssl.keystore.password").doc("Password of the key store."),
    Setting::password("connection.ssl.keystore.key").doc("Private key of the client, as PEM."),
    Setting::password("connection.ssl.key.password").doc("Password of the private key."),
    Setting::password("connection.ssl.truststore.password").doc("Password of the trust store."),
    Setting::boolean("connection.trust.all.certificates", false).unsupported(),
    Setting::prefix("aws.").unsupported(),
    Setting::password("aws.access_key_id").unsupported(),
    Setting::password("aws.secret_access_key").unsupported(),
];

/// The class `OpenSearchSinkConnector`, which the connector has from version 4 on.
pub struct Aiven;

/// The class `OpensearchSinkConnector`, which the connector had up to version 3.
pub struct Aiven3;

impl Dialect for Aiven {
    const SETTINGS: &'static [Setting] = TABLE;
    const WRITE_METHOD: Setting = CLASS.write_method;

    fn options(settings: &Settings) -> Result<Options, Problem> {
        Ok(Options { maps_at_creation: true, ..Aiven3::options(settings)? })
    }
}

impl Dialect for Aiven3 {
    const SETTINGS: &'static [Setting] = TABLE;
    const WRITE_METHOD: Setting = CLASS.write_method;

    fn options(settings: &Settings) -> Result<Options, Problem> {
        let mut options = Options {
            ids_without_key: id_strategy(settings),
            routing: routing(settings)?,
            destination: destination(settings)?,
            ..Options::common(settings, &CLASS)?
        };
        // A data stream has no versions, so a later record of a key looks like a repeated one.
        if options.destination.data_stream.is_some() && !settings.is_set(&ON_CONFLICT) {
            options.on_conflict = Behavior::Report;
            options.confirms_conflicts = false;
        }
        match contradiction(&options) {
            Some((setting, reason)) => Err(Problem::invalid(&setting, settings.text(&setting), reason)),
            None => options.checked(),
        }
    }
}

fn id_strategy(settings: &Settings) -> IdSource {
    if settings.is(&ID_STRATEGY, "none") {
        IdSource::Server
    } else if settings.is(&ID_STRATEGY, "record.key") {
        IdSource::Key
    } else {
        IdSource::Position
    }
}

fn routing(settings: &Settings) -> Result<Routing, Problem> {
    if settings.is(&ROUTING_TYPE, "none") {
        return Ok(Routing::Id);
    }
    if settings.is(&ROUTING_TYPE, "key") {
        return Ok(Routing::Key);
    }
    let pointer = settings.text(&ROUTING_PATH);
    if !pointer.starts_with('/') {
        let reason = "routing.type=value needs a JSON pointer, such as /user/id";
        return Err(Problem::invalid(&ROUTING_PATH, pointer, reason));
    }
    Ok(Routing::Value(pointer.to_owned()))
}

fn destination(settings: &Settings) -> Result<Destination, Problem> {
    let existing = existing_resources(settings, &EXISTING, &EXISTING_TYPE)?;
    let is_stream = if existing.is_empty() {
        settings.flag(&DATA_STREAM)
    } else {
        settings.is(&EXISTING_TYPE, "data_stream")
    };
    let data_stream = is_stream.then(|| DataStream {
        prefix: settings.optional(&STREAM_PREFIX).map(str::to_owned),
        timestamp_field: settings.text(&STREAM_TIMESTAMP).to_owned(),
        template: settings.optional(&STREAM_TEMPLATE).filter(|name| !name.is_empty()).map(str::to_owned),
    });
    Ok(Destination { existing, renamed: Vec::new(), data_stream })
}

/// Finds settings that exclude each other. Returns the one to report, and the reason.
fn contradiction(options: &Options) -> Option<(Setting, &'static str)> {
    let is_stream = options.destination.data_stream.is_some();
    let deletes = options.on_null == OnNull::Delete;
    let lacks_ids = match options.ids_without_key {
        IdSource::Key => false,
        IdSource::Position => matches!(options.ignores_key, Topics::All),
        IdSource::Server => !options.ignores_key.is_empty(),
    };
    if is_stream && options.is_upsert {
        return Some((CLASS.write_method, "a data stream does not allow updates"));
    }
    if is_stream && deletes {
        return Some((CLASS.on_null, "a data stream does not allow deletes"));
    }
    if options.is_upsert && lacks_ids {
        return Some((ID_STRATEGY, "an upsert needs the record's key as its id"));
    }
    if deletes && matches!(options.routing, Routing::Value(_)) {
        return Some((ROUTING_TYPE, "a tombstone has no value to route by"));
    }
    None
}
