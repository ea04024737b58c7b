//! The settings of the sink.

use klamm_config::Properties;

use super::super::planned::{Pairs, PlannedConnector, add};
use super::content::{RecordPart, Serialization, TopicContent};
use crate::{Fault, Result};

const KEY_CONVERTER: &str = "key.converter";
const VALUE_CONVERTER: &str = "value.converter";
const UPSERTS: &str = "iceberg.tables.upsert-mode-enabled";
const ID_COLUMNS: &str = "iceberg.tables.default-id-columns";

const SINK: Pairs = &[
    ("connector.class", "org.apache.iceberg.connect.IcebergSinkConnector"),
    ("consumer.override.auto.offset.reset", "earliest"),
    ("iceberg.catalog.type", "rest"),
    ("iceberg.control.commit.interval-ms", "60000"),
    ("iceberg.tables.auto-create-enabled", "true"),
    ("iceberg.tables.evolve-schema-enabled", "true"),
    // A field that its writer has set to null must not get its default.
    ("iceberg.tables.replace-null-with-default", "false"),
];

/// What a user asks for.
#[derive(Clone)]
pub struct TopicTable {
    pub topic: String,
    /// The URL of a REST catalog.
    pub catalog: String,
    /// `NAMESPACE.TABLE`; by default from the topic's name.
    pub name: Option<String>,
    /// The columns that identify a row. They select upserts.
    pub key: Vec<String>,
    pub partition_by: Option<String>,
    pub warehouse: Option<String>,
    /// These replace the settings that the sink would have. `name` is that of the connector.
    pub settings: Properties,
}

/// The connector for a [`TopicTable`].
pub struct TableSink {
    pub connector: PlannedConnector,
    pub table: String,
    /// Whether a record replaces the row with its key.
    pub has_upserts: bool,
    pub warnings: Vec<String>,
}

impl TopicTable {
    /// # Errors
    /// A name or the URL is invalid, or a converter is neither set nor clear from `content`.
    pub fn sink(&self, content: &TopicContent) -> Result<TableSink> {
        let table = self.table()?;
        let mut given = self.config(&table, content)?;
        let name = given.remove("name").unwrap_or_else(|| format!("iceberg-{table}"));
        let has_upserts = given.get(UPSERTS).is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
        let mut config = Properties::new();
        if !given.contains_key(VALUE_CONVERTER) {
            self.of_values(content)?.add_converter(VALUE_CONVERTER, &content.registry, &mut config);
        }
        if !given.contains_key(KEY_CONVERTER) {
            let serialization =
                if has_upserts { self.of_keys(content, &given)? } else { Serialization::Bytes };
            serialization.add_converter(KEY_CONVERTER, &content.registry, &mut config);
        }
        let warnings = Vec::from_iter(self.warning(content, &given));
        config.extend(given);
        Ok(TableSink { connector: PlannedConnector { name, config }, table, has_upserts, warnings })
    }

    /// Debezium names its topics `PREFIX.SCHEMA.TABLE`.
    fn table(&self) -> Result<String> {
        let name = self.name.clone().unwrap_or_else(|| {
            let mut parts = self.topic.rsplit('.');
            let table = parts.next().unwrap_or_default();
            format!("{}.{table}", parts.next().unwrap_or("default"))
        });
        if !name.contains('.') || name.contains(',') || name.split('.').any(|part| part.trim().is_empty()) {
            let fault = Fault::invalid(format_args!("{name} is not the name of one table"));
            return Err(fault.with_remedy("Give it as --name NAMESPACE.TABLE."));
        }
        Ok(name)
    }

    /// All settings but the converters that the user has not named.
    fn config(&self, table: &str, content: &TopicContent) -> Result<Properties> {
        if !["http://", "https://"].iter().any(|scheme| self.catalog.starts_with(scheme)) {
            let fault = Fault::invalid("the catalog's URL must begin with http:// or https://");
            return Err(fault.with_remedy("Only REST catalogs are supported."));
        }
        let mut config = Properties::new();
        add(&mut config, SINK);
        add(&mut config, &[("topics", &self.topic), ("iceberg.tables", table)]);
        add(&mut config, &[("iceberg.catalog.uri", &self.catalog)]);
        for (name, value) in [
            ("iceberg.catalog.warehouse", &self.warehouse),
            ("iceberg.tables.default-partition-by", &self.partition_by),
        ] {
            config.extend(value.clone().map(|value| (name.to_owned(), value)));
        }
        if content.has_change_events == Some(true) {
            add(&mut config, &[(UPSERTS, "true")]);
        }
        if !self.key.is_empty() {
            add(&mut config, &[(UPSERTS, "true"), (ID_COLUMNS, &self.key.join(","))]);
        }
        config.extend(self.settings.clone());
        Ok(config)
    }

    fn of_values(&self, content: &TopicContent) -> Result<Serialization> {
        let value = content.value.clone().map_err(|fault| undecided(fault, VALUE_CONVERTER))?;
        if value.has_fields {
            return Ok(value.serialization);
        }
        let message = format!(
            "the values of topic {} are {} without fields, so they have no columns",
            self.topic,
            value.serialization.name()
        );
        Err(undecided(Fault::invalid(message), VALUE_CONVERTER))
    }

    /// The serialization of the keys, for upserts.
    fn of_keys(&self, content: &TopicContent, config: &Properties) -> Result<Serialization> {
        let key = content.key.clone().map_err(|fault| undecided(fault, KEY_CONVERTER))?;
        if !config.contains_key(ID_COLUMNS) && !key.is_some_and(|key| key.has_fields) {
            let message =
                format!("the keys of topic {} do not name the columns that identify a row", self.topic);
            let remedy = format!("Name them with --key, or only append with --set {UPSERTS}=false.");
            return Err(Fault::invalid(message).with_remedy(remedy));
        }
        // Without keys, the sink takes the columns from the value.
        match key.map_or(Serialization::Text, |key| key.serialization) {
            Serialization::Bytes => {
                let message = format!("the keys of topic {} are bytes of an unknown type", self.topic);
                Err(undecided(Fault::invalid(message), KEY_CONVERTER))
            }
            serialization => Ok(serialization),
        }
    }

    fn warning(&self, content: &TopicContent, config: &Properties) -> Option<String> {
        let topic = &self.topic;
        if content.has_change_events.is_none() && !config.contains_key(UPSERTS) {
            return Some(format!(
                "it is not known whether topic {topic} has Debezium's events; these need --set {UPSERTS}=true"
            ));
        }
        let is_scalar = matches!(content.key, Ok(Some(RecordPart { has_fields: false, .. })));
        let message = format!(
            "the keys of topic {topic} have no fields, so a tombstone cannot name a row by several columns"
        );
        (is_scalar && self.key.len() > 1).then_some(message)
    }
}

/// Adds the remedy for a converter that cannot be chosen.
fn undecided(fault: Fault, setting: &str) -> Fault {
    let remedy = match &fault.remedy {
        Some(other) => format!("{other} Or name the converter with --set {setting}=CLASS."),
        None => format!("Name the converter with --set {setting}=CLASS."),
    };
    fault.with_remedy(remedy)
}
