//! The settings of `EventRouter`.

use klamm_connect_api::Setting;
use klamm_connect_api::settings::Rule;
use klamm_java::java_trim;

use crate::common::lists;
use crate::common::structs::USES_DEFAULTS;

pub const ID: Setting =
    Setting::string("table.field.event.id").default("id").doc("The column for the header id.");
pub const KEY: Setting =
    Setting::string("table.field.event.key").default("aggregateid").doc("The column for the key.");
pub const OLD_KEY: Setting = Setting::string("table.field.event.payload.id")
    .doc("The older name of table.field.event.key. It counts if the table has no column aggregateid.");
pub const PAYLOAD: Setting =
    Setting::string("table.field.event.payload").default("payload").doc("The column for the value.");
pub const TIMESTAMP: Setting = Setting::string("table.field.event.timestamp")
    .doc("The column for the timestamp. Without it, the time of the change event is used.");
pub const VERSION: Setting = Setting::string("table.field.event.schema.version")
    .doc("The column for the version of the envelope's schema.");
pub const ADDITIONS: Setting = Setting::list("table.fields.additional.placement")
    .rule(Rule::Custom(|list| parse_additions(list).err()))
    .doc("Entries column:place or column:place:name, where the place is header, envelope or partition.");
pub const ON_MISSING: Setting = Setting::string("table.field.additional.missing")
    .default("error")
    .rule(Rule::OneOfAnyCase(&["error", "ignore"]))
    .doc("What happens if the table lacks an additional column.");
pub const OLD_ON_MISSING: Setting = Setting::boolean("table.fields.additional.error.on.missing", true)
    .doc("The older form of table.field.additional.missing.");
pub const ON_UPDATE: Setting = Setting::string("table.op.invalid.behavior")
    .default("warn")
    .rule(Rule::OneOfAnyCase(&["warn", "error", "fatal"]))
    .doc("Whether an update is dropped with a warning or an error in the log, or is a bad record.");
pub const OLD_ON_UPDATE: Setting = Setting { name: "debezium.op.invalid.behavior", ..ON_UPDATE }
    .doc("The older name of table.op.invalid.behavior.");
pub const EXPANDS: Setting =
    Setting::boolean("table.expand.json.payload", false).doc("Whether a payload in JSON becomes a struct.");
pub const NULLS: Setting = Setting::string("table.json.payload.null.behavior")
    .default("ignore")
    .rule(Rule::OneOfAnyCase(&["ignore", "optional_bytes"]))
    .doc("Whether that struct lacks the members that are null, or has them as bytes.");
pub const EMPTY_ARRAYS: Setting = Setting::string("table.json.payload.empty.array.behavior")
    .default("ignore")
    .rule(Rule::OneOfAnyCase(&["ignore", "optional_string"]))
    .doc("Whether that struct lacks empty arrays, or has them as arrays of strings.");
pub const NAMING: Setting = Setting::string("field.name.adjustment.mode")
    .default("none")
    .rule(Rule::OneOfAnyCase(&["none", "avro", "avro_unicode"]))
    .doc("How characters that Avro does not allow are replaced in the names of its fields.");
pub const ROUTE: Setting =
    Setting::string("route.by.field").default("aggregatetype").doc("The column that selects the topic.");
pub const REGEX: Setting = Setting::string("route.topic.regex")
    .default("(?<routedByValue>.*)")
    .rule(Rule::Pattern)
    .doc("A regular expression for that column. A text that it does not match is the topic itself.");
pub const REPLACEMENT: Setting = Setting::string("route.topic.replacement")
    .default("outbox.event.${routedByValue}")
    .doc("The topic, in which $1 or ${name} is a group of route.topic.regex.");
pub const EMPTY_IS_TOMBSTONE: Setting = Setting::boolean("route.tombstone.on.empty.payload", false)
    .doc("Whether a payload that is null or blank makes a tombstone.");
const TYPE: Setting = Setting::string("table.field.event.type")
    .no_effect("as in Debezium, only table.fields.additional.placement adds a column to the message");
const TRACING: Setting = Setting::prefix("tracing.")
    .no_effect("Klamm creates no spans; table.fields.additional.placement can make a header of a column");

pub const SETTINGS: &[Setting] = &[
    ID,
    KEY,
    OLD_KEY,
    PAYLOAD,
    TIMESTAMP,
    VERSION,
    ADDITIONS,
    ON_MISSING,
    OLD_ON_MISSING,
    ON_UPDATE,
    OLD_ON_UPDATE,
    EXPANDS,
    NULLS,
    EMPTY_ARRAYS,
    NAMING,
    ROUTE,
    REGEX,
    REPLACEMENT,
    EMPTY_IS_TOMBSTONE,
    USES_DEFAULTS,
    TYPE,
    TRACING,
];

pub enum Place {
    Header,
    Envelope,
    Partition,
}

/// An entry of [`ADDITIONS`].
pub struct Addition<'a> {
    pub column: &'a str,
    pub place: Place,
    /// The name of the header, or of the envelope's field.
    pub name: &'a str,
}

pub fn parse_additions(list: &str) -> Result<Vec<Addition<'_>>, String> {
    let mut additions = Vec::new();
    for entry in lists::entries(list).into_iter().filter(|entry| !entry.is_empty()) {
        let parts: Vec<&str> = lists::split(entry, ':').into_iter().map(java_trim).collect();
        let (column, place, name) = match parts[..] {
            [column, place] => (column, place, column),
            [column, place, name] => (column, place, name),
            _ => return Err(format!("{entry} must have the form column:place or column:place:name")),
        };
        let place = match place.to_ascii_lowercase().as_str() {
            "header" => Place::Header,
            "envelope" => Place::Envelope,
            "partition" => Place::Partition,
            _ => return Err(format!("the place in {entry} must be header, envelope or partition")),
        };
        additions.push(Addition { column, place, name });
    }
    Ok(additions)
}
