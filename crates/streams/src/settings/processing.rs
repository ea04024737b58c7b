//! The settings that tasks apply.

use klamm_streams_task::plan::is_topic_name;
use klamm_streams_task::{Options, Stage};

use super::given::{Given, invalid, refusal};
use crate::error::Result;
use crate::graph::Topology;

const DEAD_LETTERS: &str = "errors.dead.letter.queue.topic.name";

/// For each stage: its setting, the class of Java that stops, and the one that continues.
const HANDLERS: [(Stage, &str, &str, Option<&str>); 3] = [
    (
        Stage::Deserialization,
        "deserialization.exception.handler",
        "LogAndFailExceptionHandler",
        Some("LogAndContinueExceptionHandler"),
    ),
    (
        Stage::Processing,
        "processing.exception.handler",
        "LogAndFailProcessingExceptionHandler",
        Some("LogAndContinueProcessingExceptionHandler"),
    ),
    (Stage::Production, "production.exception.handler", "DefaultProductionExceptionHandler", None),
];

pub fn options(given: &mut Given<'_>, topology: &Topology, is_cached: bool) -> Result<Options> {
    let dead_letter_topic = given.text(DEAD_LETTERS);
    if let Some(name) = dead_letter_topic.filter(|name| !is_topic_name(name)) {
        return Err(invalid(DEAD_LETTERS, name, "the name of a topic"));
    }
    let ahead_ms = given.number("record.time.ahead.max.ms", -1, -1..=i64::MAX)?;
    Ok(Options {
        is_cached,
        in_memory: in_memory(given)?,
        idle_ms: given.number("max.task.idle.ms", 0, -1..=i64::MAX)?,
        ahead_ms_max: (ahead_ms >= 0).then_some(ahead_ms),
        skipped: skipped(given, topology.handler.is_some(), dead_letter_topic.is_some())?,
        dead_letter_topic: dead_letter_topic.map(Into::into),
        handler: topology.handler.clone(),
        ..Options::default()
    })
}

fn in_memory(given: &mut Given<'_>) -> Result<bool> {
    const CLASS: &str = "dsl.store.suppliers.class";
    let by_name = given.one_of("default.dsl.store", &["rocksDB", "in_memory"])? == "in_memory";
    let asked = match given.text(CLASS) {
        None => by_name,
        Some(class) if class.ends_with("InMemoryDslStoreSuppliers") => true,
        Some(class) if class.ends_with("RocksDBDslStoreSuppliers") => false,
        Some(class) => {
            return Err(invalid(CLASS, class, "InMemoryDslStoreSuppliers or RocksDBDslStoreSuppliers"));
        }
    };
    Ok(asked || !cfg!(feature = "disk"))
}

fn skipped(given: &mut Given<'_>, has_handler: bool, has_dead_letters: bool) -> Result<Vec<Stage>> {
    let mut skipped = Vec::new();
    for (stage, name, stopping, continuing) in HANDLERS {
        let former = (stage != Stage::Processing).then(|| given.text(&format!("default.{name}"))).flatten();
        let Some(class) = given.text(name).or(former) else { continue };
        let short = class.strip_prefix("org.apache.kafka.streams.errors.").unwrap_or(class);
        if has_handler {
            return Err(refusal(format!("{name} cannot be set together with Topology::on_bad_record")));
        } else if Some(short) == continuing {
            skipped.push(stage);
        } else if short != stopping {
            let known =
                continuing.map_or(stopping.to_owned(), |continuing| format!("{stopping} or {continuing}"));
            return Err(invalid(
                name,
                class,
                format_args!("{known}; for other rules, call Topology::on_bad_record"),
            ));
        } else if has_dead_letters {
            return Err(refusal(format!(
                "{name}={short} stops at a bad record, but with {DEAD_LETTERS} the application continues; remove one of \
                 them, or call Topology::on_bad_record"
            )));
        }
    }
    Ok(skipped)
}
