//! All settings of a source, and the rules between them.

use std::rc::Rc;
use std::time::Duration;

use klamm_connect_api::{Problem, Settings};

use super::columns::ColumnChoice;
use super::filter::Filter;
use super::settings::{
    AIVEN_INITIAL_TIME, BATCH_ROWS, DELAY, ID_COLUMN, ID_MAPPING, INITIAL_ID, INITIAL_TIME, INTERVAL,
    ISOLATION, MASKED_QUERY, MODE, QUERY, REFUSES_NULLABLE, SUFFIX, TIME_COLUMNS, TIME_MAPPING, TOPIC_PREFIX,
    WAITS, WAITS_FOR_READERS, ZONE,
};
use super::suffix::Suffix;
use super::values::{Driver, modes};
use crate::database::url::Url;
use crate::database::{Dialect, Options};
use crate::source::position::Position;
use crate::source::values::Modes;

pub struct Config {
    pub options: Options,
    pub dialect: Dialect,
    pub driver: Driver,
    /// The database of the URL; it may be empty.
    pub database: String,
    /// The level in SQL's words; `None` for the server's default.
    pub isolation: Option<String>,
    pub filter: Filter,
    pub query: Option<String>,
    pub suffix: Suffix,
    pub topic_prefix: String,
    /// Each is `None` if the mode does not use it.
    pub time_columns: Option<ColumnChoice>,
    pub id_column: Option<ColumnChoice>,
    /// The position of a table without an offset, unless `starts_now` is set.
    pub initial: Position,
    pub starts_now: bool,
    pub delay_ms: i64,
    pub refuses_nullable: bool,
    pub waits_for_transactions: bool,
    pub waits_for_readers: bool,
    pub interval: Duration,
    pub batch_rows: usize,
    pub modes: Rc<Modes>,
    /// Whether the user has set `db.timezone`.
    pub has_zone: bool,
    /// Whether the user has set `socketTimeout`.
    pub has_timeout: bool,
}

impl Config {
    pub fn new(settings: &Settings) -> Result<Config, Problem> {
        let url = Url::new(settings)?;
        let driver = Driver::new(&url)?;
        let query = query(settings)?;
        let choice = |mode, names, mapping| {
            settings
                .text(&MODE)
                .contains(mode)
                .then(|| ColumnChoice::new(settings, names, mapping, query.as_deref()))
                .transpose()
        };
        let config = Config {
            options: Options::new(settings)?,
            dialect: Dialect::of(settings),
            driver,
            database: url.database.clone(),
            isolation: (!settings.is(&ISOLATION, "DEFAULT"))
                .then(|| settings.text(&ISOLATION).replace('_', " ")),
            filter: Filter::new(settings)?,
            query: query.clone(),
            suffix: suffix(settings)?,
            topic_prefix: settings.text(&TOPIC_PREFIX).to_owned(),
            time_columns: choice("timestamp", &TIME_COLUMNS, &TIME_MAPPING)?,
            id_column: choice("incrementing", &ID_COLUMN, &ID_MAPPING)?,
            initial: initial(settings)?,
            starts_now: settings.optional_number(&INITIAL_TIME) == Some(-1),
            delay_ms: settings.number(&DELAY),
            refuses_nullable: settings.flag(&REFUSES_NULLABLE),
            waits_for_transactions: settings.flag(&WAITS),
            waits_for_readers: settings.flag(&WAITS_FOR_READERS),
            interval: settings.millis(&INTERVAL),
            batch_rows: settings.number(&BATCH_ROWS) as usize,
            modes: Rc::new(modes(settings, &url, driver)?),
            has_zone: settings.is_set(&ZONE),
            has_timeout: url.parameters.contains_key("socketTimeout"),
        };
        config.check()?;
        Ok(config)
    }

    /// The first part of names with three parts, which only PostgreSQL has.
    pub fn catalog(&self) -> Option<&str> {
        (self.dialect == Dialect::Postgres).then_some(&self.database)
    }

    pub fn is_bulk(&self) -> bool {
        self.time_columns.is_none() && self.id_column.is_none()
    }

    fn check(&self) -> Result<(), Problem> {
        if self.time_columns.as_ref().is_some_and(ColumnChoice::is_empty) {
            return Err(Problem::new(
                &TIME_COLUMNS,
                "This mode needs timestamp.column.name or timestamp.columns.mapping",
            ));
        }
        if self.query.is_some() && self.filter.has_lists() {
            return Err(Problem::new(
                &QUERY,
                "A connector reads either a query or tables; remove query or the lists of tables",
            ));
        }
        if self.query.is_some() && self.topic_prefix.is_empty() {
            return Err(Problem::new(
                &TOPIC_PREFIX,
                "With query, topic.prefix must be set to the name of the topic",
            ));
        }
        Ok(())
    }
}

fn without_semicolon(sql: &str) -> &str {
    sql.trim_end_matches(|last: char| last == ';' || last.is_whitespace())
}

fn query(settings: &Settings) -> Result<Option<String>, Problem> {
    match [settings.text(&QUERY), settings.text(&MASKED_QUERY)] {
        ["", ""] => Ok(None),
        [sql, ""] | ["", sql] => Ok(Some(without_semicolon(sql).to_owned())),
        _ => Err(Problem::new(&QUERY, "Set only one of query and query.masked")),
    }
}

fn suffix(settings: &Settings) -> Result<Suffix, Problem> {
    let text = without_semicolon(settings.text(&SUFFIX));
    if settings.is(&MODE, "bulk") {
        return Ok(Suffix::Text(text.to_owned()));
    }
    let reason = "it follows ORDER BY and must not skip rows; write a limit as LIMIT n alone, and a condition in query";
    Suffix::parse(text).ok_or_else(|| Problem::invalid(&SUFFIX, text, reason))
}

fn initial(settings: &Settings) -> Result<Position, Problem> {
    if settings.is_set(&INITIAL_TIME) && settings.is_set(&AIVEN_INITIAL_TIME) {
        return Err(Problem::new(
            &INITIAL_TIME,
            "Set only one of timestamp.initial and timestamp.initial.ms",
        ));
    }
    let millis = settings.optional_number(&INITIAL_TIME).or(settings.optional_number(&AIVEN_INITIAL_TIME));
    Ok(Position { time: millis.map(|millis| millis * 1000), id: settings.optional_number(&INITIAL_ID) })
}
