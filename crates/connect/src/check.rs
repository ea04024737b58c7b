//! `klamm-connect check`: which connectors of a running cluster can move to this worker.

use std::io::Write;

use klamm_connect_api::settings::Support;
use klamm_connect_api::{Plugins, Problem, Properties};
use klamm_connect_runtime::{self as runtime, Validation, WorkerConfig};
use klamm_connect_worker::{StoredConnector, read_connectors};
use klamm_process::java_options;

use crate::arguments::WorkerArguments;
use crate::{files, serve};

/// What the command prints.
pub struct Report {
    pub text: String,
    pub all_can_move: bool,
}

/// Reads the cluster's config topic, and validates each of its connectors for this worker.
///
/// # Errors
/// One line: the worker's settings are invalid, or its config topic cannot be read.
pub fn run(arguments: &WorkerArguments, plugins: &Plugins) -> Result<Report, String> {
    let properties =
        files::worker(arguments.file.as_deref(), &arguments.overrides, &java_options::variables())?;
    java_options::apply(properties.values(), None)?;
    let config = WorkerConfig::new(&properties, runtime::Mode::Distributed, Vec::new())
        .map_err(|failure| failure.message)?;
    let setting = |name| config.properties().get(name).map_or("", |value| value.trim());
    let progress = format!(
        "reading the topic {} from {}",
        setting("config.storage.topic"),
        setting("bootstrap.servers")
    );
    let _ = writeln!(std::io::stderr(), "klamm-connect: {}", config.hide(&progress));
    let connectors =
        serve::block_on(async { read_connectors(properties).await.map_err(|fault| fault.to_string()) })?;
    Ok(report(&config, plugins, &connectors))
}

fn report(config: &WorkerConfig, plugins: &Plugins, connectors: &[StoredConnector]) -> Report {
    let mut lines = Vec::new();
    let mut movable = 0;
    for connector in connectors {
        let Findings { obstacles, warnings, notes } = examine(config, plugins, connector);
        if obstacles.is_empty() {
            movable += 1;
            lines.push(format!("{}: can move", connector.name));
        } else {
            lines.push(format!("{}: cannot move", connector.name));
        }
        lines.extend(obstacles.iter().map(|obstacle| format!("  {obstacle}")));
        lines.extend(warnings.iter().map(|warning| format!("  warning: {warning}")));
        lines.extend(notes.iter().map(|note| format!("  note: {}", note.message)));
    }
    lines.push(format!("{movable} of {} connectors can move.", connectors.len()));
    // Names and values come from the topic, and must not control the terminal.
    let text = lines.iter().map(|line| line.replace(char::is_control, "?") + "\n").collect();
    Report { text, all_can_move: movable == connectors.len() }
}

/// What the check says about one connector.
struct Findings {
    /// The reasons why it cannot move.
    obstacles: Vec<String>,
    warnings: Vec<String>,
    /// Its settings that would have no effect.
    notes: Vec<Problem>,
}

fn examine(config: &WorkerConfig, plugins: &Plugins, connector: &StoredConnector) -> Findings {
    match runtime::check(config, plugins, &connector.config) {
        Ok(validation) => {
            let mut obstacles = obstacles(&validation);
            obstacles.extend(unreadable_slot(plugins, &connector.config));
            Findings { obstacles, warnings: validation.warnings, notes: validation.remarks }
        }
        // The class is missing, ambiguous or unknown.
        Err(message) => {
            let obstacle = match connector.config.get("connector.class") {
                Some(class) if message.starts_with("More than one") => {
                    format!(
                        "this worker has several connectors named {class}; add the package to connector.class"
                    )
                }
                Some(class) => match runtime::replacement_advice(plugins, class) {
                    Some(advice) => format!("this worker has no connector {class}. {advice}"),
                    None => format!("this worker has no connector {class}"),
                },
                None => message,
            };
            Findings { obstacles: vec![obstacle], warnings: Vec::new(), notes: Vec::new() }
        }
    }
}

/// A new source may name any plug-in of PostgreSQL, because this worker creates its slot with `pgoutput`. One that
/// Debezium runs already has a slot with the plug-in that it names.
fn unreadable_slot(plugins: &Plugins, config: &Properties) -> Option<String> {
    let class = runtime::find_class(plugins, config.get("connector.class")?.trim())?;
    let plugin = config.get("plugin.name").map_or("decoderbufs", |name| name.trim());
    let may_be_readable = plugin.eq_ignore_ascii_case("pgoutput") || plugin.contains("${");
    if class.name != "io.debezium.connector.postgresql.PostgresConnector" || may_be_readable {
        return None;
    }
    Some(format!(
        "plugin.name: Debezium has created its slot with {plugin}, and this worker reads only pgoutput. A new slot \
         lacks the changes that the old one has not delivered, so replace it only while the application does not \
         write and the connector has caught up"
    ))
}

/// The errors of a validation. For a value that is not supported, it adds the setting's description, because
/// with another value the connector may not continue its work.
fn obstacles(validation: &Validation) -> Vec<String> {
    let mut lines = Vec::new();
    for row in validation.rows.iter().filter(|row| !row.errors.is_empty()) {
        lines.extend(row.errors.iter().cloned());
        let Some(definition) = &row.definition else { continue };
        let setting = &definition.setting;
        if matches!(setting.support, Support::Only(_)) && !setting.doc.is_empty() {
            lines.push(format!("{}: {}", setting.name, setting.doc));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORKER: &str = "bootstrap.servers=localhost:9092 group.id=g key.converter=JsonConverter \
        value.converter=JsonConverter config.storage.topic=c offset.storage.topic=o status.storage.topic=s";
    const CAPTURE: &str = "database.hostname=localhost database.user=u database.password=hunter2 topic.prefix=p \
        database.history.kafka.topic=h database.history.kafka.bootstrap.servers=localhost:9092";
    const POLLING: &str =
        "connection.url=jdbc:mysql://localhost/d?user=u&password=hunter2 mode=bulk topic.prefix=p";
    const SINK: &str = "connection.url=jdbc:mariadb://localhost/d?user=u&password=hunter2 topics=t";
    const DATAGEN: &str =
        "kafka.topic=t quickstart=users value.converter.schema.registry.url=http://localhost:8081";
    const PARQUET: &str = "topics=t s3.bucket.name=bucket flush.size=9 \
        storage.class=io.confluent.connect.s3.storage.S3Storage \
        format.class=io.confluent.connect.s3.format.parquet.ParquetFormat";

    fn properties(pairs: &str) -> Properties {
        let pairs = pairs.split_whitespace().map(|pair| pair.split_once('=').unwrap());
        pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    fn checked(class: &str, pairs: &str) -> String {
        let worker = WorkerConfig::new(&properties(WORKER), runtime::Mode::Distributed, Vec::new()).unwrap();
        let config = properties(&format!("name=a connector.class={class} {pairs}"));
        let connector =
            StoredConnector { name: "a".to_owned(), config, target_state: runtime::Target::Stopped };
        let text = report(&worker, &crate::built_in(), &[connector]).text;
        assert!(!text.contains("hunter2"), "{text}");
        text
    }

    #[test]
    fn each_class_can_move_or_names_its_obstacle() {
        let protobuf = format!("{DATAGEN} value.converter=ProtobufConverter");
        let json_schema = format!("{DATAGEN} value.converter=JsonSchemaConverter");
        for (class, valid, obstacle, reason) in [
            ("MySqlConnector", CAPTURE, "snapshot.mode=custom", "snapshot.mode"),
            ("MariaDbConnector", CAPTURE, "database.socketFactory=Own", "socketFactory"),
            ("JdbcSourceConnector", POLLING, "connection.url=jdbc:sqlite:d", "jdbc:mysql"),
            (
                "io.confluent.connect.jdbc.JdbcSinkConnector",
                SINK,
                "dialect.name=OracleDatabaseDialect",
                "dialect.name",
            ),
            (
                "io.debezium.connector.jdbc.JdbcSinkConnector",
                SINK,
                "connector.class=JdbcSink",
                "add the package",
            ),
            ("DatagenConnector", &protobuf, "quickstart=clickstream", "ReplaceField"),
            ("DatagenConnector", &json_schema, "quickstart=own", "quickstart"),
            ("S3SinkConnector", PARQUET, "parquet.codec=lzo", "parquet.codec"),
        ] {
            let text = checked(class, valid);
            assert!(text.starts_with("a: can move"), "{class}: {text}");
            let text = checked(class, &format!("{valid} {obstacle}"));
            assert!(text.starts_with("a: cannot move") && text.contains(reason), "{class}: {text}");
        }
    }
}
