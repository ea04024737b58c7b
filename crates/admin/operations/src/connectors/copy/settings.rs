//! The settings with which a copy stays equal to its source. The manual gives their reasons.

use klamm_base::percent::encode;
use klamm_config::Properties;

use super::super::planned::{Pairs, PlannedConnector, add};
use super::url::{DatabaseUrl, Product};
use crate::{Fault, Result};

/// Maximum length of a slot's name in PostgreSQL.
const SLOT_MAX: usize = 63;
/// Maximum size of an event, which has its row twice. It is also MySQL's default limit for a statement.
const RECORD_BYTES: &str = "67108864";
const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";
/// The sink's own tables, which a copy of a copy would otherwise get.
const OWN_TABLES: &str = "[^.]+[.]klamm_(sink_state|sink_offsets|refill_[0-9]+)";
/// The working tables of gh-ost and pt-online-schema-change.
const WORKING_TABLES: &str = "[^.]+[.]_.+_(gho|ghc|del|new|old)";

const SOURCE: Pairs = &[
    ("topic.creation.default.partitions", "1"),
    ("topic.creation.default.replication.factor", "-1"),
    ("topic.creation.default.cleanup.policy", "delete"),
    ("topic.creation.default.max.message.bytes", RECORD_BYTES),
    ("producer.override.max.request.size", RECORD_BYTES),
    ("producer.override.buffer.memory", "134217728"),
    ("producer.override.compression.type", "zstd"),
    ("producer.override.batch.size", "1000000"),
    ("snapshot.mode", "when_needed"),
    ("skipped.operations", "none"),
    ("tombstones.on.delete", "false"),
    ("column.propagate.source.type", ".*"),
    ("event.converting.failure.handling.mode", "fail"),
    ("klamm.text.columns", ".*"),
    ("klamm.optional.columns", "true"),
    ("klamm.snapshot.on.schema.change", "true"),
];
const POSTGRES_SOURCE: Pairs = &[
    ("connector.class", "io.debezium.connector.postgresql.PostgresConnector"),
    ("plugin.name", "pgoutput"),
    ("publication.autocreate.mode", "filtered"),
    ("publish.via.partition.root", "true"),
    ("klamm.key.from.replica.identity", "true"),
    ("klamm.reread.on.key.change", "true"),
];
const SINK: Pairs = &[
    ("connector.class", "io.debezium.connector.jdbc.JdbcSinkConnector"),
    ("consumer.override.metadata.max.age.ms", "2000"),
    ("consumer.override.auto.offset.reset", "earliest"),
    ("quote.identifiers", "true"),
    ("insert.mode", "upsert"),
    ("primary.key.mode", "record_key"),
    ("delete.enabled", "true"),
    ("truncate.enabled", "true"),
    ("schema.evolution", "basic"),
    ("klamm.drop.columns", "true"),
    ("klamm.natural.types", "true"),
    ("klamm.shared.tables", "fail"),
    ("klamm.check.rights", "true"),
    ("klamm.offsets.table", "klamm_sink_offsets"),
];

/// What a user asks for.
#[derive(Clone)]
pub struct CopyDatabase {
    pub source: DatabaseUrl,
    pub target: DatabaseUrl,
    /// Of the source connector and its topics; by default that of the database.
    pub name: Option<String>,
    /// Empty for all.
    pub tables: Vec<String>,
    pub excluded: Vec<String>,
    /// These replace the settings that the copy would have.
    pub source_settings: Properties,
    pub sink_settings: Properties,
}

/// The source or the sink of a copy.
pub type CopySettings = PlannedConnector;

impl CopyDatabase {
    /// The source and the sink.
    ///
    /// # Errors
    /// The name is invalid, or both URLs name the same database.
    pub fn connectors(&self) -> Result<[CopySettings; 2]> {
        if self.source.place() == self.target.place() {
            return Err(Fault::invalid("the source and the target are the same database"));
        }
        if let Some(name) =
            ["name", "topic.prefix"].iter().find(|name| self.source_settings.contains_key(**name))
        {
            return Err(Fault::invalid(format_args!("{name} cannot be set")).with_remedy("use --name"));
        }
        let name = self.name()?;
        let mut connectors = [
            CopySettings { config: self.source_config(&name), name: name.clone() },
            CopySettings { config: self.sink_config(&name), name: format!("{name}-copy") },
        ];
        for (connector, given) in connectors.iter_mut().zip([&self.source_settings, &self.sink_settings]) {
            add(&mut connector.config, &[("key.converter", JSON), ("value.converter", JSON)]);
            connector.config.extend(given.clone());
        }
        Ok(connectors)
    }

    /// A dot would let the sink's pattern match the topics of another copy.
    fn name(&self) -> Result<String> {
        let is_allowed = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || it == '_' || it == '-';
        let of_database = || self.source.database.to_ascii_lowercase().replace(|it| !is_allowed(it), "_");
        let name = self.name.clone().unwrap_or_else(of_database);
        if name.is_empty() || slot(&name).len() > SLOT_MAX || !name.chars().all(is_allowed) {
            let message = "the name must have 1 to 58 small letters, digits, _ or -, and a - counts twice";
            return Err(Fault::invalid(message).with_remedy("choose one with --name"));
        }
        Ok(name)
    }

    fn source_config(&self, name: &str) -> Properties {
        let DatabaseUrl { product, host, port, database, user, password, parameters } = &self.source;
        let mut config = Properties::new();
        add(&mut config, SOURCE);
        add(&mut config, &[("database.hostname", host), ("database.port", &port.to_string())]);
        add(&mut config, &[("database.user", user), ("topic.prefix", name)]);
        config.extend(password.clone().map(|password| ("database.password".to_owned(), password)));
        let (filter, patterns) = self.table_filter();
        add(&mut config, &[(filter, &patterns.join(","))]);
        if *product == Product::Postgres {
            let slot = slot(name);
            add(&mut config, POSTGRES_SOURCE);
            add(
                &mut config,
                &[("database.dbname", database), ("slot.name", &slot), ("publication.name", &slot)],
            );
        } else {
            let class =
                if *product == Product::Mysql { "mysql.MySqlConnector" } else { "mariadb.MariaDbConnector" };
            let own: Pairs = &[
                ("connector.class", &format!("io.debezium.connector.{class}")),
                ("database.include.list", &pattern(database)),
                ("database.server.id", &self.server_id(name).to_string()),
                ("schema.history.internal.kafka.topic", &format!("{name}.history")),
                ("klamm.check.rights", "true"),
            ];
            add(&mut config, own);
            // MariaDB's class would not even try TLS.
            if parameters.keys().all(|name| !name.to_ascii_lowercase().contains("ssl")) {
                add(&mut config, &[("database.ssl.mode", "preferred")]);
            }
        }
        let prefix = if *product == Product::Postgres { "database" } else { "driver" };
        config.extend(parameters.iter().map(|(name, value)| (format!("{prefix}.{name}"), value.clone())));
        config
    }

    /// The setting that selects the tables, and its patterns.
    fn table_filter(&self) -> (&'static str, Vec<String>) {
        let is_postgres = self.source.product == Product::Postgres;
        let qualifier = if is_postgres { "public" } else { &self.source.database };
        let of_table = |table: &String| match table.contains('.') {
            true => pattern(table),
            false => pattern(&format!("{qualifier}.{table}")),
        };
        if !self.tables.is_empty() {
            return ("table.include.list", self.tables.iter().map(of_table).collect());
        }
        let always = [OWN_TABLES].into_iter().chain((!is_postgres).then_some(WORKING_TABLES));
        ("table.exclude.list", always.map(str::to_owned).chain(self.excluded.iter().map(of_table)).collect())
    }

    /// The server takes the source for a replica, whose id no other one may have. The same command gives the same id.
    fn server_id(&self, name: &str) -> u32 {
        let DatabaseUrl { host, port, database, .. } = &self.target;
        let text = format!("{name} {host} {port} {database}");
        // People give their replicas small numbers.
        1_000_000
            + text.bytes().fold(0_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()))
                % 1_000_000_000
    }

    fn sink_config(&self, name: &str) -> Properties {
        let DatabaseUrl { product, host, port, database, user, password, parameters } = &self.target;
        let scheme = match product {
            Product::Postgres => "postgresql",
            Product::Mysql => "mysql",
            Product::Mariadb => "mariadb",
        };
        let has_schemas = self.source.product == Product::Postgres && *product == Product::Postgres;
        let mut config = Properties::new();
        add(&mut config, SINK);
        let own: Pairs = &[
            ("connection.url", &format!("jdbc:{scheme}://{host}:{port}/{}", encode(database))),
            ("connection.username", user),
            ("topics.regex", &format!("{name}[.].+[.].+")),
            (
                "collection.name.format",
                if has_schemas { "${source.schema}.${source.table}" } else { "${source.table}" },
            ),
        ];
        add(&mut config, own);
        config.extend(password.clone().map(|password| ("connection.password".to_owned(), password)));
        config.extend(
            parameters.iter().map(|(name, value)| (format!("hibernate.connection.{name}"), value.clone())),
        );
        config
    }
}

/// A slot's name cannot have a hyphen, and the copies `a-b` and `a_b` must not share a slot.
fn slot(name: &str) -> String {
    format!("{}_copy", name.replace('-', "__"))
}

/// The regular expression that matches only this name, as an entry of a list.
fn pattern(name: &str) -> String {
    let escaped = |character: char| match character {
        '.' => "[.]".to_owned(),
        _ if character.is_alphanumeric() || character == '_' => character.to_string(),
        _ => format!("\\x{{{:x}}}", u32::from(character)),
    };
    name.chars().map(escaped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copy(source: &str, target: &str) -> CopyDatabase {
        CopyDatabase {
            source: DatabaseUrl::parse(source).unwrap(),
            target: DatabaseUrl::parse(target).unwrap(),
            name: None,
            tables: Vec::new(),
            excluded: Vec::new(),
            source_settings: Properties::new(),
            sink_settings: Properties::new(),
        }
    }

    #[test]
    fn names_of_users_stay_text_and_passwords_are_hidden() {
        let given = copy("mysql://a:secret@h/My.Shop,1", "postgres://b@h/a%3Fb?sslpassword=secret");
        let [source, sink] = CopyDatabase { tables: vec!["x|y".to_owned()], ..given }.connectors().unwrap();
        assert_eq!([&source.name, &sink.name], ["my_shop_1", "my_shop_1-copy"]);
        assert_eq!(source.config["table.include.list"], r"My[.]Shop\x{2c}1[.]x\x{7c}y");
        assert_eq!(sink.config["connection.url"], "jdbc:postgresql://h:5432/a%3Fb");
        for connector in [source, sink] {
            assert!(connector.config.values().any(|value| value == "secret"));
            assert!(connector.without_secrets().config.values().all(|value| !value.contains("secret")));
        }
    }

    #[test]
    fn a_database_is_not_copied_into_itself() {
        assert!(copy("mysql://a@h/shop", "mariadb://b@H:3306/shop").connectors().is_err());
        assert!(copy("postgres://a@localhost/shop", "postgres://a@127.0.0.1/shop").connectors().is_err());
    }
}
