//! The levels of the log, under the names of the Java loggers that operators know.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use klamm_client_core::runtime::now_ms;
use klamm_connect_worker::{LogLevels, LoggerLevel};
use klamm_process::logging::{self, Level, Levels, parse_level};

const ROOT: &str = "root";

/// Beginnings of the names of our modules, and their loggers. The first one that fits counts.
const LOGGERS: [(&str, &str); 6] = [
    ("klamm_connect_debezium", "io.debezium"),
    ("klamm_connect_mirror", "org.apache.kafka.connect.mirror"),
    ("klamm_connect_runtime", "org.apache.kafka.connect.runtime"),
    ("klamm_connect_worker", "org.apache.kafka.connect.runtime"),
    ("klamm_connect", "org.apache.kafka.connect"),
    ("klamm_client_core", "org.apache.kafka.clients"),
];

/// The loggers by name, each with the filter of its level.
type ByName = BTreeMap<String, (Level, LoggerLevel)>;

#[derive(Clone)]
pub struct Loggers(Arc<RwLock<ByName>>);

impl Loggers {
    /// Starts the log of the process with the levels of `CONNECT_LOG4J_*` or `KAFKA_LOG4J_*`.
    pub fn start(variables: &BTreeMap<String, String>) -> Loggers {
        let variable =
            |name: &str| variables.get(&name.replacen("KAFKA_", "CONNECT_", 1)).or(variables.get(name));
        let levels = Levels::of_variables(|name| variable(name).map(String::as_str));
        let loggers = Loggers::new(&levels);
        let shared = loggers.clone();
        logging::filter_by(Box::new(move |module| shared.level_of(module)));
        logging::init(levels);
        loggers
    }

    fn new(levels: &Levels) -> Loggers {
        let mut loggers = BTreeMap::new();
        for name in LOGGERS.iter().map(|(_, name)| *name).chain(levels.names()).chain([ROOT]) {
            let level = levels.of(name);
            let shown = LoggerLevel {
                name: name.to_owned(),
                level: level.to_string().to_uppercase(),
                last_modified: None,
            };
            loggers.insert(name.to_owned(), (level, shown));
        }
        Loggers(Arc::new(RwLock::new(loggers)))
    }

    fn level_of(&self, module: &str) -> Level {
        let name =
            LOGGERS.iter().find(|(start, _)| module.starts_with(start)).map_or(module, |(_, name)| name);
        let loggers = self.0.read().unwrap_or_else(PoisonError::into_inner);
        nearest(&loggers, name).map_or(Level::INFO, |(level, _)| *level)
    }
}

impl LogLevels for Loggers {
    fn list(&self) -> Vec<LoggerLevel> {
        self.0
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .values()
            .map(|(_, shown)| shown.clone())
            .collect()
    }

    fn set(&self, name: &str, level: &str) -> Vec<String> {
        let Some(filter) = parse_level(level) else { return Vec::new() };
        let name = if name.eq_ignore_ascii_case(ROOT) { ROOT } else { name };
        let mut loggers = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let mut names = vec![name.to_owned()];
        names.extend(loggers.keys().filter(|other| *other != name && is_over(name, other)).cloned());
        // As in Java, a new logger has the level of its parent at first, and only those that change are returned.
        if let Some((filter, parent)) = nearest(&loggers, name).filter(|_| !loggers.contains_key(name)) {
            let shown =
                LoggerLevel { name: name.to_owned(), level: parent.level.clone(), last_modified: None };
            let inherited = (*filter, shown);
            loggers.insert(name.to_owned(), inherited);
        }
        names.retain(|name| loggers.get(name).is_none_or(|(_, old)| old.level != level));
        for name in &names {
            let shown =
                LoggerLevel { name: name.clone(), level: level.to_owned(), last_modified: Some(now_ms()) };
            loggers.insert(name.clone(), (filter, shown));
        }
        names
    }
}

/// The logger with this name, or else its nearest parent.
fn nearest<'a>(loggers: &'a ByName, name: &str) -> Option<&'a (Level, LoggerLevel)> {
    let over = loggers.iter().filter(|(parent, _)| is_over(parent, name));
    over.max_by_key(|(parent, _)| (*parent != ROOT, parent.len())).map(|(_, logger)| logger)
}

fn is_over(parent: &str, name: &str) -> bool {
    parent == ROOT
        || name.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', ':']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_loggers_of_java_apply_to_our_modules() {
        let variable = |name: &str| (name == "KAFKA_LOG4J_LOGGERS").then_some("io.debezium=WARN,my=TRACE");
        let loggers = Loggers::new(&Levels::of_variables(variable));
        let modules = [
            "klamm_connect_debezium::slot",
            "klamm_connect_worker",
            "klamm_client_core::group",
            "my::sink",
            "mine",
        ];
        let levels = || modules.map(|module| loggers.level_of(module));
        assert_eq!(levels(), [Level::WARN, Level::INFO, Level::INFO, Level::TRACE, Level::INFO]);
        assert_eq!(loggers.set("org.apache.kafka.connect", "DEBUG").len(), 3);
        assert_eq!(levels(), [Level::WARN, Level::DEBUG, Level::INFO, Level::TRACE, Level::INFO]);
        assert!(loggers.set("my.other", "TRACE").is_empty() && loggers.get("my.other").is_some());
        loggers.set("ROOT", "ERROR");
        assert_eq!(levels(), [Level::ERROR; 5]);
        assert!(loggers.get("io.debezium").is_some_and(|logger| logger.last_modified.is_some()));
    }
}
