//! What the settings mean, and the rules between them.
//!
//! - `catalog`: the address of the catalog and the login; `tables`: names, routes and partitioning
//! - `stores`: the object store of a location

mod catalog;
mod stores;
mod tables;
#[cfg(test)]
mod tests;

use std::time::Duration;

pub use catalog::{CatalogOptions, LoginOptions};
use klamm_connect_api::{Problem, Properties, Settings};
pub use stores::{Location, backend};
pub use tables::{PartitionBy, Routes, TableName, TableOptions};

use crate::settings::{
    BUFFER, CDC_FIELD, COLUMNS_MAX, COPIED_TOPICS, CREATE_PROPERTIES, CREATES, EVOLVES, FORCES_OPTIONAL,
    ID_COLUMNS, IGNORES_CASE, INTERVAL, MAINTENANCE, NEW_TOPICS, PER_TABLE, PLACEHOLDER, UPSERTS,
    USES_DEFAULTS, WRITE_PROPERTIES,
};

/// The beginnings of the table properties that affect the sink's files.
const USED_PROPERTIES: [&str; 8] = [
    "write.format.default",
    "write.parquet.compression-",
    "write.parquet.row-group-size-bytes",
    "write.parquet.page-size-bytes",
    "write.target-file-size-bytes",
    "write.metadata.metrics.",
    "write.metadata.path",
    "write.data.path",
];

/// The beginnings of the settings that are properties of new tables. Later ones replace earlier ones.
const OF_NEW_TABLES: [&str; 3] =
    ["iceberg.catalog.table-default.", CREATE_PROPERTIES.name, "iceberg.catalog.table-override."];

/// How records become rows.
#[derive(Clone, Copy)]
pub struct RowOptions {
    pub evolves: bool,
    pub forces_optional: bool,
    pub ignores_case: bool,
    pub uses_defaults: bool,
    pub columns_max: usize,
    pub row_bytes_max: usize,
}

/// What all tables of a connector have in common.
pub struct Options {
    pub rows: RowOptions,
    pub creates: bool,
    pub create_properties: Properties,
    pub write_properties: Properties,
    pub upserts: bool,
    /// The path of the field; empty without one.
    pub cdc_field: Vec<String>,
    pub placeholder: String,
    pub interval: Duration,
    pub buffer_bytes: usize,
    /// `None` leaves the choice to the table.
    pub maintains: Option<bool>,
    pub new_topics: Vec<String>,
    pub copied_topics: Vec<String>,
}

impl Options {
    pub fn new(settings: &Settings) -> Options {
        let upserts = settings.flag(&UPSERTS) || !settings.text(&CDC_FIELD).is_empty();
        let owned = |setting| settings.list(setting).into_iter().map(str::to_owned).collect();
        Options {
            rows: RowOptions {
                evolves: settings.flag(&EVOLVES),
                forces_optional: settings.flag(&FORCES_OPTIONAL),
                ignores_case: settings.flag(&IGNORES_CASE),
                // A captured column with a default may well be null.
                uses_defaults: settings.flag(&USES_DEFAULTS) && (!upserts || settings.is_set(&USES_DEFAULTS)),
                columns_max: settings.number(&COLUMNS_MAX) as usize,
                row_bytes_max: (settings.number(&BUFFER) as usize / 8).max(4 << 20),
            },
            creates: settings.flag(&CREATES),
            create_properties: OF_NEW_TABLES
                .into_iter()
                .flat_map(|prefix| trimmed(settings, prefix))
                .collect(),
            write_properties: trimmed(settings, WRITE_PROPERTIES.name),
            upserts,
            cdc_field: path(settings.text(&CDC_FIELD)),
            placeholder: settings.text(&PLACEHOLDER).to_owned(),
            interval: settings.millis(&INTERVAL),
            buffer_bytes: settings.number(&BUFFER) as usize,
            maintains: (!settings.is(&MAINTENANCE, "auto")).then(|| settings.flag(&MAINTENANCE)),
            new_topics: owned(&NEW_TOPICS),
            copied_topics: owned(&COPIED_TOPICS),
        }
    }
}

/// The properties below a prefix, without spaces around their values.
fn trimmed(settings: &Settings, prefix: &str) -> Properties {
    let found = settings.with_prefix(prefix);
    found.into_iter().map(|(name, value)| (name, value.trim().to_owned())).collect()
}

fn path(text: &str) -> Vec<String> {
    text.split_terminator('.').map(str::to_owned).collect()
}

/// The rules that concern several settings.
pub fn problems(settings: &Settings) -> Vec<Problem> {
    let mut problems = Vec::new();
    problems.extend(CatalogOptions::new(settings).err());
    problems.extend(Routes::new(settings).err());
    for (name, value) in settings.properties() {
        let value = value.trim();
        let of_table = OF_NEW_TABLES
            .into_iter()
            .chain([WRITE_PROPERTIES.name])
            .find_map(|prefix| name.strip_prefix(prefix));
        let message = match of_table {
            Some("write.format.default") if !value.eq_ignore_ascii_case("parquet") => {
                "Klamm writes only parquet"
            }
            Some("format-version") if !matches!(value, "2" | "3") => "Klamm writes the versions 2 and 3",
            None if name == "iceberg.tables.id-columns" => "the setting is iceberg.tables.default-id-columns",
            None if name == "iceberg.tables.partition-by" => {
                "the setting is iceberg.tables.default-partition-by"
            }
            None if name.starts_with("iceberg.hadoop") => {
                "Klamm has no Hadoop; use iceberg.catalog.s3.endpoint, s3.access-key-id and s3.secret-access-key, or \
                 the settings below iceberg.catalog.gcs and iceberg.catalog.adls"
            }
            _ => continue,
        };
        problems.push(Problem { name: name.clone(), message: format!("{name} cannot be used: {message}") });
    }
    problems
}

/// Finds the settings that do not do what their names suggest.
pub fn warnings(settings: &Settings) -> Vec<Problem> {
    let upserts = Options::new(settings).upserts;
    let mut warnings = Vec::new();
    for (name, value) in settings.properties() {
        let has_ids =
            name == ID_COLUMNS.name || (name.starts_with(PER_TABLE.name) && name.ends_with(".id-columns"));
        let reason = match name.strip_prefix(WRITE_PROPERTIES.name) {
            Some(property) if !USED_PROPERTIES.iter().any(|used| property.starts_with(used)) => {
                "the sink does not use this property"
            }
            None if has_ids && !upserts && !value.trim().is_empty() => {
                "all records are appended unless iceberg.tables.upsert-mode-enabled is true"
            }
            _ => continue,
        };
        warnings.push(Problem { name: name.clone(), message: format!("{name} has no effect: {reason}") });
    }
    warnings
}
