//! Which columns identify the rows of a table with upserts.

use std::collections::BTreeSet;

use klamm_connect_api::Failure;
use klamm_connect_api::change::Operation;

use super::event::Event;
use crate::options::TableOptions;
use crate::rows::{Key, Shape};

/// The id columns of the settings, or else the fields of the first key that has any.
///
/// # Errors
/// A fatal failure if there are none.
pub fn names(options: &TableOptions, events: &[Event]) -> Result<Vec<String>, Failure> {
    let of_keys = events.iter().map(|event| event.key_fields().map(str::to_owned).collect());
    std::iter::once(options.id_columns.clone()).chain(of_keys).find(|names| !names.is_empty()).ok_or_else(|| {
        Failure::fatal(
            "upserts need id columns, but the record's key has no fields; set iceberg.tables.default-id-columns",
        )
    })
}

/// The key of a batch's rows, which its first event decides unless the settings or the table do.
#[derive(Default)]
pub struct Ids {
    pub key: Option<Key>,
    /// The fields of the last record's key, which are known to be those of `key`.
    checked: Vec<String>,
}

impl Ids {
    /// # Errors
    /// A fatal failure if the id columns are unknown or unusable, or if the source has changed its primary key.
    pub fn follow(
        &mut self,
        shape: &Shape,
        options: &TableOptions,
        ignores_case: bool,
        event: &Event,
    ) -> Result<(), Failure> {
        let key = match &self.key {
            Some(key) => key,
            // It has no key that could name the columns, and needs none.
            None if event.operation == Operation::Truncate => return Ok(()),
            None => self.key.insert(Key::new(shape, &first_names(shape, options, event)?, ignores_case)?),
        };
        let is_checked = event.key_fields().eq(self.checked.iter().map(String::as_str));
        if is_checked || !options.id_columns.is_empty() || event.key_fields().next().is_none() {
            return Ok(());
        }
        let names: Vec<String> = event.key_fields().map(str::to_owned).collect();
        let ids = |key: &Key| key.ids.iter().copied().collect::<BTreeSet<i32>>();
        if !Key::new(shape, &names, ignores_case).is_ok_and(|other| ids(&other) == ids(key)) {
            return Err(Failure::fatal(format!(
                "the record's key has the fields {}, which are not those that identify the table's rows. If the source \
                 has changed its primary key, fill a new table from a new snapshot. Otherwise, name the id columns in \
                 iceberg.tables.default-id-columns",
                klamm_base::text::listed(&names)
            )));
        }
        self.checked = names;
        Ok(())
    }
}

fn first_names(shape: &Shape, options: &TableOptions, event: &Event) -> Result<Vec<String>, Failure> {
    let identifiers: BTreeSet<i32> = shape.schema.identifier_field_ids().collect();
    if identifiers.is_empty() || !options.id_columns.is_empty() {
        return names(options, std::slice::from_ref(event));
    }
    Ok(identifiers
        .into_iter()
        .filter_map(|id| shape.schema.name_by_field_id(id))
        .map(str::to_owned)
        .collect())
}
