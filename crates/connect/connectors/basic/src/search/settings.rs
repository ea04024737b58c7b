//! The settings that Aiven's and Confluent's connectors have in common.

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Importance, Setting};

const ONE_REQUEST: &str = "a task sends the records of each poll at once, with one request at a time";

pub const URLS: Setting = Setting::list("connection.url")
    .required()
    .rule(Rule::NotEmpty)
    .doc("URLs of servers of one cluster. A task uses the next one when a server does not respond.");
pub const USERNAME: Setting = Setting::string("connection.username").doc("User for basic authentication.");
pub const PASSWORD: Setting =
    Setting::password("connection.password").doc("Password for basic authentication.");
pub const CONNECTION_TIMEOUT_MS: Setting = Setting::int("connection.timeout.ms")
    .default("1000")
    .at_least(0)
    .doc("Maximum time for opening a connection.");
pub const READ_TIMEOUT_MS: Setting = Setting::int("read.timeout.ms")
    .default("3000")
    .at_least(0)
    .doc("Maximum time in which a request makes no progress.");
pub const BATCH_SIZE: Setting = Setting::int("batch.size")
    .default("2000")
    .at_least(1)
    .doc("Maximum number of records in a bulk request.");
pub const BULK_SIZE_BYTES: Setting = Setting::long("bulk.size.bytes")
    .default("5242880")
    .at_least(-1)
    .doc("Maximum size of a bulk request with several records; -1 for no limit.");
pub const MAX_RETRIES: Setting = Setting::int("max.retries")
    .default("5")
    .at_least(0)
    .doc("Number of retries of a request without progress. After them, the worker restarts the task.");
pub const RETRY_BACKOFF_MS: Setting = Setting::long("retry.backoff.ms")
    .default("100")
    .at_least(0)
    .doc("Pause before the first retry. It doubles with each further one.");
/// Each class has its own default.
pub const FLUSH_TIMEOUT_MS: Setting =
    Setting::long("flush.timeout.ms").at_least(0).doc("Maximum total time of the pauses between retries.");
pub const MAX_IN_FLIGHT: Setting = Setting::int("max.in.flight.requests").default("5").no_effect(ONE_REQUEST);
pub const MAX_BUFFERED: Setting =
    Setting::int("max.buffered.records").default("20000").no_effect(ONE_REQUEST);
pub const LINGER_MS: Setting = Setting::long("linger.ms").default("1").no_effect(ONE_REQUEST);

pub const KEY_IGNORE: Setting = Setting::boolean("key.ignore", false)
    .importance(Importance::High)
    .doc("Whether the id of a document is topic+partition+offset instead of the record's key.");
pub const TOPIC_KEY_IGNORE: Setting =
    Setting::list("topic.key.ignore").default("").doc("Topics for which key.ignore is true.");
pub const SCHEMA_IGNORE: Setting = Setting::boolean("schema.ignore", false)
    .doc("Whether the server derives the mapping from the documents. Records without a schema need it.");
pub const TOPIC_SCHEMA_IGNORE: Setting =
    Setting::list("topic.schema.ignore").default("").doc("Topics for which schema.ignore is true.");
pub const COMPACT_MAP_ENTRIES: Setting = Setting::boolean("compact.map.entries", true).doc(
    "Whether a map with strings as keys is an object. Other maps are arrays of objects with key and value.",
);
pub const DROP_INVALID: Setting = Setting::boolean("drop.invalid.message", false)
    .doc("Whether a record that cannot be converted is logged and skipped, instead of being a bad record.");
/// Each class has its own default.
pub const ON_NULL_VALUES: Setting = Setting::string("behavior.on.null.values")
    .rule(Rule::OneOfAnyCase(&["ignore", "delete", "fail"]))
    .doc("What a tombstone does: nothing, delete the document of its key, or be an invalid record.");
pub const ON_MALFORMED: Setting = Setting::string("behavior.on.malformed.documents")
    .rule(BEHAVIORS)
    .doc("What follows a document that the server refuses. By default it is a bad record, as with report.");
pub const BEHAVIORS: Rule = Rule::OneOfAnyCase(&["ignore", "warn", "fail", "report"]);
/// Each class has its own name.
pub const WRITE_METHOD: Setting = Setting::string("")
    .default("insert")
    .rule(Rule::OneOfAnyCase(&["insert", "upsert"]))
    .doc("insert replaces a document; upsert changes only the fields that the record has.");
pub const ON_CONFLICT: Setting = Setting::string("behavior.on.version.conflict").rule(BEHAVIORS).doc(
    "What follows a record whose document has a higher version. By default the task fails, unless it is a repetition.",
);
pub const TYPE_NAME: Setting =
    Setting::string("type.name").no_effect("current servers have no mapping types");

pub const CHANGE_EVENTS: Setting = Setting::string("klamm.change.events")
    .default("auto")
    .rule(Rule::OneOfAnyCase(&["auto", "apply", "index"]))
    .doc("Whether Debezium's events change the documents of rows, or are documents. auto applies them if the id is a struct key.");
pub const TYPES: Setting = Setting::string("klamm.document.types")
    .default("auto")
    .rule(Rule::OneOfAnyCase(&["auto", "readable", "original"]))
    .doc("readable writes times in ISO 8601, and decimals with all digits. auto does so where change events are applied.");
pub const TRUNCATE: Setting = Setting::boolean("klamm.truncate.enabled", false)
    .doc("Whether a TRUNCATE deletes all earlier documents of its index. Otherwise it is a bad record.");
pub const PLACEHOLDER: Setting = Setting::string("klamm.unavailable.value.placeholder")
    .default("__debezium_unavailable_value")
    .doc("Debezium's text for an unchanged large value. A field with it keeps its value; empty for none.");
