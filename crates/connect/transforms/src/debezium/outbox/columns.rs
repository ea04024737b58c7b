//! The positions of the columns that the settings name, in the rows of one schema.

use std::sync::Arc;

use klamm_connect_api::{Failure, Schema, Setting, Settings, Type};

use super::settings::{
    ADDITIONS, ID, KEY, OLD_KEY, OLD_ON_MISSING, ON_MISSING, PAYLOAD, Place, ROUTE, TIMESTAMP, VERSION,
    parse_additions,
};
use crate::common::settings::text_or_older;

pub struct Columns {
    pub route: usize,
    pub key: usize,
    pub payload: usize,
    pub timestamp: Option<usize>,
    pub version: Option<usize>,
    pub partition: Option<usize>,
    /// The name of each header, and its column.
    pub headers: Vec<(Arc<str>, usize)>,
    /// The fields that follow the payload in the envelope. Without any, the payload is the whole value.
    pub envelope: Option<Vec<(Arc<str>, usize)>>,
}

impl Columns {
    /// # Errors
    /// A fatal failure if a column is missing. As bad records, all messages could be skipped.
    pub fn find(row: &Schema, settings: &Settings) -> Result<Columns, Failure> {
        let required = |setting: &Setting| position(row, settings.text(setting), setting);
        let optional = |setting: &Setting| match settings.text(setting) {
            "" => Ok(None),
            name => position(row, name, setting).map(Some),
        };
        // Newer versions of Debezium ignore the older name, so it must not change a key that they can find.
        let key = required(&KEY).or_else(|_| position(row, text_or_older(settings, &KEY, &OLD_KEY), &KEY))?;
        let mut columns = Columns {
            route: required(&ROUTE)?,
            key,
            payload: required(&PAYLOAD)?,
            timestamp: optional(&TIMESTAMP)?,
            version: optional(&VERSION)?,
            partition: None,
            headers: vec![(Arc::from("id"), required(&ID)?)],
            envelope: None,
        };
        if row.fields()[columns.route].schema.kind != Type::String {
            return Err(Failure::fatal("route.by.field must name a column with text"));
        }
        columns.find_additions(row, settings)?;
        Ok(columns)
    }

    fn find_additions(&mut self, row: &Schema, settings: &Settings) -> Result<(), Failure> {
        let on_missing = text_or_older(settings, &ON_MISSING, &OLD_ON_MISSING).to_ascii_lowercase();
        let ignores_missing = matches!(on_missing.as_str(), "ignore" | "false");
        for addition in parse_additions(settings.text(&ADDITIONS)).map_err(Failure::fatal)? {
            let found = match position(row, addition.column, &ADDITIONS) {
                Err(failure) if !ignores_missing => return Err(failure),
                result => result.ok(),
            };
            let named = found.map(|column| (Arc::<str>::from(addition.name), column));
            match addition.place {
                Place::Header => self.headers.extend(named),
                Place::Envelope => self.envelope.get_or_insert_default().extend(named),
                Place::Partition => self.partition = found.or(self.partition),
            }
        }
        Ok(())
    }
}

fn position(row: &Schema, column: &str, setting: &Setting) -> Result<usize, Failure> {
    row.index_of(column).ok_or_else(|| {
        Failure::fatal(format!(
            "the table has no column {column}; correct {}, or limit the transform to the outbox with a predicate",
            setting.name
        ))
    })
}
